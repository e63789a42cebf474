import Waiting
import NodeStore
import Agent
package import DockerWire
import Manager
package import Node
import SwarmCore

/// The node's one list of problems.
extension NodeRuntime {
    /// Everything that is wrong on this node, each once.
    ///
    /// `isThorough`: whether to read the machine's routes now; otherwise they may be ten seconds old.
    package func problems(isThorough: Bool = false) async -> [NodeProblem] {
        await problems(of: node(), isThorough: isThorough)
    }

    /// The same, for a caller that has the result of `node()`.
    package func problems(of node: DockerNode, isThorough: Bool = false) async -> [NodeProblem] {
        var all = await ownProblems(of: node, isThorough: isThorough)
        if let state = manager?.state {
            all += state.unmovedNodes.prefix(20).map { NodeProblem(.swarm, $0) }
            all += state.buildProblems.prefix(100).map { NodeProblem(.images, $0) }
            all += state.volumeProblems.prefix(100).map { NodeProblem(.volumes, $0.text) }
            all += NetworkRoom.all(in: state).compactMap(\.warning).prefix(20).map {
                NodeProblem(fullNetwork: $0)
            }
        }
        return all
    }

    /// Passes the node's list to its managers, until the task is cancelled.
    ///
    /// The node's thread ends a turn at least once a second. The pause also limits the writes to the log.
    func reportProblems() async {
        var next = ContinuousClock.now
        for await status in driver.published.values() {
            guard let parts = status.parts, next <= .now || parts.problems.value == nil else {
                continue
            }
            let all = await ownProblems(of: membership(), isThorough: false)
            // It arrives only once there is a leader again.
            parts.problems.publish(ProblemList(all.filter { $0 != .noQuorum }.map(\.entry)))
            next = .now + .seconds(3)
        }
    }

    /// Without those that follow from the swarm's state.
    private func ownProblems(of node: DockerNode, isThorough: Bool) async -> [NodeProblem] {
        let status = driver.status
        var all = await status.lostAddresses + machine.nameProblems() + zone.problems
        // Gossip goes on looking for a node that was removed from the swarm.
        if status.manager?.state.allNodes.count == 1 {
            all.removeAll { $0.text.hasPrefix("gossip: no other member answers") }
        }
        if node.taskProblem != "" {
            all.append(NodeProblem(taskCheck(status), node.taskProblemText))
        }
        if node.diskProblem != "" { all.append(NodeProblem(.disk, node.diskProblem)) }
        if status.parts != nil { all += await machine.networkProblems(isThorough: isThorough) }
        all += membershipProblems(node, status) + status.lasting
        if settings.folder.isHeld { all.append(NodeProblem(.swarm, SwarmFolder.holdReason)) }
        all += settings.folder.lockProblems.map { NodeProblem(.swarm, $0) }
        if let text = node.containers.assignment.gateProblem {
            all.append(NodeProblem(.node, text))
        }
        var seen: Set<String> = []
        return all.filter { seen.insert($0.text).inserted }
    }

    private func taskCheck(_ status: NodeDriver.Status) -> Finding.Check {
        if status.parts?.agent?.status.problem != nil { return .engine }
        return machine.networkFailure == nil ? .disk : .firewall
    }

    private func membershipProblems(
        _ node: DockerNode,
        _ status: NodeDriver.Status
    ) -> [NodeProblem] {
        var texts: [String] = []
        switch node.membership {
        case .inactive: break
        case .locked: texts = ["it is locked; enter its key with 'docker swarm unlock'"]
        case .pending(let why): texts = [why]
        case .worker: texts = [status.problem ?? ""]
        case .manager: texts = [node.problem, status.problem ?? ""]
        }
        var all = texts.filter { $0 != "" }.map { NodeProblem(.swarm, "swarm: \($0)") }
        if node.membership == .worker, node.problem != "" {
            all.append(NodeProblem(.managerPort, "swarm: \(node.problem)"))
        }
        if status.phase.activeMember?.identity.isOverdue == true {
            let text = "the node's certificate was not renewed in time, and expires soon"
            all.append(NodeProblem(.certificate, "\(text); docker swarm ca --rotate"))
        }
        return all
    }
}
