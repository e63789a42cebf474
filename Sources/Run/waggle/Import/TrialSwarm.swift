import DockerWire
import HTTPAPI
import Raft
import SwarmCore

/// A swarm in memory that runs nothing, and answers requests as a new manager would.
final class TrialSwarm {
    private var store = ClusterStore(.new)
    private var node = DockerNode()
    private var ids = IDGenerator(seed: 1)

    init() throws {
        var (cluster, id) = (NewCluster(id: ids.next()), ids.next(Node.self))
        (cluster.predefined.host, cluster.predefined.bridge) = (ids.next(), ids.next())
        (node.membership, node.id, node.zoneFile) = (.manager, id, { _ in Array("UTC0".utf8) })
        node.managers = [.init(id: id, address: "", isLeader: true, isReachable: true)]
        _ = try apply([
            .createCluster(cluster), .createNode(id, NodeSpec(), Certificate(), .manager),
            .setManager(id, ManagerStatus(raftID: RaftID(1), address: "")), .raiseRules(.newest),
        ])
    }

    /// Answers a request to Docker's API, as far as that needs no container engine.
    func send(_ request: APIRequest) throws -> APIResponse {
        let docker = try DockerRequest(
            method: request.method,
            path: request.path,
            contentType: "application/json",
            body: request.body
        )
        let seed = DockerSeed(id: "\(ids.next(Service.self))", time: .zero)
        switch DockerAPI.answer(docker, state: store.state, node: node, seed: seed) {
        case .reply(let reply): return APIResponse(reply)
        case .propose(let commands, let reply): return APIResponse(reply(try apply(commands)))
        case .merge(let merge): return APIResponse(merge.reply(nil, try apply(merge.commands)))
        case .order, .logs, .events, .engine: return .failure(501, "it needs a container engine")
        }
    }

    private func apply(_ commands: [Command]) throws -> [Outcome] {
        let version = Version(store.state.applied.raw + 1)
        return try store.apply(commands, at: Stamp(version: version, time: .zero))
    }
}
