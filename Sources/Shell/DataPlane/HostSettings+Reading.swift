import LinuxSystem
import Overlay

extension HostSettings {
    /// Reads the settings of the calling thread's namespace, which has these interfaces.
    init(reading interfaces: [KernelLink]) {
        self.init()
        isForwarding = KernelSetting.read("ipv4/ip_forward") ?? "0" != "0"
        for limit in Self.neighbourLimits + Self.neighbourLimits6 {
            neighbours[limit.name] = KernelSetting.read(limit.name).flatMap { Int($0) }
        }
        for interface in interfaces
        where interface.name != "lo" && !interface.name.hasPrefix("waggle") {
            guard let value = KernelSetting.read("ipv4/conf/\(interface.name)/forwarding")
            else { continue }
            let uplink = Uplink(
                name: interface.name,
                index: interface.index,
                isBridge: interface.kind == "bridge",
                forwarding: Uplink.Forwarding(rawValue: value) ?? .on
            )
            // One that has lost its address still has to be limited, and reset in the end.
            if !interface.addresses.isEmpty || uplink.forwarding == .forContainers {
                uplinks.append(uplink)
            }
        }
        uplinks.sort { $0.index < $1.index }
    }
}

extension KernelSetting {
    /// A value below `/proc/sys/net` in the calling thread's namespace; nil if it has none.
    static func read(_ name: String) -> String? {
        let text = try? TextFile.read(path: "/proc/sys/net/\(name)", bytesMax: 32)
        return text?.split(separator: "\n").first.map { String($0) }
    }
}
