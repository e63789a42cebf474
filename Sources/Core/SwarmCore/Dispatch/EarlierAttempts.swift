package import Base

/// A node's attempts to connect that had no answer yet when its session went on to the next one.
///
/// A session waits only a quarter of a second, so that it notices at once when the network is
/// back. A distant manager's answer still counts when the session asks for that manager again.
package struct EarlierAttempts<Manager: Equatable, Connection> {
    /// How long an attempt is kept, in milliseconds: a manager waits twice as long for its handshake.
    private static var keptMilliseconds: UInt64 { 5_000 }

    private var attempts: [(manager: Manager, connection: Connection, until: Moment)] = []

    package init() {}

    /// Keeps an attempt that has no answer yet.
    package mutating func keep(_ connection: Connection, to manager: Manager, at now: Moment) {
        attempts.append((manager, connection, now.advanced(milliseconds: Self.keptMilliseconds)))
    }

    /// The latest attempt that the manager has answered since; its others are dropped then.
    package mutating func take(
        to manager: Manager,
        at now: Moment,
        isAnswered: (Connection) -> Bool
    ) -> Connection? {
        attempts.removeAll { $0.until <= now }
        let found = attempts.last { $0.manager == manager && isAnswered($0.connection) }
        if found != nil { attempts.removeAll { $0.manager == manager } }
        return found?.connection
    }
}
