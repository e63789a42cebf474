package import Base

/// Sends one DNS message from any network namespace, and blocks until a reply is there.
package struct DNSExchange: Sendable {
    private let server: SocketEndpoint
    private let scope: InterfaceScope?
    private let namespace: String?

    /// `namespace`: its path; nil for that of this process.
    package init(server: SocketEndpoint, scope: InterfaceScope? = nil, namespace: String?) {
        (self.server, self.scope, self.namespace) = (server, scope, namespace)
    }

    /// Returns nil if no reply arrives in time.
    package func ask(
        _ message: [UInt8],
        isStream: Bool,
        milliseconds: UInt64
    ) throws(SystemError) -> [UInt8]? {
        let end = Clock.now().advanced(milliseconds: milliseconds)
        guard let namespace else { return try exchange(message, isStream, until: end) }
        return try NetworkNamespace.inside(path: namespace) { () throws(SystemError) in
            try exchange(message, isStream, until: end)
        }
    }

    private func exchange(
        _ message: [UInt8],
        _ isStream: Bool,
        until end: Moment
    ) throws(SystemError) -> [UInt8]? {
        let socket =
            if isStream { try Sockets.stream(connectedTo: server, scope: scope) } else {
                try Sockets.datagram(connectedTo: server, scope: scope)
            }
        let length = [8, 0].map { UInt8(truncatingIfNeeded: message.count >> $0) }
        let out = (isStream ? length : []) + message
        let poller = try Poller()
        var (sent, reply, events) = (0, [UInt8](), [Poller.Event]())
        try poller.add(socket.raw, token: 0, for: .write)
        while Clock.now() < end {
            try poller.wait(until: end, into: &events)
            if events.isEmpty { continue }
            if sent < out.count {
                sent += try Sockets.send(socket.raw, out, from: sent)
                if sent < out.count { continue }
                poller.remove(socket.raw)
                try poller.add(socket.raw, token: 0, for: .read)
                continue
            }
            var part = [UInt8](repeating: 0, count: 65_537)
            guard let count = try Sockets.receive(socket.raw, into: &part, bytesMax: 65_537) else {
                continue
            }
            reply += part.prefix(count)
            if count == 0 { return nil }
            if !isStream { return reply }
            if reply.count >= 2, case let size = Int(reply[0]) << 8 | Int(reply[1]),
                reply.count >= size + 2
            {
                return Array(reply[2..<size + 2])
            }
        }
        return nil
    }
}
