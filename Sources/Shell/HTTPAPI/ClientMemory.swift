import NIOCore

/// Bounds what all clients together make the server hold; only the event loop uses it.
///
/// A large body that does not fit is refused. If responses do not fit, the clients that have not
/// read for the longest time are disconnected.
final class ClientMemory {
    private struct Unread {
        let channel: any Channel
        let bytes: Int
        let since: NIODeadline
    }

    /// Bodies up to this size always fit, so that commands work beside large uploads.
    private static let smallBodyBytes = 64 << 10
    /// A client that takes a part within this time counts as reading.
    private static let patience = TimeAmount.seconds(1)
    /// A peak below this is not worth giving back.
    private static let peakBytesMin = 4 << 20

    private let limits: APILimits
    private let loop: any EventLoop
    private let onRelease: @Sendable () -> Void
    private var bodyBytes = 0
    private var unread: [ObjectIdentifier: Unread] = [:]
    private var unreadBytes = 0
    private var peak = 0
    private var isLookDue = false

    /// `onRelease` is called after much memory was freed.
    init(_ limits: APILimits, on loop: any EventLoop, onRelease: @escaping @Sendable () -> Void) {
        (self.limits, self.loop, self.onRelease) = (limits, loop, onRelease)
    }

    /// Changes the size of a request's body; false if it cannot grow that much.
    func resizeBody(from old: Int, to new: Int) -> Bool {
        let total = bodyBytes - old + new
        if new > old, new > Self.smallBodyBytes, total > limits.allBodyBytesMax { return false }
        bodyBytes = total
        watch()
        return true
    }

    /// Notes what waits for a client from now on; 0 once it has taken everything.
    func hold(_ bytes: Int, for channel: any Channel) {
        let key = ObjectIdentifier(channel)
        // One client alone is never disconnected, such as a pager on a long log.
        let bytes = min(bytes, limits.allUnreadBytesMax / 2)
        let new =
            bytes > 0 && channel.isActive
            ? Unread(channel: channel, bytes: bytes, since: .now()) : nil
        unreadBytes += (new?.bytes ?? 0) - (unread[key]?.bytes ?? 0)
        unread[key] = new
        watch()
    }

    private func watch() {
        peak = max(peak, bodyBytes + unreadBytes)
        guard !isLookDue, peak >= Self.peakBytesMin || unreadBytes > limits.allUnreadBytesMax else {
            return
        }
        isLookDue = true
        loop.assumeIsolated().scheduleTask(in: Self.patience) { self.look() }
    }

    private func look() {
        let limit = NIODeadline.now() - Self.patience
        for client in unread.values.filter({ $0.since <= limit }).sorted(by: { $0.since < $1.since }
        )
        where unreadBytes > limits.allUnreadBytesMax {
            hold(0, for: client.channel)
            client.channel.close(promise: nil)
        }
        let isFreed = bodyBytes + unreadBytes <= peak / 2
        if isFreed {
            peak = bodyBytes + unreadBytes
            // The handlers of closed connections end a moment later.
            loop.scheduleTask(in: Self.patience, onRelease)
        }
        isLookDue = false
        if unreadBytes > limits.allUnreadBytesMax { watch() }
    }
}
