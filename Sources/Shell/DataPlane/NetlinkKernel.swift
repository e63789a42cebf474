import Base
import LinuxSystem
import Overlay

/// Carries out the steps of `Steering` by netlink alone.
struct NetlinkKernel: SteeredKernel {
    let settings: DataPlaneSettings
    let filters: ContainerFilters
    /// For the node's packet filter; closing it would wait for the kernel.
    private var socket: NetlinkSocket?

    init(_ settings: DataPlaneSettings, _ filters: ContainerFilters) {
        (self.settings, self.filters) = (settings, filters)
    }

    private func nodes(_ family: FilterFamily) -> FilterMap {
        FilterMap(table: settings.tunnelsTable, name: "nodes", family: family)
    }

    private mutating func nodeSocket() throws(SystemError) -> NetlinkSocket {
        if let socket { return socket }
        let new = try settings.socket(.packetFilter, in: .node)
        socket = new
        return new
    }

    mutating func senders() throws -> Set<IPAddress>? {
        let socket = try nodeSocket()
        let elements = try nodes(.ip).elements(socket) ?? nodes(.ip6).elements(socket)
        return elements.map { Set($0.compactMap { IPAddress(packed: $0.key) }) }
    }

    mutating func changeSenders(adding: [IPAddress], removing: [IPAddress]) throws {
        let nodes = nodes((adding + removing).contains(where: \.isV6) ? .ip6 : .ip)
        try nodeSocket().changeFilter { batch in
            nodes.add(keys: adding.map(\.packed), &batch)
            nodes.remove(removing.map(\.packed), &batch)
        }
    }

    func rows(of tunnels: [String], in network: OverlayID) throws -> [String: TunnelRows] {
        let socket: NetlinkSocket
        do throws(SystemError) {
            socket = try settings.socket(.routes, in: .network(network))
        } catch {
            if error.isNoSuchFile || error.isInvalid { return [:] }
            throw error
        }
        var all: [String: TunnelRows] = [:]
        for name in tunnels {
            guard let link = try socket.link(named: name), link.isUp, link.bridge != nil else {
                continue
            }
            all[name] = TunnelRows(try socket.rows(of: link))
        }
        return all
    }

    func change(_ rows: [RowChange], of tunnel: String, in network: OverlayID) throws {
        let all = rows.map { change -> TunnelRow in
            switch change {
            case .node(let node, let hardware): .node(node, of: hardware.bytes)
            case .neighbour(let address, let hardware): .neighbour(address, hardware?.bytes)
            }
        }
        try settings.socket(.routes, in: .network(network)).set(all, of: tunnel)
    }

    func balance(in path: NamespacePath) throws -> Balance? { try filters.filter(in: path)?.read() }

    func change(_ change: BalanceChange, to new: Balance, in path: NamespacePath) throws -> Bool {
        try filters.filter(in: path)?.change(change, to: new) ?? false
    }

    func setCallers(_ callers: [Callers], in path: NamespacePath) throws -> Bool {
        try filters.filter(in: path)?.setCallers(callers) ?? true
    }

    func sweep(_ sweep: Sweep, in path: NamespacePath) { filters.order(sweep, in: path) }
}

extension DataPlaneSettings {
    func socket(
        _ receiver: NetlinkSocket.Receiver,
        in place: OverlayPlace
    ) throws(SystemError) -> NetlinkSocket {
        try NetworkNamespace.inside(path: path(of: place)) { () throws(SystemError) in
            try NetlinkSocket(receiver)
        }
    }
}

extension TunnelRows {
    /// A hardware address that lacks a row is shown at 0.0.0.0, which no table has.
    init(_ rows: [TunnelRow]) {
        self.init()
        for row in rows {
            switch row {
            case .neighbour(let address, let bytes):
                neighbours[address] = bytes.flatMap { HardwareAddress($0) }
            case .node(let node, let bytes):
                if let hardware = HardwareAddress(bytes) {
                    nodes[hardware] = node ?? .v4(IPv4Address(0))
                }
            }
        }
    }
}
