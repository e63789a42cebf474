package import Base

/// The line that asks a manager to pass a connection on to another manager.
///
/// TLS begins after it, and runs between the two ends; the manager in between reads nothing.
package struct Detour: Hashable, Sendable {
    private static let bytesMax = 80

    package let target: SocketEndpoint
    /// Whether either end may leave data unread for any time.
    package let isCall: Bool

    /// Takes the other manager's address in the swarm.
    package init(to target: SocketEndpoint, isCall: Bool = false) {
        (self.target, self.isCall) = (target, isCall)
    }

    /// Reads the line from a new connection; nil, with nothing read, if that begins otherwise.
    package init?(takenFrom socket: Int32) {
        var buffer = [UInt8](repeating: 0, count: Self.bytesMax)
        guard
            let count = try? Sockets.receive(
                socket,
                into: &buffer,
                bytesMax: Self.bytesMax,
                peeks: true
            ),
            let end = buffer[..<count].firstIndex(of: 0x0a),
            case let words = String(decoding: buffer[..<end], as: UTF8.self).split(separator: " "),
            words.count == 3, words[0] == "WAGGLE", ["VIA", "CALL"].contains(words[1]),
            let target = SocketEndpoint(String(words[2])),
            (try? Sockets.receive(socket, into: &buffer, bytesMax: end + 1)) == end + 1
        else { return nil }
        self.init(to: target, isCall: words[1] == "CALL")
    }

    /// The first bytes of the connection.
    package var line: [UInt8] { Array("WAGGLE \(isCall ? "CALL" : "VIA") \(target)\n".utf8) }
}
