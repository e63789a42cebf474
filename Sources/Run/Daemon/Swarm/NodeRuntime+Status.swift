import NodeRuntime
import Agent
import ClusterPort
import DataPlane
import DockerWire
import HTTPAPI
import Manager
import Node
import Overlay
import RaftNode
import SwarmCore

extension NodeRuntime {
    /// For `/metrics`; nil unless the node is in a swarm.
    func reading(_ networks: MemberNetworks?) -> SwarmReading? {
        let status = driver.status
        guard let member = status.phase.activeMember, let parts = status.parts else { return nil }
        var reading = SwarmReading()
        reading.certificateSeconds = member.identity.secondsLeft
        reading.isEngineUp = parts.agent.map { $0.engine != nil && !$0.status.isHung }
        reading.canRunTasks = parts.agent?.engine != nil && parts.obstacle == nil
        reading.firewallRestorations = networks?.plane.restorations ?? 0
        reading.brokenPaths = networks?.paths.broken.count ?? 0
        reading.relay = networks?.tasks.relay.flows ?? (0, 0)
        if let manager {
            let (members, state) = (manager.members, manager.state)
            let health = SwarmHealth(state, hasLeader: members.contains(where: \.isLeader))
            reading.manager = SwarmReading.Manager(
                port: manager.port.counters,
                status: manager.raft.status,
                isLeading: manager.isLeading,
                count: members.count,
                reachable: members.count(where: \.isReachable),
                tasks: state.allTasks.reduce(into: [:]) {
                    $0[$1.isLost(in: state) ? nil : $1.observed, default: 0] += 1
                },
                networks: NetworkRoom.all(in: state),
                volumeProblems: state.volumeProblems,
                nodeProblems: Dictionary(
                    state.allNodes.map { ($0.hostname, health.byNode[$0.id]?.count) }
                ) { $0 ?? $1 == nil ? nil : ($0 ?? 0) + ($1 ?? 0) },
                serviceProblems: health.byService.mapValues(\.count),
                shortfalls: manager.shortfalls,
                services: manager.isLeading ? state.serviceFigures : []
            )
        }
        return reading
    }

    /// Adds the node's problems, its part in a swarm and its engine to `waggle status`.
    func describe(in report: inout StatusReport) async {
        let node = await node()
        report.engine.socket = settings.engineSocket
        if node.machine.engineVersion != "" { report.engine.version = node.machine.engineVersion }
        if node.machine.engineProblem != "" { report.engine.problem = node.machine.engineProblem }
        report.problems = await problems(isThorough: true).map(\.text)
        switch node.membership {
        case .inactive: return
        case .pending:
            report.swarm.state = "pending"
            report.cluster = .failed
            return
        case .locked:
            report.swarm.state = "locked"
            report.swarm.role = "manager"
            report.cluster = .failed
            return
        case .worker, .manager: report.swarm.state = "active"
        }
        report.cluster = .serving
        report.swarm.role = node.membership == .worker ? "worker" : "manager"
        let tasks = node.containers.assignment.allTasks.filter { $0.isLive && !$0.isAttachment }
        report.swarm.runningTasks = tasks.count { $0.observed == .running }
        report.swarm.startingTasks = tasks.count - report.swarm.runningTasks
        report.swarmProblems = (manager?.shortfalls ?? []).prefix(100).map(\.text)
        let state = manager?.state ?? ClusterState()
        func name(_ id: NodeID) -> String { state.node(id)?.hostname ?? "\(id)" }
        report.swarm.leader = node.managers.first { $0.isLeader }.map { name($0.id) }
        report.swarm.managers = node.managers.map {
            .init(name: name($0.id), address: $0.address, isReachable: $0.isReachable)
        }
    }
}
