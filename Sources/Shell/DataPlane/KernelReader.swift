import Base
import FoundationEssentials
import LinuxSystem
import Overlay

/// Reads the state of the node's networks from the kernel.
struct KernelReader: Sendable {
    let settings: DataPlaneSettings

    private enum Fault: Error {
        case namespace(SystemError)
        case program(String)

        var description: String {
            switch self {
            case .namespace(let error): error.description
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
        networksOf known: KernelView? = nil
    ) throws(OverlayProblem) -> KernelView {
        var view = KernelView()
        do throws(Fault) {
            if let known { view.networks = known.networks } else { try readNetworks(into: &view) }
            let interfaces = try interfaces(in: .node)
            view.node = interfaces.devices.filter { $0.key.hasPrefix("waggle") }
            view.host = try inside(.node) { HostSettings(reading: interfaces) }
            view.isFilteringBridges = try inside(.node) {
                KernelSetting.read("bridge/bridge-nf-call-iptables") == "1"
            }
            try readForwardFilter(into: &view)
        } catch {
            throw OverlayProblem(.node, error.description)
        }
        // If `nft` fails, loading the rules will say why.
        let tables = nft("list tables")?.split(separator: "\n") ?? []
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
            throw OverlayProblem(.node, error.description)
        }
    }

    private func readNetworks(into view: inout KernelView) throws(Fault) {
        // The folder appears with the first name.
        let names = try? FileManager.default.contentsOfDirectory(atPath: DataPlaneSettings.folder)
        for id in (names ?? []).compactMap({ settings.network(named: $0) }) {
            do throws(Fault) {
                view.networks[id] = try devices(in: .network(id))
            } catch {
                guard case .namespace(let cause) = error, cause.isInvalid else { throw error }
                view.brokenNamespaces.insert(id)
            }
        }
    }

    private func readForwardFilter(into view: inout KernelView) throws(Fault) {
        let program = HelperProgram.iptables("-S")
        switch try run(program, in: .node) {
        case .success(let listing): view.forwardFilter = ForwardFilter(listing: listing)
        // Without the program, no other one filters by it.
        case .failure(let failure) where failure.isMissing: break
        case .failure(let failure):
            view.forwardFilterProblem =
                program.complaint(failure) + "; iptables-legacy needs CAP_NET_RAW"
        }
    }

    private func nft(_ arguments: String) -> String? {
        let words = arguments.split(separator: " ").map { String($0) }
        return try? output(HelperProgram(name: "nft", arguments: words), in: .node)
    }

    /// How `nft` prints a table; nil if it is not there.
    func listing(of table: NodeRules.Table) -> String? {
        nft("-s list table \(settings.name(of: table))")
    }

    /// How many packets the first counter of a chain has seen; 0 if there is none.
    func packets(in chain: String, of table: String, _ path: String) -> Int {
        let words = "list chain \(table) \(chain)".split(separator: " ").map { String($0) }
        let program = HelperProgram(name: "nft", arguments: words)
        let text = (try? inNamespace(path) { try? program.run() }) ?? ""
        let after = text.split(separator: " ").drop { $0 != "packets" }.dropFirst().first
        return after.flatMap { Int($0) } ?? 0
    }

    /// The destinations of the node's routes in all tables, without the default route.
    func routes() throws(OverlayProblem) -> [CIDR] {
        let words = ["-json", "-4", "route", "show", "table", "all"]
        do throws(Fault) {
            let text = try output(HelperProgram(name: "ip", arguments: words), in: .node)
            if let routes = ShownRoute.destinations(in: text) { return routes }
            throw .program("ip route show: it printed no list of routes")
        } catch {
            throw OverlayProblem(.node, error.description)
        }
    }

    /// The MTU of the node's interface that has the address; nil if none has it.
    func mtu(of address: IPv4Address) throws(OverlayProblem) -> Int? {
        do throws(SystemError) {
            return try NetworkNamespace.inside(path: settings.nodeNamespace) {
                () throws(SystemError) in
                try NetworkInterfaces.mtu(of: address)
            }
        } catch {
            throw OverlayProblem(.node, error.description)
        }
    }

    private func interfaces(in place: OverlayPlace) throws(Fault) -> [ShownInterface] {
        let words = ["-json", "-details", "address", "show"]
        let text = try output(HelperProgram(name: "ip", arguments: words), in: place)
        guard let interfaces = ShownInterface.all(in: text) else {
            throw .program("ip address show: it printed no list of interfaces")
        }
        return interfaces
    }

    private func devices(in place: OverlayPlace) throws(Fault) -> [String: NetworkDevice] {
        var devices = try interfaces(in: place).devices
        if place == .node || !devices.values.contains(where: { $0.kind == .tunnel }) {
            return devices
        }
        let neighbours = ["-json", "neighbour", "show", "nud", "permanent"]
        let nodes = ["-json", "fdb", "show"]
        let rows = TunnelRows.shown(
            neighbours: try output(HelperProgram(name: "ip", arguments: neighbours), in: place),
            nodes: try output(HelperProgram(name: "bridge", arguments: nodes), in: place)
        )
        guard let rows else { throw .program("bridge fdb show: it printed no list of rows") }
        for name in devices.keys where devices[name]?.kind == .tunnel {
            devices[name]?.rows = rows[name] ?? TunnelRows()
        }
        return devices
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
    /// What the rules have kept from the network's containers.
    func drops(on network: OverlayID, _ tables: OverlayTables) -> OverlayReport.Drops {
        var places = tables.containers.filter { $0.legs.contains { $0.network == network } }
            .map(\.namespace.description)
        if tables.mesh?.network.id == network {
            places.append(settings.path(of: .network(.mesh)))
        }
        var drops = OverlayReport.Drops()
        drops.strangers = packets(
            in: "strangers",
            of: settings.name(of: .tunnels),
            settings.nodeNamespace
        )
        for place in places { drops.refused += packets(in: "refuse", of: "ip waggle", place) }
        return drops
    }
}
