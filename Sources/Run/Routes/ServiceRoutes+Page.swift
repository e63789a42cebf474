import Base
import NodeRuntime
import Transfers
import DockerWire
package import JSONWire
import Manager
import Node
import SwarmCore

extension ServiceRoutes {
    /// The document of `waggle ui`, with the details of one service or node if that is not empty.
    package func overview(service: String, node id: String) async throws -> JSONValue {
        let node = await swarm.node()
        try node.checkManager()
        let shortfalls = swarm.manager?.shortfalls ?? []
        let overview = SwarmOverview(
            swarm.manager?.state ?? ClusterState(),
            node,
            shortfalls: shortfalls
        )
        let events = swarm.manager?.events.pageEvents ?? []
        var json = overview.json(events: events)
        json["node"] = .string(node.machine.name)
        if service != "" {
            json["openService"] = overview.details(ofService: service, events: events, at: .now)
        }
        if id != "" { json["openNode"] = overview.details(ofNode: id) }
        // The page shows an outdated state without a leader, and says so at once.
        let lost = Problem(
            .quorum,
            Problem.noQuorum.complaint,
            fix:
                "start the other managers, or if they are gone for good, run 'docker swarm init --force-new-cluster'"
        )
        let listed = await swarm.problems().filter { $0.kind != .quorum }
        json["problems"] = .strings(((node.hasLeader ? [] : [lost]) + listed).map(\.text))
        json["swarmProblems"] = .strings(shortfalls.map(\.text))
        return json
    }
}
