import SwarmCore
import Base

/// What a node reads of its machine for `waggle doctor`.
package struct MachineState: Hashable, Sendable, Codable {
    package enum Firewall: String, Hashable, Sendable, Codable {
        case nftables, ufw, firewalld
    }

    /// How full a disk or a table of the kernel is.
    package struct Usage: Hashable, Sendable, Codable {
        /// The directory, or the sysctl of the limit.
        package let name: String
        package let used: UInt64
        package let limit: UInt64
        /// Of a disk that counts them.
        package var freeInodes: UInt64?
        /// Of an engine's disk that is filling.
        package var contents: DiskContents?

        package init(_ name: String, used: UInt64, limit: UInt64) {
            self.name = name
            self.used = min(used, limit)
            self.limit = limit
        }

        /// Another node's numbers get the same check.
        package init(from decoder: any Decoder) throws {
            let fields = try decoder.container(keyedBy: CodingKeys.self)
            self.init(
                try fields.decode(String.self, forKey: .name),
                used: try fields.decode(UInt64.self, forKey: .used),
                limit: try fields.decode(UInt64.self, forKey: .limit)
            )
            freeInodes = try fields.decodeIfPresent(UInt64.self, forKey: .freeInodes)
            contents = try fields.decodeIfPresent(DiskContents.self, forKey: .contents)
        }

        var percent: Int { limit == 0 ? 0 : Int(Double(used) / Double(limit) * 100) }
        /// Whether it is a problem.
        package var isFilling: Bool { percent >= 90 }
    }

    package var version = ""
    /// Such as `6.1.0-28-amd64`.
    package var kernel = ""
    /// What `nft --version` prints; nil if it does not run.
    package var nftables: String?
    package var hasIPRoute = true
    /// The tools that are installed, but have not answered in time.
    package var slowTools: [String]?
    package var engineProblem: String?
    /// What to do about it; nil if the problem says that itself.
    package var engineFix: String?
    /// Whether the engine has not answered yet.
    package var isEngineBusy: Bool?
    /// The services with a task whose sockets could not be read.
    package var unreadServices: [String]?
    package var firewall = Firewall.nftables
    package var chains: [FirewallChain]?
    /// The chains that can close a published port; nil if that is unknown.
    package var portFilters: [String]? = []
    // Unused; managers of 0.4.0 need the keys.
    private var hasVXLAN = true
    private var droppingChains: [String] = []
    private var silentUpstreams: [String] = []
    /// The interface with the data path address.
    package var interface = "INTERFACE"
    package var upstreams: [UpstreamCheck]?
    package var disks: [Usage] = []
    package var tables: [Usage] = []
    /// What the daemon has noticed by itself.
    package var known: [Finding] = []
    /// Whether the node has lost an address that it advertises.
    package var lacksAddress: Bool?

    /// Whether `wayOutAdvice` applies.
    package var lacksWayOut: Bool?
    /// Whether a program encrypts in place of the kernel.
    package var usesWireGuardGo: Bool?

    /// It is no fault, since containers may need no way out.
    package static let wayOutAdvice =
        "the node has no IPv4 route; set overlay.outboundIPv6 to true to give containers a way out by IPv6"

    package init() {}

    func knownFindings(of node: String) -> [Finding] {
        known.map { Finding(node, $0.check, $0.problem, fix: $0.fix) }
    }

    /// The faults that need no other node.
    package func findings(of node: String) -> [Finding] {
        var all = knownFindings(of: node)
        func add(_ check: Finding.Check, _ problem: String, fix: String) {
            all.append(Finding(node, check, problem, fix: fix))
        }
        if let engineProblem {
            let listed = Problem(.noEngine, Complaint(sentence: engineProblem)).finding
            add(.engine, listed.problem, fix: engineFix ?? listed.fix)
        }
        if !hasIPRoute { add(.tools, "ip does not run", fix: "install iproute2") }
        if nftables == nil { add(.tools, "nft does not run", fix: "install nftables") }
        all += (upstreams ?? []).compactMap { $0.finding(of: node) }
        for disk in disks {
            if let inodes = disk.freeInodes, inodes < 100 {
                add(
                    .disk,
                    "the disk of \(disk.name) has \(inodes) free inodes",
                    fix: "remove files there"
                )
            } else if disk.isFilling {
                let free = "\((disk.limit - disk.used) >> 20) MiB are free"
                let contents = disk.contents?.complaint(used: disk.used)
                add(
                    .disk,
                    "the disk of \(disk.name) is \(disk.percent) % full, \(free)"
                        + (contents.map { ": \($0.cause)" } ?? ""),
                    fix: contents?.fix ?? "free space there; 'du -xh -d 2' shows what takes it"
                )
            }
        }
        for table in tables where table.isFilling {
            add(
                .tables,
                "\(table.used) of \(table.limit) entries are in use; new connections fail at the limit",
                fix: "sysctl -w \(table.name)=\(table.limit &* 2)"
            )
        }
        return all
    }

    /// What the node could not check by itself; `isForwardingProbed`: with the help of another node.
    func skipped(of node: String, isForwardingProbed: Bool) -> [SkippedCheck] {
        var all = (upstreams ?? []).compactMap { $0.skipped(of: node) }
        if lacksWayOut == true {
            all.append(
                SkippedCheck(
                    node,
                    .forwarding,
                    "whether containers reach other hosts",
                    why: Self.wayOutAdvice
                )
            )
        }
        if isEngineBusy == true {
            all.append(
                SkippedCheck(
                    node,
                    .engine,
                    "its container engine",
                    why: "it is slow to answer; try again in 15 s"
                )
            )
        }
        all += (slowTools ?? []).map {
            SkippedCheck(
                node,
                .tools,
                "whether \($0) works",
                why: "it is slow to answer; try again"
            )
        }
        all += (unreadServices ?? []).map {
            SkippedCheck(
                node,
                .service,
                "whether \($0) listens on its published ports",
                why: "the sockets of its task cannot be read; try again in a minute"
            )
        }
        guard !isForwardingProbed, let forwarding else { return all }
        let why = "that needs a second node; if containers reach nothing outside: \(forwarding)"
        return all + [
            SkippedCheck(
                node,
                .forwarding,
                "whether its firewall forwards the packets of containers",
                why: why
            )
        ]
    }

    private func chains(at hooks: [FirewallChain.Hook]) -> [FirewallChain] {
        (chains ?? []).filter { hooks.contains($0.hook) }
    }

    /// The command that lets containers connect to other hosts; nil if no chain drops by default.
    var forwarding: String? { Self.line((chains ?? []).flatMap(\.acceptingContainers)) }

    /// Where to look for a rule that drops the packets of containers.
    var filterNames: String {
        let names = portFilters ?? []
        return (names.isEmpty ? ["FORWARD", "DOCKER-USER"] : names).joined(separator: " or ")
    }

    /// The command that opens a port; nil if nothing on the machine can drop its packets.
    func opening(_ port: Int, _ transport: String) -> String? {
        let managed: [String] =
            switch firewall {
            case .ufw: ["ufw allow \(port)/\(transport)"]
            case .firewalld:
                [
                    "firewall-cmd --permanent --add-port=\(port)/\(transport)",
                    "firewall-cmd --reload",
                ]
            case .nftables: []
            }
        return Self.line(
            managed + chains(at: [.prerouting, .input]).map { $0.accepting(port, transport) }
        )
    }

    /// The same for packets that the machine sends to that port.
    func sending(_ port: Int, _ transport: String) -> String? {
        Self.line(chains(at: [.output]).map { $0.accepting(port, transport) })
    }

    private static func line(_ commands: [String]) -> String? {
        commands.isEmpty ? nil : commands.joined(separator: " && ")
    }
}
