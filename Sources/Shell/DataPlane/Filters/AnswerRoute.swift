import Base
import LinuxSystem
import Overlay

/// Routes a container's answers back to the mesh, whatever routes the task makes for itself.
///
/// Its rule has to come before the task's. It cannot simply have priority 0: the kernel would give
/// that to all later rules without a number, and so reverse the order of those of wg-quick.
///
/// One route serves all nodes where the packet filter may rewrite hardware addresses. Elsewhere each
/// node has a rule, and a table whose number is the address of its mesh.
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
    /// The addresses of all meshes; nil while the packet filter chooses among them.
    var meshes: Set<IPv4Address>?

    /// For the calling thread's namespace.
    init(_ leg: MeshLeg) throws(SystemError) {
        self.leg = leg
        socket = try NetlinkSocket(.routes)
        events = try NetlinkEvents(.routes, groups: Self.groups)
    }

    /// Adds what is missing, and then removes what it replaces.
    func keep() throws(NetlinkRefusal) {
        _ = events.drain { _ in true }
        let nodes = (meshes ?? []).filter { leg.subnet.contains(.v4($0)) }.sorted()
        let any = TunnelRow.neighbour(Self.anyMesh, HardwareAddress(of: IPv4Address(0)).bytes)
        try socket.set(
            [any] + nodes.map { .neighbour($0, HardwareAddress(of: $0).bytes) },
            of: leg.interface
        )
        try socket.make(.addRoute(route(in: Self.table)))
        for node in nodes { try socket.make(.addRoute(route(in: node.value, by: node))) }
        let shown = try socket.rules()
        let own = shown.filter { $0.table == Self.table || Self.node(of: $0) != nil }
        let first = Set(shown).subtracting(own).filter { $0.table != Self.localTable }
            .map { max(1, $0.priority) - 1 }.reduce(Self.priorityMax, min)
        var wanted = rules(at: first, to: Self.table)
        if meshes != nil { wanted[0..<1] = nodes.map { Self.rule(for: $0, at: first) }[...] }
        for rule in wanted where !shown.contains(rule) { try socket.make(.addRule(rule)) }
        var anyMark = DeviceChange.Rule(priority: Self.earlier, table: Self.earlier)
        (anyMark.mask, anyMark.isInverted) = (.max, true)
        let earlier = shown.filter((rules(at: Self.earlier, to: Self.earlier) + [anyMark]).contains)
        if !earlier.isEmpty { try socket.make(.removeRoute(route(in: Self.earlier))) }
        for rule in earlier + own.filter({ !wanted.contains($0) }) {
            try socket.make(.removeRule(rule))
            guard let gone = Self.node(of: rule), !nodes.contains(gone) else { continue }
            try socket.make(.removeRoute(route(in: gone.value, by: gone)))
            try socket.set([.neighbour(gone, nil)], of: leg.interface)
        }
    }

    private static func rule(for node: IPv4Address, at priority: UInt32) -> DeviceChange.Rule {
        var rule = DeviceChange.Rule(priority: priority, table: node.value)
        (rule.mark, rule.mask) = (node.value.bigEndian, .max)
        return rule
    }

    private static func node(of shown: DeviceChange.Rule) -> IPv4Address? {
        let node = IPv4Address(shown.mark.bigEndian)
        return shown.mark != 0 && shown == rule(for: node, at: shown.priority) ? node : nil
    }

    private func route(in table: UInt32, by router: IPv4Address = anyMesh) -> DeviceChange.Route {
        var route = DeviceChange.Route(by: router)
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
