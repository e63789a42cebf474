import Base
import LinuxSystem

/// When a connection to a member goes through a third one, and when it returns to the straight way.
struct PeerDetour: ~Copyable {
    /// How long the straight way has to fail first, and the pause between two detours.
    private static let waitMilliseconds: UInt64 = 1_500
    private static let probeMilliseconds: UInt64 = 2_000

    /// Whether the current connection or attempt is a detour.
    private(set) var isTaken = false
    private var failingSince: Moment?
    private var attempts = 0
    /// A straight attempt beside the detour.
    private var probe: Descriptor?
    private var probedAt = Moment.zero

    /// The member to connect through, out of the reachable others; nil for the straight way.
    mutating func choose(among relays: [SocketEndpoint], at now: Moment) -> SocketEndpoint? {
        let since = failingSince ?? now
        isTaken =
            !isTaken && !relays.isEmpty
            && since.advanced(milliseconds: Self.waitMilliseconds) <= now
        failingSince = isTaken ? nil : since
        guard isTaken else { return nil }
        attempts += 1
        return relays[attempts % relays.count]
    }

    mutating func noteOpen() { failingSince = nil }

    /// Whether the member answers on the straight way again; ask while the detour is up.
    mutating func isNeedless(to member: SocketEndpoint, at now: Moment) -> Bool {
        if let raw = probe?.raw, Sockets.isConnected(raw) { return true }
        if probedAt.advanced(milliseconds: Self.probeMilliseconds) <= now {
            probe = try? Sockets.stream(connectedTo: member)
            probedAt = now
        }
        return false
    }

    /// The straight connection that has made the detour needless.
    mutating func takeProbe() -> Descriptor? {
        guard let raw = probe?.raw, Sockets.isConnected(raw) else {
            probe = nil
            return nil
        }
        return probe.take()
    }
}
