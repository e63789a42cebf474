package import Base
package import LinuxSystem
package import Names

/// The connections of running checks, which never block the control thread.
package struct EndpointProbes {
    /// The poller's tokens from here on belong to probes.
    private static let firstToken: UInt64 = 1 << 42

    private final class Connection {
        let endpoint: String
        let socket: Descriptor
        /// What is still to be sent; nil once the response is awaited.
        var request: [UInt8]?
        var response: [UInt8] = []

        init(_ endpoint: String, _ socket: consuming Descriptor, request: [UInt8]) {
            self.endpoint = endpoint
            self.socket = socket
            self.request = request
        }
    }

    private var connections: [UInt64: Connection] = [:]
    private var tokens: [String: UInt64] = [:]
    private var nextToken = Self.firstToken
    private var buffer = [UInt8](repeating: 0, count: EndpointCheck.responseBytesMax)

    /// Connects to an endpoint; returns the outcome if that is known at once.
    ///
    /// `descriptorMax`: higher descriptors are reserved for commands.
    package mutating func start(
        _ id: String,
        _ server: SocketEndpoint,
        _ check: EndpointCheck,
        descriptorMax: Int32,
        _ poller: borrowing Poller
    ) -> ProbeOutcome? {
        do throws(SystemError) {
            let socket = try Sockets.stream(connectedTo: server)
            guard socket.raw <= descriptorMax else { throw .outOfDescriptors("socket") }
            nextToken += 1
            try poller.add(socket.raw, token: nextToken, for: .write)
            connections[nextToken] = Connection(id, socket, request: check.request(to: server))
            tokens[id] = nextToken
            return nil
        } catch {
            return ProbeOutcome(error)
        }
    }

    /// Closes an endpoint's connection.
    package mutating func cancel(_ id: String, _ poller: borrowing Poller) {
        guard let token = tokens.removeValue(forKey: id),
            let connection = connections.removeValue(forKey: token)
        else { return }
        poller.remove(connection.socket.raw)
    }

    /// Takes an event of the poller; returns the outcome if a probe has ended with it.
    package mutating func take(
        _ token: UInt64,
        _ poller: borrowing Poller
    ) -> (endpoint: String, outcome: ProbeOutcome)? {
        guard let connection = connections[token] else { return nil }
        var outcome: ProbeOutcome?
        do throws(SystemError) {
            outcome = try advance(connection, token, poller)
        } catch {
            outcome = ProbeOutcome(error)
        }
        guard let outcome else { return nil }
        cancel(connection.endpoint, poller)
        return (connection.endpoint, outcome)
    }

    private mutating func advance(
        _ connection: Connection,
        _ token: UInt64,
        _ poller: borrowing Poller
    ) throws(SystemError) -> ProbeOutcome? {
        let socket = connection.socket.raw
        if let request = connection.request {
            if let error = Sockets.pendingError(of: socket) { throw error }
            if request.isEmpty { return .passed("connected") }
            let rest = request.dropFirst(try Sockets.send(socket, request))
            connection.request = rest.isEmpty ? nil : Array(rest)
            if rest.isEmpty { try poller.change(socket, token: token, to: .read) }
            return nil
        }
        guard
            let count = try Sockets.receive(
                socket,
                into: &buffer,
                bytesMax: EndpointCheck.responseBytesMax
            )
        else { return nil }
        if count == 0 { return .failed("closed without an answer") }
        connection.response += buffer[..<count]
        return ProbeOutcome(response: connection.response)
    }
}

extension ProbeOutcome {
    fileprivate init(_ error: SystemError) {
        let text = SystemError.text(of: error.code).lowercased()
        self = error.isOfPeer ? .failed(text) : .unknown(text)
    }
}
