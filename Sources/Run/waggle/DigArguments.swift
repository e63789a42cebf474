import Base
import Terminal

/// The arguments of dig, with the server and its port taken out.
///
/// dig asks the first of several servers that answers, so only one may be left.
struct DigArguments {
    private var address: IPAddress?
    private var port: UInt16?
    private(set) var rest: [String] = []

    init(_ arguments: [String]) throws(CommandFailure) {
        func failure(_ why: String, _ advice: String) -> CommandFailure {
            CommandFailure(.failed, what: "dig", why: why, advice: advice)
        }
        var words = arguments[...]
        while let word = words.popFirst() {
            if word.hasPrefix("@") {
                guard address == nil else {
                    throw failure("there is more than one server", "name one")
                }
                address = IPAddress(word.dropFirst())
                // This machine would resolve a name, not the container.
                guard address != nil else {
                    throw failure(
                        "\(word) is not an IP address",
                        "look that name up first, and use its address"
                    )
                }
            } else if word.hasPrefix("-p") {
                port = UInt16(word == "-p" ? words.popFirst() ?? "" : String(word.dropFirst(2)))
                guard port != nil else {
                    throw failure("-p has no port", "use a number up to 65535")
                }
            } else {
                rest.append(word)
            }
        }
    }

    /// The server that the user has named; nil if none.
    func server(besides resolver: SocketEndpoint) -> SocketEndpoint? {
        if address == nil, port == nil { return nil }
        return SocketEndpoint(address: address ?? resolver.address, port: port ?? 53)
    }
}
