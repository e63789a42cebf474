import Base
import LinuxSystem
import Overlay

/// Routes a container's answers back to the mesh, whatever routes the task makes for itself.
///
/// Its rule has to come before the task's. It cannot simply have priority 0: the kernel would give
/// that to all later rules without a number, and so reverse the order of those of wg-quick.
struct AnswerRoute: Sendable {
    /// A router that no network has: the packet filter replaces its hardware address.
    ///
    /// From the block for addresses on a single link (RFC 3927), as Calico's routers.
    static let anyMesh = IPv4Address(169, 254, 1, 1)

    /// A number that no guide to routing uses.
    private static let table: UInt32 = 924_453
    private static let localTable: UInt32 = 255
    /// The table of earlier versions, and the priority of their rule.
    private static let earlier: UInt32 = 100
    private static let priorityMax: UInt32 = 90
    /// After the rules for the tables `main` and `default`.
    private static let last: UInt32 = 32_768
    /// `RTNLGRP_IPV4_ROUTE` and `RTNLGRP_IPV4_RULE`.
    private static let groups: [UInt32] = [7, 8]

    /// Readable when `keep` may have work.
    let events: NetlinkEvents
    private let socket: NetlinkSocket
    private let leg: MeshLeg

    /// For the calling thread's namespace.
    init(_ leg: MeshLeg) throws(SystemError) {
        self.leg = leg
        socket = try NetlinkSocket(.routes)
        events = try NetlinkEvents(.routes, groups: Self.groups)
    }

    /// Adds what is missing, and then removes what it replaces.
    func keep() throws(NetlinkRefusal) {
        _ = events.drain { _ in true }
        let hardware = HardwareAddress(of: IPv4Address(0)).bytes
        try socket.set([.neighbour(Self.anyMesh, hardware)], of: leg.interface)
        try socket.make(.addRoute(route(in: Self.table)))
        let shown = try socket.rules()
        let first = shown.filter { $0.table != Self.table && $0.table != Self.localTable }
            .map { max(1, $0.priority) - 1 }.reduce(Self.priorityMax, min)
        let wanted = rules(at: first, to: Self.table)
        for rule in wanted where !shown.contains(rule) { try socket.make(.addRule(rule)) }
        var anyMark = DeviceChange.Rule(priority: Self.earlier, table: Self.earlier)
        (anyMark.mask, anyMark.isInverted) = (.max, true)
        let earlier = shown.filter((rules(at: Self.earlier, to: Self.earlier) + [anyMark]).contains)
        if !earlier.isEmpty { try socket.make(.removeRoute(route(in: Self.earlier))) }
        for rule in earlier + shown.filter({ $0.table == Self.table && !wanted.contains($0) }) {
            try socket.make(.removeRule(rule))
        }
    }

    private func route(in table: UInt32) -> DeviceChange.Route {
        var route = DeviceChange.Route(by: Self.anyMesh)
        (route.device, route.table) = (leg.interface, table)
        return route
    }

    /// For marked packets, and for those without another route: a reply needs one before it is
    /// marked, and a container on internal networks has no default route.
    private func rules(at priority: UInt32, to table: UInt32) -> [DeviceChange.Rule] {
        var marked = DeviceChange.Rule(priority: priority, table: table)
        (marked.mark, marked.mask) = leg.subnet.mark
        return [marked, DeviceChange.Rule(priority: Self.last, table: table)]
    }
}
