import Base
import SwarmCore

/// Holders of addresses, ids and ports, and the loads of nodes, counted from the changes.
struct ClusterCount: Sendable {
    enum Thing: Hashable, Sendable {
        case address(NetworkID, IPAddress)
        case number(UInt32)
        case port(PortConfig.Transport, UInt32)
    }

    struct Holding: Hashable, Sendable {
        let thing: Thing
        let holder: String
    }

    /// The load of one node.
    struct Load: Sendable {
        var nanoCPUs: Int64 = 0
        var memoryBytes: Int64 = 0
        var nanoCPUsMax: Int64 = 0
        var memoryBytesMax: Int64 = 0
        /// Tasks that run there or are assigned to it.
        var tasks: [TaskID: SwarmTask] = [:]
    }

    private var holders: [Thing: String] = [:]
    private(set) var loads: [NodeID: Load] = [:]

    var held: Int { holders.count }

    /// Replaces a holder's old holdings by its new ones.
    ///
    /// Returns two holders of the same thing, if any.
    mutating func hold(_ old: [Holding], _ new: [Holding]) -> (text: String, subjects: [String])? {
        for holding in old where holders[holding.thing] == holding.holder {
            holders[holding.thing] = nil
        }
        for holding in new {
            if let other = holders.updateValue(holding.holder, forKey: holding.thing) {
                return (
                    "\(holding.thing) is held by \(other) and by \(holding.holder)",
                    [other, holding.holder]
                )
            }
        }
        return nil
    }

    mutating func note(_ node: Node) {
        loads[node.id, default: Load()].nanoCPUsMax = node.description?.resources?.nanoCPUs ?? 0
        loads[node.id, default: Load()].memoryBytesMax =
            node.description?.resources?.memoryBytes ?? 0
    }

    /// Counts a changed task.
    ///
    /// Returns whether its node has more reserved than available.
    mutating func note(_ old: SwarmTask?, _ new: SwarmTask?) -> Bool {
        if let old, let node = old.node, old.isOnNode {
            loads[node]?.reserve(old, sign: -1)
            loads[node]?.tasks[old.id] = nil
        }
        guard let new, let node = new.node, new.isOnNode else { return false }
        loads[node, default: Load()].reserve(new, sign: 1)
        loads[node]?.tasks[new.id] = new
        guard let load = loads[node] else { return false }
        return load.nanoCPUs > load.nanoCPUsMax || load.memoryBytes > load.memoryBytesMax
    }

    /// Why a task conflicts with the others on its node, if it does.
    ///
    /// The task is counted already.
    func crowd(_ task: SwarmTask, on node: NodeID) -> String? {
        guard let load = loads[node], task.isHere else { return nil }
        // The task that it replaces does not count.
        let others = load.tasks.values.filter {
            $0.isHere && ($0.service != task.service || $0.slot != task.slot)
        }
        let most = task.template.value.spec.placement?.replicasMax ?? 0
        let own = Set(others.filter { $0.service == task.service }.map(\.slot)).count + 1
        if most > 0, own > Int(most) {
            let service = task.service?.description ?? ""
            return "\(node) has \(own) tasks of \(service), at most \(most) may be"
        }
        let ports = task.hostPorts
        if others.contains(where: { !$0.hostPorts.isDisjoint(with: ports) }) {
            return "task \(task.id) went to \(node), where its port is taken"
        }
        return nil
    }
}

extension ClusterCount.Load {
    /// The load of a node with these tasks.
    init(_ node: Node, _ all: [SwarmTask]) {
        nanoCPUsMax = node.description?.resources?.nanoCPUs ?? 0
        memoryBytesMax = node.description?.resources?.memoryBytes ?? 0
        for task in all where task.isOnNode {
            reserve(task, sign: 1)
            tasks[task.id] = task
        }
    }

    /// Whether there is room for one more task of the service.
    func hasRoom(for service: Service) -> Bool {
        let wanted = service.spec.task.resources?.reservations ?? Resources()
        guard nanoCPUs + wanted.nanoCPUs <= nanoCPUsMax,
            memoryBytes + wanted.memoryBytes <= memoryBytesMax
        else { return false }
        let most = service.spec.task.placement?.replicasMax ?? 0
        if most > 0, tasks.values.count(where: { $0.service == service.id }) >= Int(most) {
            return false
        }
        let ports = SwarmTask.hostPorts(of: service.spec.endpoint)
        return tasks.values.allSatisfy { $0.hostPorts.isDisjoint(with: ports) }
    }

    mutating func reserve(_ task: SwarmTask, sign: Int64) {
        guard let wanted = task.template.value.spec.resources?.reservations else { return }
        nanoCPUs += sign * wanted.nanoCPUs
        memoryBytes += sign * wanted.memoryBytes
    }
}

extension SwarmTask {
    /// Whether it is assigned to a node and has not ended.
    var isOnNode: Bool { observed >= .assigned && !observed.isTerminal }
    /// Whether it is meant to run: neither held back nor shutting down.
    var isHere: Bool { isOnNode && desired >= .running && desired < .shutdown }

    var hostPorts: Set<UInt64> { Self.hostPorts(of: template.value.endpoint) }

    static func hostPorts(of endpoint: EndpointSpec?) -> Set<UInt64> {
        Set(
            (endpoint?.ports ?? []).filter { $0.mode == .host && $0.published > 0 }
                .map { UInt64($0.transport.rawValue) << 32 | UInt64($0.published) }
        )
    }

    /// Its addresses, until it ends.
    var holdings: [ClusterCount.Holding] {
        observed.isTerminal ? [] : attachments.flatMap { $0.holdings(of: "task \(id)") }
    }
}

extension TaskAttachment {
    func holdings(of holder: String) -> [ClusterCount.Holding] {
        addresses.map { .init(thing: .address(network, $0.address), holder: holder) }
    }
}

extension Node {
    var holdings: [ClusterCount.Holding] {
        attachments.flatMap { $0.holdings(of: "node \(id)") }
    }
}

extension Service {
    var holdings: [ClusterCount.Holding] {
        guard let endpoint else { return [] }
        let holder = "service \(id)"
        return endpoint.virtualIPs.map {
            .init(thing: .address($0.network, $0.address.address), holder: holder)
        }
            + endpoint.ports.filter { $0.mode == .ingress }.map {
                .init(thing: .port($0.transport, $0.published), holder: holder)
            }
    }
}

extension Network {
    var holdings: [ClusterCount.Holding] {
        (subnets ?? []).flatMap { subnet -> [ClusterCount.Holding] in
            [
                .init(thing: .number(subnet.number), holder: "network \(id)"),
                .init(thing: .address(id, subnet.gateway), holder: "network \(id)"),
            ]
        }
    }
}
