import Testing
import Base
import Overlay

extension ModelKernel {
    /// The packet filter of a container or of the mesh.
    struct Filter: Equatable {
        var role: FilterRole
        var services = Maps<IPv4Address>()
        var ports = Maps<NodePort>()
        /// Whether the maps were read since anything else has touched them.
        var isRead = false

        func balance() throws(Refusal) -> Balance {
            guard let services = services.current, let ports = ports.current else {
                throw Refusal(description: "a number has no backend, or a backend no number")
            }
            return Balance(networks: [services], ports: ports)
        }
    }

    /// The two maps that lead from services to backends.
    struct Maps<Service: Hashable & Sendable>: Equatable {
        private var backends: Set<MapChange<Service>.Backend> = []
        private(set) var choices: Set<MapChange<Service>.Choice> = []

        mutating func change(_ change: MapChange<Service>) throws(Refusal) {
            for choice in change.removedChoices {
                try check(choices.remove(choice) != nil, "no \(choice)")
            }
            for backend in change.removedBackends {
                try check(backends.remove(backend) != nil, "no \(backend)")
            }
            for new in change.addedBackends {
                let isTaken = backends.contains {
                    $0.service == new.service && $0.number == new.number
                }
                try check(!isTaken, "\(new) exists")
                backends.insert(new)
            }
            for new in change.addedChoices {
                try check(!choices.contains { $0.service == new.service }, "\(new) exists")
                choices.insert(new)
            }
        }

        var current: [Service: [IPv4Address]]? {
            var services: [Service: [IPv4Address]] = [:]
            for choice in choices { services[choice.service] = [] }
            for backend in backends.sorted(by: { $0.number < $1.number }) {
                guard services[backend.service]?.count == backend.number else { return nil }
                services[backend.service]?.append(backend.address)
            }
            let isRight = choices.allSatisfy { services[$0.service]?.count == $0.count }
            return isRight ? services : nil
        }
    }
}

extension ModelKernel: SteeredKernel {
    /// The model has no connections to translate; the scenario `interfaces` has real ones.
    func setCallers(_ callers: [Callers], in path: NamespacePath) -> Bool { true }

    func senders() -> Set<IPAddress>? {
        rules[.tunnels] ?? rules[.tunnels6] == nil ? nil : accepted
    }

    mutating func changeSenders(adding: [IPAddress], removing: [IPAddress]) throws {
        try check(senders()?.isSuperset(of: removing) == true, "no such senders")
        accepted = accepted.union(adding).subtracting(removing)
    }

    func rows(of tunnels: [String], in network: OverlayID) -> [String: TunnelRows] {
        (spaces[.network(network)]?.shown ?? [:])
            .filter { tunnels.contains($0) && $1.isUp && $1.bridge != nil }.mapValues(\.rows)
    }

    mutating func change(_ rows: [RowChange], of tunnel: String, in network: OverlayID) throws {
        try change(End(place: .network(network), name: tunnel)) { device throws(Refusal) in
            try check(device.bridge != nil, "\(tunnel) is in no bridge")
            for row in rows {
                switch row {
                case .node(let node, let hardware): device.rows.nodes[hardware] = node
                case .neighbour(let address, let hardware):
                    device.rows.neighbours[address] = hardware
                }
            }
        }
    }

    mutating func balance(in path: NamespacePath) throws -> Balance? {
        spaces[.container(path)]?.filter?.isRead = true
        return try spaces[.container(path)]?.filter?.balance()
    }

    mutating func change(
        _ change: BalanceChange,
        to new: Balance,
        in path: NamespacePath
    ) throws -> Bool {
        guard var filter = spaces[.container(path)]?.filter, filter.isRead else { return false }
        try filter.services.change(change.services)
        try filter.ports.change(change.ports)
        #expect(try filter.balance() == Balance(networks: [new.services], ports: new.ports))
        spaces[.container(path)]?.filter = filter
        return true
    }

    func sweep(_ sweep: Sweep, in path: NamespacePath) {}
}

/// Refuses with the complaint unless the condition holds.
func check(
    _ condition: Bool,
    _ complaint: @autoclosure () -> String
) throws(ModelKernel.Refusal) {
    if !condition { throw ModelKernel.Refusal(description: complaint()) }
}
