package import Base

/// The arguments of `waggle query`: `[@ADDR[:PORT]] NAME [TYPE]`.
package struct QueryTarget: Hashable, Sendable {
    /// The server after `@`; nil without one.
    package var server: SocketEndpoint?
    /// The interface of a link-local server.
    package var scope: InterfaceScope?
    package var name: DomainName
    package var type: RecordType

    /// Throws: `QueryTargetError`.
    package init(_ words: [String]) throws(QueryTargetError) {
        var asked: [String] = []
        for word in words {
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
        guard let first = asked.first else { throw .noName }
        guard asked.count <= 2 else { throw .surplus(asked[2]) }
        do {
            name = try DomainName(first)
        } catch {
            throw .name(first, error)
        }
        guard let type = RecordType(asked.count == 2 ? asked[1] : "A") else {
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

    package var description: String {
        switch self {
        case .noName: "NAME is missing"
        case .twoServers: "specify only one server"
        case .server(let word): "\(word) is not a server: @ADDR, @ADDR:PORT or @[ADDR6]:PORT"
        case .name(let word, let error): "\(word) is not a domain name: \(error)"
        case .type(let word): "\(word) is not a record type such as A, AAAA, SRV or TYPE65"
        case .surplus(let word): "unexpected argument \(word)"
        }
    }
}
