import LinuxSystem

/// Notices when a program changes the node's firewall, its forwarding or its addresses.
struct HostWatch: Sendable {
    /// `NFNLGRP_NFTABLES`; iptables-nft shows there too, iptables-legacy nowhere.
    private static let filterGroups: [UInt32] = [7]
    /// `RTNLGRP_IPV4_IFADDR`, `RTNLGRP_IPV6_IFADDR`, and `NETCONF` of both families.
    private static let routeGroups: [UInt32] = [5, 9, 24, 25]
    private static let newAddress: UInt16 = 20
    private static let newSettings: UInt16 = 80
    /// The last type of message about tables, chains and rules; later ones are about sets.
    private static let deleteRule: UInt16 = 8

    private let filter: NetlinkEvents
    private let routes: NetlinkEvents

    /// An element for each burst of changes in the namespace, this daemon's own included.
    static func changes(in namespace: String) throws(SystemError) -> AsyncStream<Void> {
        let watch = try NetworkNamespace.inside(path: namespace) { () throws(SystemError) in
            HostWatch(
                filter: try NetlinkEvents(.packetFilter, groups: filterGroups),
                routes: try NetlinkEvents(.routes, groups: routeGroups)
            )
        }
        let end = try WakeSignal()
        let (stream, continuation) = AsyncStream.makeStream(
            of: Void.self,
            bufferingPolicy: .bufferingNewest(1)
        )
        continuation.onTermination = { _ in end.raise() }
        _ = try PinnedThread(name: "waggle-host") {
            // The reader learns of a failure by the end of its stream.
            try? watch.run(until: end) { continuation.yield() }
            continuation.finish()
        }
        return stream
    }

    private func run(until end: WakeSignal, _ changed: () -> Void) throws(SystemError) {
        let poller = try Poller()
        for (token, descriptor) in [end.raw, filter.raw, routes.raw].enumerated() {
            try poller.add(descriptor, token: UInt64(token), for: .read)
        }
        var events: [Poller.Event] = []
        while !events.contains(where: { $0.token == 0 }) {
            try poller.wait(until: nil, into: &events)
            let found = [
                filter.drain(matching: Self.concernsRules),
                routes.drain(matching: Self.concernsForwarding),
            ]
            if found.contains(true) { changed() }
        }
    }

    /// Other programs, such as fail2ban, change their own tables and sets all the time.
    private static func concernsRules(_ message: NetlinkPart) -> Bool {
        let table = String(decoding: message[1]?.prefix { $0 != 0 } ?? [], as: UTF8.self)
        return table.hasPrefix("waggle")
            || ["filter", "firewalld"].contains(table) && message.kind & 0xff <= deleteRule
    }

    /// Each new interface gets such an address, and no port answers there.
    private static func isLinkLocal(_ message: NetlinkPart) -> Bool {
        NetlinkPart.attributes(in: message.bytes.dropFirst(4)).contains {
            $0.kind == 1 && $0.bytes.starts(with: [0xfe, 0x80])
        }
    }

    /// A change of forwarding has only an index and that value; a new interface has all values.
    private static func concernsForwarding(_ message: NetlinkPart) -> Bool {
        message.kind == newAddress && !isLinkLocal(message)
            || message.kind == newSettings
                && NetlinkPart.attributes(in: message.bytes).map(\.kind) == [1, 2]
    }
}
