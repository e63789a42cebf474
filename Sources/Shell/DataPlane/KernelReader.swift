import Base
import FoundationEssentials
import LinuxSystem
import Overlay

/// Reads the state of the node's networks from the kernel.
struct KernelReader: Sendable {
    let settings: DataPlaneSettings

    private enum Fault: Error, Complaining {
        case namespace(SystemError)
        case program(Complaint)

        var complaint: Complaint {
            switch self {
            case .namespace(let error): "\(error)"
            case .program(let complaint): complaint
            }
        }
    }

    /// Reads devices, rules and settings.
    ///
    /// `listings`: how `nft` prints rules that are known. `known`: a view whose networks are taken
    /// as they are, so that only the node's own namespace is read.
    func view(
        _ listings: [NodeRules: String] = [:],
        networksOf known: KernelView? = nil,
        needsIPv6: Bool = false
    ) throws(OverlayProblem) -> KernelView {
        var view = KernelView()
        // If `nft` fails, loading the rules will say why.
        let tables = nft("list tables")?.split(separator: "\n") ?? []
        do throws(Fault) {
            if let known { view.networks = known.networks } else { try readNetworks(into: &view) }
            let interfaces = try interfaces(in: .node)
            view.node = interfaces.devices.filter { $0.key.hasPrefix("waggle") }
            view.host = try inside(.node) { HostSettings(reading: interfaces.links) }
            view.isFilteringBridges = try inside(.node) {
                KernelSetting.read("bridge/bridge-nf-call-iptables") == "1"
            }
            let hasIPv6 =
                tables.contains("table \(settings.name(of: .outbound))")
                || view.node.values.contains(where: \.hasIPv6)
            view.ipv6 = try inside(.node) {
                Result { () throws(Complaint) in
                    try IPv6Host(reading: interfaces.links, isNeeded: needsIPv6 || hasIPv6)
                }
            }.mapError(Fault.program).get()
            let docker = interfaces.devices["docker_gwbridge"]?.addresses.first?.subnet
            try readForwardFilter(into: &view, dockerSubnet: docker)
        } catch {
            throw OverlayProblem(.node, "\(error)")
        }
        if tables.contains("table inet firewalld") {
            view.zones = nft("-t list table inet firewalld").map { FirewallZones(listing: $0) }
        }
        for table in NodeRules.Table.allCases
        where tables.contains("table \(settings.name(of: table))") {
            guard let listing = listing(of: table) else { continue }
            let known = listings.first { $0.key.table == table && $0.value == listing }
            view.rules[table] = known.map { .loaded($0.key) } ?? .other
        }
        return view
    }

    /// The node's gateway bridge; nil unless it is complete.
    func gateway() throws(OverlayProblem) -> GatewayBridge? {
        do throws(Fault) {
            return KernelView(node: try devices(in: .node)).gateway
        } catch {
            throw OverlayProblem(.node, "\(error)")
        }
    }

    private func readNetworks(into view: inout KernelView, only: OverlayID? = nil) throws(Fault) {
        // The folder appears with the first name.
        let names = try? FileManager.default.contentsOfDirectory(atPath: DataPlaneSettings.folder)
        for id in (names ?? []).compactMap({ settings.network(named: $0) }) where only ?? id == id {
            do throws(Fault) {
                // As for a container, the marks of its ports say all about a router.
                view.networks[id] = id.routedTask == nil ? try devices(in: .network(id)) : [:]
            } catch {
                guard case .namespace(let cause) = error, cause.isInvalid else { throw error }
                view.brokenNamespaces.insert(id)
            }
        }
    }

    private func readForwardFilter(into view: inout KernelView, dockerSubnet: CIDR?) throws(Fault) {
        let program = HelperProgram.iptables("-S")
        switch try run(program, in: .node) {
        case .success(let listing):
            view.forwardFilter = ForwardFilter(listing: listing, dockerSubnet: dockerSubnet)
        // Without the program, no other one filters by it.
        case .failure(let failure) where failure.isMissing: break
        case .failure(let failure):
            view.forwardFilterProblem =
                Complaint(program.complaint(failure), fix: "iptables-legacy needs CAP_NET_RAW")
        }
    }

    private func nft(_ arguments: String) -> String? {
        let words = arguments.split(separator: " ").map { String($0) }
        return try? output(HelperProgram(name: "nft", arguments: words), in: .node)
    }

