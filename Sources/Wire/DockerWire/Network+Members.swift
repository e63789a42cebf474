import Base
import JSONWire
import SwarmCore

/// Who is on a network, as `docker network inspect` shows it.
///
/// It follows from the swarm's state, so it is the same on every manager.
struct NetworkMembers {
    private struct Member {
        let task: SwarmTask
        let address: InterfaceAddress

        /// `Address` without the length of the prefix.
        var host: JSONValue { .string("\(address.address)") }
    }

    private let members: [Member]
    private let network: Network
    private let state: ClusterState

    init(of network: Network, in state: ClusterState) {
        self.network = network
        self.state = state
        members = state.tasks(on: network.id).compactMap { task in
            guard task.observed == .running,
                let place = task.attachments.first(where: { $0.network == network.id }),
                let address = place.addresses.first
            else { return nil }
            return Member(task: task, address: address)
        }
    }

    /// The nodes that run a task on the network; the ingress network has all that are ready.
    var peers: [JSONValue] {
        let nodes =
            network.spec.isIngress
            ? state.allNodes.filter { $0.status.state == .ready }
            : Set(members.compactMap(\.task.node)).sorted().compactMap { state.node($0) }
        return nodes.map { node in
            ["Name": .string(node.hostname), "IP": .string(node.status.address)]
        }
    }

    /// How many addresses of each subnet are in use, and how many are left for new tasks.
    var status: JSONValue {
        let attachments =
            state.tasks(on: network.id).filter { !$0.observed.isTerminal }.flatMap(\.attachments)
            + state.allNodes.flatMap(\.attachments)
        let virtual = state.services(on: network.id).flatMap { $0.endpoint?.virtualIPs ?? [] }
        let taken =
            attachments.filter { $0.network == network.id }.flatMap(\.addresses)
            + virtual.filter { $0.network == network.id }.map(\.address)
        var out = ObjectWriter()
        for subnet in network.subnets ?? [] {
            guard case .v4(let first) = subnet.block.network else { continue }
            // Docker counts the subnet's first and last address as in use.
            let last = IPv4Address(first.value | UInt32.max >> UInt32(subnet.block.prefixBits))
            let used = Set(taken.map(\.address) + [subnet.gateway, .v4(first), .v4(last)])
            let pool = subnet.range ?? subnet.block
            let free = (1 << (32 - pool.prefixBits)) - used.count { pool.contains($0) }
            out.add(
                "\(subnet.block)",
                [
                    "IPsInUse": .integer(used.count { subnet.block.contains($0) }),
                    "DynamicIPsAvailable": .integer(free),
                ]
            )
        }
        return ["IPAM": ["Subnets": out.value]]
    }

    /// The services of the network with their tasks, by name.
    var services: JSONValue {
        var out = ObjectWriter()
        for service in state.services(on: network.id).sorted(by: { $0.name < $1.name }) {
            let own = members.filter { $0.task.service == service.id }
            if own.isEmpty { continue }
            let virtual = service.endpoint?.virtualIPs.first { $0.network == network.id }
            let address = virtual.map { "\($0.address.address)" } ?? "<nil>"
            out.add(
                service.name,
                [
                    "VIP": .string(address), "Ports": [], "LocalLBIndex": 0,
                    "Tasks": .array(own.map { json($0) }),
                ]
            )
        }
        return out.value
    }

    private func json(_ member: Member) -> JSONValue {
        let node = member.task.node.flatMap { state.node($0) }
        return [
            "Name": .string(member.task.displayName), "EndpointID": .string(endpoint(member)),
            "EndpointIP": member.host, "Info": ["Host IP": .string(node?.status.address ?? "")],
        ]
    }

    private func endpoint(_ member: Member) -> String { "\(member.task.id).\(network.id)" }
}
