package import Base
package import Transfers
package import Agent
import DockerWire
import LinuxSystem
import Tasks
import Node
import NodeStore
package import SwarmCore
import Waiting

/// The agent and the networks of a running node, and the tasks in which they work.
package final class NodeParts: Sendable {
    package let node: RunningNode
    /// Nil without a container engine.
    package let agent: Agent?
    package var images: ImageStore { node.containers.images }
    package var volumes: NodeVolumes { node.containers.volumes }
    private let machine: any Machine
    private let own: DockerNode.Machine
    private let jobs: AsyncStream<NetworkUpkeep.Job>.Continuation
    private let work: Task<Void, Never>
    private let stateDirectory: String

    init(
        _ node: RunningNode,
        _ settings: NodeSettings,
        _ machine: any Machine
    ) {
        let networks = machine.networks(of: node)
        let (containers, images) = (node.containers, node.containers.images)
        let agent = settings.engineSocket.map { socket in
            Agent(
                socketPath: socket,
                node: containers.node,
                host: containers.host(with: networks)
            ) { node.post(.work($0)) }
        }
        let (waiting, jobs) = AsyncStream.makeStream(of: NetworkUpkeep.Job.self)
        self.node = node
        self.agent = agent
        own = settings.facts
        self.machine = machine
        self.jobs = jobs
        stateDirectory = settings.folder.stateDirectory
        work = Task {
            await withDiscardingTaskGroup { group in
                if let agent {
                    group.addTask { await agent.run() }
                    group.addTask { await images.watch { agent.engine } }
                    group.addTask { await machine.watchNetworks() }
                }
                for await job in waiting {
                    group.addTask {
                        do {
                            node.post(
                                .network(.ended(job, .success(try await machine.perform(job))))
                            )
                        } catch {
                            node.post(.network(.ended(job, .failure(NodeFault(error)))))
                        }
                    }
                }
            }
        }
    }

    func begin(_ job: NetworkUpkeep.Job) { jobs.yield(job) }

    /// Ends all tasks; containers keep running.
    func stop() async {
        work.cancel()
        await work.value
        node.orders.close()
    }

    /// Why this node cannot run tasks; nil if it can, or if it is meant to run none.
    package var obstacle: (kind: Problem.Kind, cause: Complaint)? {
        guard let agent else { return nil }
        if let cause = agent.status.problem { return (.noEngine, cause) }
        if let cause = machine.networkFailure { return (.noNetworking, cause) }
        // A task that is not stored would be stopped at the next start of the daemon.
        return DiskSpace.problem(of: stateDirectory).map { (.noDisk, $0) }
    }

    var problems: [Problem] {
        let stop = obstacle.map { Problem($0.kind, "this node cannot run tasks: \($0.cause)") }
        return [stop, node.orders.value.assignment?.gateProblem].compactMap(\.self)
    }

    var facts: NodeFacts {
        var known = NodeDescription()
        known.hostname = own.name
        known.platform = own.platform
        // Otherwise a new node counts as an old Waggle until its engine answers.
        known.engine = EngineClient.baseDescription
        known.level = .current
        var facts = NodeFacts(machine: known)
        facts.whole = agent == nil ? own.description : agent?.status.description
        if var whole = facts.whole {
            whole.level = .current
            images.describe(&whole)
            machine.describe(&whole)
            facts.whole = whole
        }
        facts.addresses = node.member.flatMap { try? MachineAddresses(of: $0) }
        facts.problem = agent == nil ? EngineLink.absent : obstacle?.cause.description
        return facts
    }
}

extension DiskSpace {
    /// The free space that a node needs: enough to replace the file of some hundred tasks.
    private static let freeBytesMin: UInt64 = 1 << 20

    /// Why a node cannot store what it is given; nil if it can.
    static func problem(of stateDirectory: String) -> Complaint? {
        guard let space = try? DiskSpace(of: stateDirectory), space.usable < freeBytesMin else {
            return nil
        }
        return Complaint("the disk of \(stateDirectory) is full", fix: "free space there")
    }
}