    /// How `nft` prints a table; nil if it is not there.
    func listing(of table: NodeRules.Table) -> String? {
        nft(
            "-s \(table.hasNodes || table == .ufw ? "-t " : "")list table \(settings.name(of: table))"
        )
    }

    /// The destinations of the node's routes in all tables, without the default route.
    func routes() throws(OverlayProblem) -> [CIDR] {
        let words = ["-json", "-4", "route", "show", "table", "all"]
        do throws(Fault) {
            let text = try output(HelperProgram(name: "ip", arguments: words), in: .node)
            if let routes = ShownRoute.destinations(in: text) { return routes }
            throw .program("ip route show: it printed no list of routes")
        } catch {
            throw OverlayProblem(.node, "\(error)")
        }
    }

    /// The MTU of the node's interface that has the address; nil if none has it.
    func mtu(of address: IPAddress) throws(OverlayProblem) -> Int? {
        do throws(SystemError) {
            return try NetworkNamespace.inside(path: settings.nodeNamespace) {
                () throws(SystemError) in
                try NetworkInterfaces.mtu(of: address)
            }
        } catch {
            throw OverlayProblem(.node, "\(error)")
        }
    }

    private func interfaces(
        in place: OverlayPlace
    ) throws(Fault) -> (links: [KernelLink], devices: [String: NetworkDevice]) {
        do {
            let socket = try settings.socket(.routes, in: place)
            let links = try socket.links()
            let names = Dictionary(links.map { ($0.index, $0.name) }) { first, _ in first }
            var devices: [String: NetworkDevice] = [:]
            for link in links {
                devices[link.name] = NetworkDevice(link, bridge: link.bridge.flatMap { names[$0] })
                guard place != .node, devices[link.name]?.kind == .tunnel else { continue }
                devices[link.name]?.rows = TunnelRows(try socket.rows(of: link))
            }
            return (links, devices)
        } catch {
            throw (error as? SystemError).map(Fault.namespace) ?? .program("\(error)")
        }
    }

    private func devices(in place: OverlayPlace) throws(Fault) -> [String: NetworkDevice] {
        try interfaces(in: place).devices
    }

    private func output(
        _ program: HelperProgram,
        in place: OverlayPlace
    ) throws(Fault) -> String {
        switch try run(program, in: place) {
        case .success(let text): return text
        case .failure(let failure): throw .program(program.complaint(failure))
        }
    }

    private func run(
        _ program: HelperProgram,
        in place: OverlayPlace
    ) throws(Fault) -> Result<String, Program.Failure> {
        try inside(place) {
            do throws(Program.Failure) { return .success(try program.run()) } catch {
                return .failure(error)
            }
        }
    }

    private func inside<Value: Sendable>(
        _ place: OverlayPlace,
        _ body: @escaping @Sendable () -> Value
    ) throws(Fault) -> Value {
        do throws(SystemError) {
            return try inNamespace(settings.path(of: place), body)
        } catch {
            throw .namespace(error)
        }
    }
}

extension KernelReader {
    /// Reads only the devices of the node, and of one network or all.
    func devices(of network: OverlayID? = nil) throws(OverlayProblem) -> KernelView {
        do throws(Fault) {
            var view = KernelView(node: try devices(in: .node))
            try readNetworks(into: &view, only: network)
            return view
        } catch {
            throw OverlayProblem(.node, "\(error)")
        }
    }

    /// The frames from hosts outside the swarm that the node has dropped.
    var strangers: Int {
        let socket = try? settings.socket(.packetFilter, in: .node)
        return [FilterFamily.ip, .ip6].reduce(0) {
            $0 + ((try? socket?.packets(in: "strangers", of: settings.tunnelsTable, $1)) ?? 0)
        }
    }
}

extension NetworkDevice {
    fileprivate init(_ link: KernelLink, bridge: String?) {
        let kind: Kind =
            switch link.kind {
            case "bridge": .bridge
            case "veth": .port
            case "vxlan": .tunnel
            default: .other
            }
        self.init(
            kind: kind,
            mark: link.alias,
            mtu: link.mtu,
            addresses: link.addresses.compactMap { InterfaceIP($0, prefixBits: $1) }.sorted(),
            bridge: bridge,
            isIsolated: link.isIsolated,
            isUp: link.isUp
        )
    }
}
