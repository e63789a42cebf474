package import Base
package import LinuxSystem
package import Names
import OpenSSL

/// The connections of running checks, which never block the control thread.
package struct EndpointProbes {
    /// The poller's tokens from here on belong to probes.
    private static let firstToken: UInt64 = 1 << 42

    /// Made for the first HTTPS check.
    private final class SharedTLS {
        let context: TLSContext

        init() throws(LibraryFault) { context = try TLSContext(probing: ()) }
    }

    private var tls: SharedTLS?
    private var connections: [UInt64: ProbeConnection] = [:]
    private var tokens: [String: UInt64] = [:]
    private var nextToken = Self.firstToken
    private var buffer = [UInt8](repeating: 0, count: 4096)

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
        if check.kind == .https, tls == nil {
            do { tls = try SharedTLS() } catch { return .unknown("\(error)") }
        }
        do throws(SystemError) {
            let socket = try Sockets.stream(connectedTo: server)
            guard socket.raw <= descriptorMax else { throw .outOfDescriptors("socket") }
            nextToken += 1
            try poller.add(socket.raw, token: nextToken, for: .write)
            var session: TLSSession?
            if check.kind == .https, let tls {
                session = TLSSession(probing: tls.context, name: check.serverName)
            }
            connections[nextToken] = ProbeConnection(
                id,
                socket,
                request: check.request(to: server),
                session: session
            )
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

    /// Takes an event of the poller; returns the outcome once the probe has one.
    ///
    /// `isOpen`: whether the probe reads on, so that the server can finish its response.
    package mutating func take(
        _ token: UInt64,
        _ poller: borrowing Poller
    ) -> (endpoint: String, outcome: ProbeOutcome, isOpen: Bool)? {
        guard let connection = connections[token] else { return nil }
        let wasWriting = connection.isWriting
        connection.advance(&buffer)
        if connection.isOver {
            cancel(connection.endpoint, poller)
        } else if connection.isWriting != wasWriting {
            do throws(SystemError) {
                try poller.change(
                    connection.socket.raw,
                    token: token,
                    to: wasWriting ? .read : .write
                )
            } catch {
                cancel(connection.endpoint, poller)
                return (connection.endpoint, ProbeOutcome(error), false)
            }
        }
        return connection.outcome.map { (connection.endpoint, $0, !connection.isOver) }
    }
}
