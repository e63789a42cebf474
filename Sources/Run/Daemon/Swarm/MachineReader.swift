import SwarmCore
import Base
import DataPlane
import FoundationEssentials
import LinuxSystem
import Node

/// Reads the parts of `MachineState` that come from the kernel and its tools; it blocks.
enum MachineReader {
    /// How long each tool may take.
    private static let seconds = 3

    static func read(directories: [String], address: IPAddress?, isRemapped: Bool) -> MachineState {
        var machine = usage(directories: directories)
        machine.kernel = text("/proc/sys/kernel/osrelease").filter { !$0.isNewline }
        machine.known +=
            (try? MachineFeatures.missing(isRemapped: isRemapped)).map {
                [Problem(.kernel, $0.complaint).finding]
            } ?? []
        let own = (try? NetworkInterfaces.addresses())?.first { $0.address == address }
        if let name = own?.interface, FirewallChain.isPlain(name[...]) { machine.interface = name }
        let ruleset = output("nft --terse --handle list ruleset")
        let rules = ruleset ?? ""
        if rules.contains("table inet firewalld") {
            machine.firewall = .firewalld
        } else if text("/etc/ufw/ufw.conf").contains("\nENABLED=yes") {
            machine.firewall = .ufw
        }
        machine.chains = chains(
            in: rules,
            isV6: address?.isV6 == true,
            hasUFW: machine.firewall == .ufw
        )
        machine.portFilters = portFilters(in: ruleset, isV6: address?.isV6 == true)
        return machine
    }

    static func usage(directories: [String]) -> MachineState {
        var machine = MachineState()
        var (slow, failures) = ([String](), [Finding]())
        func version(of tool: String, _ option: String) -> String? {
            do throws(Program.Failure) {
                return try Program.output(of: tool, [option], seconds: seconds)
            } catch {
                if error.isMissing { return nil }
                if error.isTimeout {
                    slow.append(tool)
                } else {
                    let fix =
                        "check the limits of the daemon's processes and memory, and run \(tool) by hand"
                    failures.append(
                        Finding(
                            "",
                            .tools,
                            "\(tool) does not run: \(error.message.clipped(to: 200))",
                            fix: fix
                        )
                    )
                }
                return ""
            }
        }
        machine.nftables = version(of: "nft", "--version")
        machine.hasIPRoute = version(of: "ip", "-Version") != nil
        (machine.slowTools, machine.known) = (slow, failures)
        for directory in directories {
            guard let space = try? DiskSpace(of: directory),
                !machine.disks.contains(where: { $0.limit == space.total })
            else { continue }
            var disk = MachineState.Usage(
                directory,
                used: space.total - space.free,
                limit: space.total
            )
            disk.freeInodes = space.freeInodes
            machine.disks.append(disk)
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

    private static func chains(in rules: String, isV6: Bool, hasUFW: Bool) -> [FirewallChain] {
        FirewallChain.all(inRuleset: rules, isV6: isV6)
            + iptablesPrograms(isV6: isV6).flatMap {
                FirewallChain.all(inListing: output("\($0) -S") ?? "", of: $0, hasUFW: hasUFW)
            }
    }

    /// Nil if none were found, and some rules could not be read.
    private static func portFilters(in rules: String?, isV6: Bool) -> [String]? {
        let saved = iptablesPrograms(isV6: isV6).map { output("\($0)-save") }
        let names =
            PortFilters.all(inRuleset: rules ?? "", isV6: isV6)
            + saved.flatMap { PortFilters.all(inSaved: $0 ?? "", isV6: isV6) }
        if names.isEmpty, rules == nil || saved.contains(nil) { return nil }
        return Array(Set(names).sorted().prefix(5))
    }

    private static func iptablesPrograms(isV6: Bool) -> [String] {
        let family = isV6 ? "ip6" : "ip"
        // Listing the legacy table would create it.
        let hasLegacy = text("/proc/net/\(family)_tables_names").contains("filter")
        return ["\(family)tables"] + (hasLegacy ? ["\(family)tables-legacy"] : [])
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
            seconds: seconds
        )
    }
}
