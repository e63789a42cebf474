import Agent
import Base
import DataPlane
import DockerWire
import Names
import Node
import NodeStore
import Overlay
import SwarmCore
import Synchronization
import Waiting

@testable import Daemon
@testable import Routes

/// A machine whose kernel is left alone: it only notes which networks each container would get.
final class TestHost: ServingHost, NodeNetworks {
    let environment: RouteEnvironment
    let problem: String? = nil
    /// The names of the networks, for each standalone container.
    let connected = Watched([TaskID: [String]]())
    let routes = Watched(UpstreamRoutes(defaults: []))
    let listed = Watched([NodeProblem]())
    private let current = Mutex<(RunningNode, StandaloneContainers)?>(nil)

    init(_ environment: RouteEnvironment) { self.environment = environment }

    func networks(of node: RunningNode) -> any NodeNetworks {
        let path = environment.stateDirectory
        let standalone = StandaloneContainers(
            node.orders,
            SwarmFolder(stateDirectory: path),
            TaskFolders(of: node.id, in: path),
            Gates(stateDirectory: path),
            environment.logger
        ) { node.post(.work(.standalone($0))) }
        current.withLock { $0 = (node, standalone) }
        return self
    }

    var hooks: AgentHooks {
        var hooks = AgentHooks(
            wire: { _, _ in [] },
            serve: { _, _ in },
            announce: { _ in },
            drain: { _ in },
            unwire: { [connected] task in connected.change { $0[task] = nil } }
        )
        guard let (node, standalone) = current.withLock({ $0 }) else { return hooks }
        hooks.wire = { [connected] task, pid in
            _ = try await standalone.prepare(task.id, pid, [:], DataPlane())
            guard let record = standalone[task.id] else { return [] }
            let plan = TaskPlan(record, in: node.orders.value.assignment ?? Assignment())
            connected.change { $0[task.id] = plan.attachments.map(\.network.name) }
            return []
        }
        hooks.connected = { try await standalone.find(in: $0) }
        hooks.settled = { standalone.note($1, of: $0) }
        return hooks
    }

    var networkParts: RunningParts {
        var parts = RunningParts()
        parts.standalone = current.withLock { $0?.1 }
        return parts
    }

    func check() {}
    func chooseSubnets(bits: Int) -> (pools: [CIDR], gateway: CIDR?) {
        (NewCluster.defaultPools, nil)
    }
    func clear(_ node: NodeID?) {}
    func run() {}
    func perform(_ job: NetworkUpkeep.Job) -> [OverlayProblem]? { nil }
    func release() {}
    func nameProblems() -> [NodeProblem] { listed.value }
    func networkProblems(isThorough: Bool) -> [NodeProblem] { [] }
    func gossipMembers() -> [IPAddress: GossipNote]? { [:] }

    func readMachine(directories: [String], address: IPAddress?) -> MachineState {
        var machine = MachineState()
        machine.nftables = "1.0.6"
        return machine
    }

    var gatewaySubnet: CIDR? { nil }
    func upstreams() -> UpstreamRoutes { routes.value }
}
