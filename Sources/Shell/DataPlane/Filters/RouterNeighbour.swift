import LinuxSystem
import Overlay

/// Restores the neighbour entry that leads a task to its router, which is lost when its interface goes down.
struct RouterNeighbour: Sendable {
    /// `RTNLGRP_IPV4_ROUTE`: an interface that comes up gets the route to its subnet.
    private static let groups: [UInt32] = [7]

    /// Readable when `keep` may have work.
    let events: NetlinkEvents
    private let socket: NetlinkSocket
    private let router: TaskRouter

    /// For the calling thread's namespace.
    init(_ router: TaskRouter) throws(SystemError) {
        self.router = router
        socket = try NetlinkSocket(.routes)
        events = try NetlinkEvents(.routes, groups: Self.groups)
    }

    func keep() throws(NetlinkRefusal) {
        _ = events.drain { _ in true }
        try socket.set([.neighbour(router.gateway, router.hardware.bytes)], of: router.interface)
    }
}
