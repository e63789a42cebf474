package import Base
import Names

/// The arguments of `waggle query`: `[@ADDR[:PORT]] NAME [TYPE]`, in any order, as for dig.
package struct QueryTarget: Hashable, Sendable {
    /// dig's words after a `+`.
    package enum Option: String, CaseIterable, Sendable {
        case short, tcp, dnssec, noall, answer
    }

    package var options: Set<Option> = []
    /// The server after `@`; nil without one.
    package var server: SocketEndpoint?
    /// The interface of a link-local server.
    package var scope: InterfaceScope?
    package var name: DomainName
    package var type: RecordType

    /// Throws: `QueryTargetError`.
    package init(
        _ words: [String],
        reverse: String? = nil,
        type: String? = nil
    ) throws(QueryTargetError) {
        var asked: [String] = []
        if let reverse {
            guard let address = IPAddress(reverse) else { throw .address(reverse) }
            asked = ["\(ReverseName.name(of: address))"]
        }
        for word in words {
            if word.hasPrefix("+") {
                guard
                    let option = Option(rawValue: word == "+vc" ? "tcp" : String(word.dropFirst()))
                else {
                    throw .option(word)
                }
                options.insert(option)
                continue
            }
            guard word.hasPrefix("@") else {
                asked.append(word)
                continue
            }
            guard server == nil else { throw .twoServers }
            let text = String(word.dropFirst())
            guard let place = SocketEndpoint.server(text, defaultPort: 53),
                place.endpoint.port > 0
            else { throw .server(word) }
            server = place.endpoint
            scope = place.scope
        }
        if asked.count > 1,
            let place = asked.firstIndex(of: "IN") ?? asked.dropFirst().firstIndex(of: "in")
        {
            asked.remove(at: place)
        }
        if let type { asked.append(type) }
        if asked.count == 2, RecordType(asked[1]) == nil, RecordType(asked[0]) != nil {
            asked.reverse()
        }
        guard let first = asked.first else { throw .noName }
        guard asked.count <= 2 else { throw .surplus(asked[2]) }
        do {
            name = try DomainName(typed: first)
        } catch {
            throw .name(first, error)
        }
        guard let type = RecordType(asked.count == 2 ? asked[1] : reverse == nil ? "A" : "PTR")
        else {
            throw .type(asked[1])
        }
        self.type = type
    }
}

/// Reason why the arguments are no query.
package enum QueryTargetError: Error, Hashable, Sendable, CustomStringConvertible {
    case noName
    case twoServers
    case server(String)
    case name(String, NameError)
    case type(String)
    case surplus(String)
    case address(String)
    case option(String)

    package var description: String {
        switch self {
        case .noName: "NAME is missing"
        case .twoServers: "specify only one server"
        case .server(let word): "\(word) is not a server: @ADDR, @ADDR:PORT or @[ADDR6]:PORT"
        case .name(let word, let error): "\(word) is not a domain name: \(error)"
        case .type(let word): "\(word) is not a record type such as A, AAAA, SRV or TYPE65"
        case .surplus(let word): "unexpected argument \(word)"
        case .address(let word): "-x needs an IP address, not \(word)"
        case .option(let word):
            "\(word) is not supported; use +short, +tcp, +dnssec or +noall +answer, or 'waggle dig'"
        }
    }
}
