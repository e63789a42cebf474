import Base
import FoundationEssentials
import LinuxSystem
import Node

/// Reads the parts of `MachineState` that come from the kernel and its tools; it blocks.
enum MachineReader {
    static func read(directories: [String], address: IPAddress?) -> MachineState {
        var machine = MachineState()
        machine.kernel = text("/proc/sys/kernel/osrelease").filter { !$0.isNewline }
        machine.nftables = output("nft --version")
        machine.hasIPRoute = output("ip -Version") != nil
        // The namespace and its interface end with the command.
        machine.hasVXLAN =
            !Host.isRoot
            || output("unshare --net ip link add probe type vxlan id 1 dstport 4789") != nil
        let own = (try? NetworkInterfaces.addresses())?.first { $0.address == address }
        machine.interface = own?.interface ?? machine.interface
        let rules = output("nft --terse list ruleset") ?? ""
        if rules.contains("table inet firewalld") {
            machine.firewall = .firewalld
        } else if text("/etc/ufw/ufw.conf").contains("\nENABLED=yes") {
            machine.firewall = .ufw
        }
        machine.droppingChains = droppingChains(in: rules)
        for directory in directories {
            guard let space = try? DiskSpace(of: directory),
                !machine.disks.contains(where: { $0.limit == space.total })
            else { continue }
            machine.disks.append(
                .init(directory, used: space.total - space.free, limit: space.total)
            )
        }
        let neighbours = text("/proc/net/stat/arp_cache").split(separator: "\n").dropFirst().first
        machine.tables = [
            usage(
                "net.netfilter.nf_conntrack_max",
                used: sysctl("net.netfilter.nf_conntrack_count")
            ),
            usage(
                "net.ipv4.neigh.default.gc_thresh3",
                used: neighbours.flatMap { UInt64($0.prefix(8), radix: 16) }
            ),
        ].compactMap { $0 }
        return machine
    }

    /// The forward chains with the policy `drop` in tables that know nothing of the gateway bridge.
    private static func droppingChains(in rules: String) -> [String] {
        ("\n" + rules).split(separator: "\ntable ").filter { !$0.contains("waggle") }.flatMap {
            table -> [String] in
            let name = table.prefix { $0 != "{" }
            // Waggle adds its own rules to the table of iptables, when it is in a swarm.
            guard name.hasPrefix("ip ") || name.hasPrefix("inet "), name != "ip filter " else {
                return []
            }
            return table.split(separator: "\tchain ").dropFirst()
                .filter { $0.contains("hook forward") && $0.contains("policy drop") }
                .map { "\(name)\($0.prefix { $0 != " " })" }
        }
    }

    private static func usage(_ limit: String, used: UInt64?) -> MachineState.Usage? {
        guard let used, let most = sysctl(limit) else { return nil }
        return MachineState.Usage(limit, used: used, limit: most)
    }

    private static func sysctl(_ name: String) -> UInt64? {
        UInt64(text("/proc/sys/" + name.replacing(".", with: "/")).filter(\.isNumber))
    }

    private static func text(_ path: String) -> String {
        (try? TextFile.read(path: path, bytesMax: 1 << 20)) ?? ""
    }

    private static func output(_ line: String) -> String? {
        let words = line.split(separator: " ").map { String($0) }
        return try? Program.output(
            of: words[0],
            Array(words.dropFirst()),
            outputBytesMax: 16 << 20,
            seconds: 3
        )
    }
}
