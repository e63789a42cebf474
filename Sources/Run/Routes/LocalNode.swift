package import Base
package import Tasks
package import Transfers
package import Agent
package import ClusterPort
package import DockerWire
package import Logging
package import Node
package import SwarmCore

/// All that the routes and the doctor see of the node that they run on.
package protocol LocalNode: AnyObject, Sendable {
    var environment: RouteEnvironment { get }
    var running: RunningParts { get }
    /// The manager now, and whenever it may have changed.
    func managerChanges() -> any AsyncSequence<ManagerParts, Never>
    var containers: LocalContainers { get }
    /// The node's membership and machine.
    func node() async -> DockerNode
    /// The node's list of problems; `isThorough`: whether to read the machine's routes now.
    func problems(of node: DockerNode, isThorough: Bool) async -> [NodeProblem]
    /// The destinations of the machine's routes now.
    func routes() async -> [CIDR]
    /// Creates, joins, changes or leaves a swarm.
    func execute(_ order: SwarmOrder) async -> DockerReply
}

/// The manager that runs on this node.
package protocol LocalManager: TransferManager {
    var node: NodeID { get }

    var events: EventHistory { get }

    /// What runs short of what was asked; nothing is known without a leader.
    var shortfalls: [Shortfall] { get }
    /// The error for a change that no leader takes.
    var faultWithoutLeader: DockerFault { get }
    /// Like `states`, also when a leader comes or goes; nil until the manager has replayed its log.
    func standings() -> any AsyncSequence<(state: ClusterState, hasLeader: Bool)?, Never>
    /// The state with everything that was committed before; nil without a leader.
    func current(isWriting: Bool) async -> ClusterState?
}

/// Only these of `RunningParts`, since a reader that keeps the others keeps their descriptors open.
package typealias ManagerParts = (manager: (any LocalManager)?, member: Member?)

/// The parts of a node that run at one moment; all are nil outside of a swarm.
package struct RunningParts: Sendable {
    package var member: Member?
    package var manager: (any LocalManager)?
    package var agent: Agent?
    package var images: ImageStore?
    package var volumes: NodeVolumes?
    /// What the leader has last said about the swarm.
    package var welcome: Welcome?
    package var standalone: StandaloneContainers?
    package var networkEvents: NetworkEvents?
    package var paths: PathMonitor?
    /// Whether the kernel has the node's networks.
    package var hasNetworks = false

    package init() {}
}

/// What stays the same while the daemon runs.
package struct RouteEnvironment: Sendable {
    package let engine: EngineLink
    package let logger: Logger
    package let zone: ZoneService
    let socket: MountedSocket
    let machine: DockerNode.Machine
    let stateDirectory: String

    package init(
        engine: EngineLink,
        socket: MountedSocket,
        machine: DockerNode.Machine,
        stateDirectory: String,
        logger: Logger,
        zone: ZoneService = ZoneService()
    ) {
        self.zone = zone
        self.engine = engine
        self.socket = socket
        self.machine = machine
        self.stateDirectory = stateDirectory
        self.logger = logger
    }
}

extension LocalNode {
    var manager: (any LocalManager)? { running.manager }
    var engine: EngineLink { environment.engine }

    /// Headers added to every response.
    var headers: [DockerReply.Header] {
        var node = DockerNode()
        node.machine = environment.machine
        node.machine.apiVersion = engine.versions.upperBound
        return DockerAPI.headers(node)
    }

    /// A manager knows all tasks, and a worker its own.
    package func task(named name: TaskName) -> SwarmTask? {
        if let state = manager?.state { return name.task(in: state) }
        return name.task(among: containers.assignment.allTasks) { _ in environment.machine.name }
    }

    /// Lets this node answer the calls of managers.
    package func register(with calls: CallHandlers, host: any ExaminedHost) {
        calls.register(.log) { [weak self] call, task, query in
            guard let self else { return }
            try await readLog(of: containers.assignment.tasks[task], query) {
                try await call.write(lines: $0)
            }
        }
        calls.register(.container) { [weak self] call, task, _ in
            guard let self else { return }
            try await TaskCall(environment: environment, task: containers.assignment.tasks[task])
                .serve(call)
        }
        calls.register(.volumes) { _, _, _ in
            throw CallFailure.refused("upgrade Waggle on all managers first")
        }
        for purpose in [LogQuery.Purpose.volumeSurvey, .move] {
            calls.register(purpose) { [weak self] call, _, _ in
                guard let parts = self?.running, let volumes = parts.volumes,
                    let engine = parts.agent?.engine
                else {
                    throw CallFailure.refused("its container engine does not answer")
                }
                try await (purpose == .move ? volumes.serveMove : volumes.serveSurvey)(call, engine)
            }
        }
        calls.register(.images) { [weak self] call, _, _ in
            guard let parts = self?.running, let store = parts.images,
                let engine = parts.agent?.engine
            else { throw CallFailure.refused("its container engine does not answer") }
            try await ImageCall.serve(call, store, engine)
        }
        calls.register(.examination) { [weak self] call, _, _ in
            guard let self else { return }
            try await NodeExaminer(swarm: self, host: host).serve(call)
        }
    }
}
