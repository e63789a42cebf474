import Base
import LinuxSystem
import Overlay

extension IPv6Host {
    /// Reads the calling thread's namespace; nil unless it `isNeeded`, or forwards for containers.
    init?(reading links: [KernelLink], isNeeded: Bool) throws(Complaint) {
        guard isNeeded || KernelSetting.read("ipv6/conf/all/forwarding") == Self.forContainers
        else { return nil }
        self.init()
        let others = links.filter { !$0.name.hasPrefix("waggle") }
        for interface in ["all", "default"] + others.map(\.name) {
            for name in Self.names {
                settings[interface, default: [:]][name] = KernelSetting.read(
                    "ipv6/conf/\(interface)/\(name)"
                )
            }
        }
        bridges = others.filter { $0.kind == "bridge" }.map(\.name).sorted()
        do {
            for own in try NetworkInterfaces.addresses() where own.interface == GatewayBridge.name {
                if case .v6(let found) = own.address { address = found }
            }
        } catch {
            throw "\(error)"
        }
        let listing = HelperProgram.iptables("-S", isV6: true)
        do {
            filter = ForwardFilter(listing: try listing.run())
        } catch {
            // If ip6tables does not work, no other program filters by it either.
            if error.isTimeout { throw listing.complaint(error) }
        }
    }
}
