/// The kernel settings that a node shares with the other programs of its machine.
///
/// Containers need their packets forwarded, but `net.ipv4.ip_forward` is left alone: it would make
/// the machine a router, and dockerd closes the firewall only if it has enabled that itself. While
/// it is off, forwarding is enabled on each interface and limited by `ForwardingLimit`. A program
/// that enables it later sets all interfaces to 1, and the limit goes.
package struct HostSettings: Hashable, Sendable {
    /// An interface by which packets for containers may arrive.
    package struct Uplink: Hashable, Sendable {
        /// The value of its setting `forwarding`, which is on unless it is 0.
        package enum Forwarding: String, Sendable {
            case off = "0"
            case on = "1"
            /// The value tells a later daemon that no other program has asked for it.
            case forContainers = "2"
        }

        package let name: String
        package let index: Int
        package let isBridge: Bool
        package var forwarding: Forwarding

        package init(name: String, index: Int, isBridge: Bool, forwarding: Forwarding) {
            self.name = name
            self.index = index
            self.isBridge = isBridge
            self.forwarding = forwarding
        }
    }

    /// What dockerd's overlay driver raises them to; all containers share one neighbour table.
    package static let neighbourLimits = [8192, 49152, 65536].enumerated().map {
        KernelSetting.tuning("ipv4/neigh/default/gc_thresh\($0 + 1)", "\($1)")
    }
    /// The same for IPv6, while containers have that.
    package static let neighbourLimits6 = neighbourLimits.map {
        KernelSetting.tuning("ipv6\($0.name.dropFirst(4))", $0.value)
    }

    /// Whether `net.ipv4.ip_forward` is on.
    package var isForwarding = false
    /// In the order of their indexes.
    package var uplinks: [Uplink] = []
    /// The present values of `neighbourLimits` by name; only the first namespace has them.
    package var neighbours: [String: Int] = [:]

    package init() {}

    /// The limit that is needed once `forwardingSettings` are written; nil if there is none.
    func limit(isWanted: Bool) -> ForwardingLimit? {
        let own = uplinks.filter { $0.forwarding != .on }
        if isForwarding || !isWanted || own.isEmpty { return nil }
        return ForwardingLimit(
            interfaces: own.map(\.index),
            bridges: own.filter(\.isBridge).map(\.index)
        )
    }

    /// The settings that are missing for containers' packets to be forwarded.
    func forwardingSettings(isLimited: Bool) -> [KernelSetting] {
        if isForwarding { return [] }
        if !isLimited { return [.forwarding] }
        let closed = uplinks.filter { $0.forwarding == .off }
        if closed.isEmpty { return [] }
        // Turning `ip_forward` off has reset the gateway bridge too.
        return [.forwarding(of: GatewayBridge.name, .on)]
            + closed.map { .forwarding(of: $0.name, .forContainers) }
    }

    /// The settings that undo those for single interfaces.
    var closingSettings: [KernelSetting] {
        uplinks.filter { $0.forwarding == .forContainers }.map { .forwarding(of: $0.name, .off) }
    }

    /// The limits that are lower than they should be.
    func neighbourSettings(hasIPv6: Bool) -> [KernelSetting] {
        (Self.neighbourLimits + (hasIPv6 ? Self.neighbourLimits6 : [])).filter {
            neighbours[$0.name] ?? .max < Int($0.value) ?? 0
        }
    }

    /// Makes the change that the kernel shows after the setting was written.
    package mutating func apply(_ setting: KernelSetting) {
        if neighbours[setting.name] != nil { neighbours[setting.name] = Int(setting.value) }
        if setting == .forwarding { isForwarding = true }
        guard let value = Uplink.Forwarding(rawValue: setting.value) else { return }
        for place in uplinks.indices
        where setting == .forwarding || setting == .forwarding(of: uplinks[place].name, value) {
            uplinks[place].forwarding = value
        }
    }
}

/// The interfaces whose packets are forwarded only for containers.
package struct ForwardingLimit: Hashable, Sendable {
    /// Their indexes, in ascending order.
    package let interfaces: [Int]
    /// Those that are bridges, whose ports go on reaching each other.
    package let bridges: [Int]
}
