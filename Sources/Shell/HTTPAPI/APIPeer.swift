import Glibc
import NIOCore

/// The process that has connected to a unix socket, as the kernel knows it.
package struct APIPeer: Sendable, Hashable {
    // In the order and size of the kernel's `ucred`, which is copied here.
    package let processID: Int32
    package let userID: UInt32
    package let groupID: UInt32

    /// Calls `found` on the channel's event loop; not at all for TCP.
    static func find(of channel: any Channel, _ found: @escaping @Sendable (APIPeer) -> Void) {
        guard let options = channel as? any SocketOptionProvider else { return }
        let peer: EventLoopFuture<APIPeer> = options.unsafeGetSocketOption(
            level: .socket,
            name: NIOBSDSocket.Option(rawValue: SO_PEERCRED)
        )
        peer.whenSuccess { peer in
            // TCP has no user. A process outside of this PID namespace has one, with the id 0.
            if peer.userID != .max { found(peer) }
        }
    }
}
