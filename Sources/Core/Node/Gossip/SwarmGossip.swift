import Gossip
package import Base
package import SwarmCore

/// The gossip of a swarm, as this node takes part in it.
package struct SwarmGossip: Hashable, Sendable {
    /// At which all nodes of a swarm gossip.
    package static let port: UInt16 = 7946

    /// Where other nodes reach this one.
    package var address: IPAddress
    /// Where they send the traffic of containers; nil for the same address.
    package var tunnel: IPAddress?
    /// Nodes to join through: the managers, and for a manager the other nodes that it knows.
    package var seeds: [IPAddress] = []
    /// The swarm's keys; those of other subsystems are ignored.
    package var keys: [EncryptionKey] = []
    /// The ids of the networks by their names, under which this node's sandboxes and endpoints know
    /// them.
    package var networks: [String: String] = [:]
    /// Names of networks on which the node has to be even without a container there.
    ///
    /// It learns their containers, endpoints and backends; its own containers find no names there.
    package var followed: Set<String> = []
    /// Tests use another one.
    package var port = Self.port

    package init(address: IPAddress) {
        self.address = address
    }

    /// Returns nil before there are orders.
    ///
    /// The names that the daemon has stored need the ids of their networks, which come with the
    /// tasks.
    init?(_ member: Member, _ orders: NodeOrders) {
        guard let swarm = orders.swarm, let assignment = orders.assignment, let host = member.host
        else { return nil }
        self.init(address: host)
        tunnel = member.tunnel
        seeds = swarm.managers.compactMap { SocketEndpoint($0.address)?.address }
        keys = swarm.keys
        for network in assignment.allNetworks {
            guard let name = network.domain else { continue }
            networks[name] = "\(network.id)"
            if network.spec.isIngress { followed.insert(name) }
        }
    }
}

extension SwarmGossip {
    var endpoint: SocketEndpoint { SocketEndpoint(address: address, port: port) }

    /// The seeds without this node.
    var endpoints: [SeedAddress] {
        seeds.filter { $0 != address }.map { .address(SocketEndpoint(address: $0, port: port)) }
    }

    /// The keys as managers want them to be used.
    func keyRing() throws(GossipLifecycle.Fault) -> KeyRing {
        do throws(KeyRingFault) {
            var ring = KeyRing()
            for key in keys.ofGossip { try ring.add(try SecretKey(key.key)) }
            if !ring.isEmpty { return ring }
        } catch {
            throw .unavailable(
                Complaint(
                    "gossip of the swarm: its keys are damaged: \(error)",
                    fix: "start a manager"
                )
            )
        }
        throw .unavailable(
            Complaint("gossip of the swarm: no key is known yet", fix: "wait for a manager")
        )
    }
}
