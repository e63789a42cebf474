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

        package init(_ name: String, used: UInt64, limit: UInt64) {
            self.name = name
            self.used = min(used, limit)
            self.limit = limit
        }

        var percent: Int { limit == 0 ? 0 : Int(Double(used) / Double(limit) * 100) }
    }

    package var version = ""
    /// Such as `6.1.0-28-amd64`.
    package var kernel = ""
    package var hasVXLAN = true
    /// What `nft --version` prints; nil if it does not run.
    package var nftables: String?
    package var hasIPRoute = true
    package var engineProblem: String?
    package var firewall = Firewall.nftables
    /// Other programs' chains that drop forwarded packets, each as `FAMILY TABLE CHAIN`.
    package var droppingChains: [String] = []
    /// The interface with the data path address.
    package var interface = "INTERFACE"
    package var silentUpstreams: [String] = []
    package var disks: [Usage] = []
    package var tables: [Usage] = []
    /// What the daemon has noticed by itself.
    package var known: [Finding] = []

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
        if let engineProblem { add(.engine, engineProblem, fix: "systemctl restart docker") }
        if Self.isOlder(kernel, than: [5, 16]) {
            add(
                .kernel,
                "Linux \(kernel) is too old for the routing mesh",
                fix: "install Linux 5.16 or newer"
            )
        }
        if !hasIPRoute {
            add(.tools, "ip does not run", fix: "apt-get install iproute2")
        } else if !hasVXLAN {
            add(.kernel, "the kernel cannot create VXLAN interfaces", fix: "modprobe vxlan")
        }
        if nftables.map({ Self.isOlder($0, than: [1, 0]) }) ?? true {
            add(.tools, "nft does not run, or is older than 1.0", fix: "apt-get install nftables")
        }
        if !silentUpstreams.isEmpty {
            add(
                .upstreams,
                "the upstream DNS server \(silentUpstreams.joined(separator: ", ")) does not answer",
                fix:
                    "correct /etc/resolv.conf, or the upstreams in waggle.json and systemctl reload waggle"
            )
        }
        for disk in disks where disk.percent >= 90 && disk.limit - disk.used < 2 << 30 {
            let free = "\((disk.limit - disk.used) >> 20) MiB are free"
            add(
                .disk,
                "the disk of \(disk.name) is \(disk.percent) % full, \(free)",
                fix: "docker system prune"
            )
        }
        for table in tables where table.percent >= 90 {
            add(
                .tables,
                "\(table.used) of \(table.limit) entries are in use; new connections fail at the limit",
                fix: "sysctl -w \(table.name)=\(table.limit &* 2)"
            )
        }
        return all
    }

    /// The finding for a firewall that drops the packets of containers.
    package func forwardingFinding(of node: String) -> Finding {
        let rules = droppingChains.flatMap { chain in
            ["iifname", "oifname"].map { "nft insert rule \(chain) \($0) waggle_gwbridge accept" }
        }
        return Finding(
            node,
            .forwarding,
            "the firewall drops the forwarded packets of containers",
            fix: rules.isEmpty
                ? "remove the rule that drops them; see iptables -S FORWARD and nft list ruleset"
                : rules.joined(separator: " && ")
        )
    }

    /// The command that opens a port.
    func opening(_ port: Int, _ transport: String) -> String {
        switch firewall {
        case .ufw: "ufw allow \(port)/\(transport)"
        case .firewalld:
            "firewall-cmd --permanent --add-port=\(port)/\(transport) && firewall-cmd --reload"
        case .nftables: "nft insert rule inet filter input \(transport) dport \(port) accept"
        }
    }

    /// Compares the first numbers in a text; one without numbers is not older.
    private static func isOlder(_ text: String, than wanted: [Int]) -> Bool {
        let numbers = text.split { !$0.isNumber }.prefix(wanted.count).compactMap { Int($0) }
        return !numbers.isEmpty && numbers.lexicographicallyPrecedes(wanted)
    }
}
