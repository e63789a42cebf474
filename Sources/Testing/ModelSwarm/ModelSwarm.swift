import Base
package import DockerWire
import JSONWire
package import SwarmCore

/// A swarm for tests of the Docker API: the real state and leader, and nodes that only say that
/// they run their tasks.
///
/// Proposals are applied at once. Time passes only when the test says so.
package struct ModelSwarm: ~Copyable {
    /// The nanoseconds in which each node moves each of its tasks by one state.
    private static let step: UInt64 = 100_000_000
    private static let beat: UInt64 = 5_000_000_000

    private var store: ClusterStore
    /// What the API's node knows; tests may change it.
    package var node = DockerNode()
    /// The container engine; nil if it does not answer.
    package var engine: @Sendable (DockerRequest) -> DockerReply? = {
        ModelSwarm.emptyEngine($0)
    }
    private var leader: Leader
    private var generator: IDGenerator
    private var now: Moment
    /// The calendar time at moment 0, in nanoseconds.
    private let start: Int64
    private var seen = Version.zero
    private var nextBeat = Moment.zero

    package var state: ClusterState { store.state }
    /// The calendar time.
    package var time: Timestamp { Timestamp(nanoseconds: start + Int64(now.nanoseconds)) }

    /// The first node is the manager that answers; all are ready.
    package init(nodes names: [String] = ["node-a"], start: Timestamp) throws {
        var generator = IDGenerator(seed: 7)
        var store = ClusterStore(.new)
        var new = NewCluster(id: generator.next())
        new.rootCA.workerToken = "SWMTKN-1-worker"
        new.rootCA.managerToken = "SWMTKN-1-manager"
        var ingress = NetworkSpec(name: "ingress")
        ingress.isIngress = true
        new.predefined.host = generator.next()
        var commands: [Command] = [.createCluster(new), .createNetwork(generator.next(), ingress)]
        var ids: [NodeID] = []
        for (place, name) in names.enumerated() {
            let id: NodeID = generator.next()
            ids.append(id)
            commands += Self.adding(id, name, place)
        }
        let stamp = Stamp(version: Version(1), time: start)
        for outcome in try store.apply(commands, at: stamp) {
            if let rejection = outcome.rejection { throw rejection }
        }
        let now = Moment(nanoseconds: 1_000_000_000)
        leader = Leader(store.state, time: start, at: now, seed: 1)
        self.store = store
        self.generator = generator
        self.now = now
        self.start = start.nanoseconds - Int64(now.nanoseconds)
        node.membership = .manager
        node.id = ids.first
        node.address = "10.77.0.1"
        node.machine.name = names.first ?? ""
        node.machine.version = "0.1"
        if let id = ids.first {
            node.managers = [
                DockerNode.Manager(
                    id: id,
                    address: "10.77.0.1:2377",
                    isLeader: true,
                    isReachable: true
                )
            ]
        }
    }

    /// An engine without containers, images and networks.
    package static func emptyEngine(_ request: DockerRequest) -> DockerReply {
        switch (request.path.first, request.path.count) {
        case ("networks", 1): .json([])
        case ("networks", _) where request.method == "POST": .json(["NetworksDeleted": .null])
        case ("networks", 2): .failure(DockerFault(404, "network \(request.path[1]) not found"))
        default: .failure(DockerFault(404, "page not found"))
        }
    }

    private static func adding(_ id: NodeID, _ name: String, _ place: Int) -> [Command] {
        var spec = NodeSpec()
        spec.membership = .accepted
        spec.desiredRole = place == 0 ? .manager : .worker
        var description = NodeDescription()
        description.hostname = name
        description.engine = .init()
        description.engine?.plugins = ["bridge", "host", "overlay"].map { name in
            var plugin = NodeDescription.Plugin()
            (plugin.kind, plugin.name) = ("Network", name)
            return plugin
        }
        description.level = .current
        var platform = Platform()
        platform.architecture = "x86_64"
        platform.os = "linux"
        description.platform = platform
        var resources = Resources()
        resources.nanoCPUs = 8_000_000_000
        resources.memoryBytes = 16 << 30
        description.resources = resources
        var status = Node.Status()
        status.state = .ready
        status.address = "10.77.0.\(place + 1)"
        return [
            .createNode(id, spec, Certificate(), spec.desiredRole),
            .describeNode(id, description), .setNodeStatus(id, status),
        ]
    }

    /// The changes after a version that is not older than the store's history.
    package func changes(after version: Version) -> [Change] {
        guard case .changes(let changes, _) = store.changes(after: version) else { return [] }
        return changes
    }

    /// Answers a request as the daemon does, except for orders and streams, which it returns as 501.
    package mutating func reply(to request: DockerRequest) throws -> DockerReply {
        let id: TaskID = generator.next()
        let seed = DockerSeed(id: "\(id)", time: time)
        switch DockerAPI.answer(request, state: state, node: node, seed: seed) {
        case .reply(let reply): return reply
        case .propose(let commands, let reply): return reply(try propose(commands))
        case .merge(let merge):
            let outcomes = merge.commands.isEmpty ? [] : try propose(merge.commands)
            return merge.reply(engine(request), outcomes)
        case .engine: return engine(request) ?? .failure(DockerFault(502, "no engine"))
        case .order, .logs, .events: return .failure(DockerFault(501, "this swarm has no daemon"))
        }
    }

    /// Applies the commands as one entry, and lets the leader finish its work.
    package mutating func propose(_ commands: [Command]) throws -> [Outcome] {
        let outcomes = try apply(commands, at: time)
        try settle()
        return outcomes
    }

    /// Lets time pass up to a calendar time.
    package mutating func run(until end: Timestamp) throws {
        while time < end {
            now = Moment(nanoseconds: now.nanoseconds + Self.step)
            let reports = self.reports
            if !reports.isEmpty { _ = try apply(reports, at: time) }
            // No node has a volume.
            if let survey = state.awaitedSurvey {
                _ = try apply([.changeVolumes(survey)], at: time)
            }
            if nextBeat <= now {
                nextBeat = Moment(nanoseconds: now.nanoseconds + Self.beat)
                for node in state.allNodes { leader.handle(.received(node.id), at: now) }
            }
            try settle()
        }
    }

    /// Lets seconds pass.
    package mutating func run(seconds: Int64) throws { try run(until: time.advanced(by: seconds)) }

    private mutating func apply(_ commands: [Command], at time: Timestamp) throws -> [Outcome] {
        let version = Version(state.applied.raw + 1)
        return try store.apply(commands, at: Stamp(version: version, time: time))
    }

    private mutating func settle() throws {
        leader.handle(.applied(state, news()), at: now)
        for _ in 0..<1000 {
            if let wake = leader.nextWake, wake.moment <= now { leader.wake(at: now) }
            guard case .propose(let commands, let time)? = leader.next() else { return }
            _ = try apply(commands, at: time)
            leader.handle(.applied(state, news()), at: now)
            leader.handle(.settled, at: now)
        }
        preconditionFailure("the leader finds no end")
    }

    private mutating func news() -> [Change]? {
        guard case .changes(let changes, let through) = store.changes(after: seen) else {
            seen = state.applied
            return nil
        }
        seen = through
        return changes
    }

    /// The next state of each task.
    ///
    /// An image with the tag `missing` cannot be pulled, and one with `job` completes.
    private var reports: [Command] {
        state.allTasks.compactMap { task in
            guard let node = task.node, task.isLive, task.observed >= .assigned,
                var status = Self.next(task)
            else { return nil }
            status.time = time
            if status.state >= .starting, status.state != .rejected {
                var container = ContainerStatus()
                container.id = "\(task.id)"
                container.pid = status.state == .running ? 4711 : 0
                status.container = container
            }
            return .report(task.id, node, status)
        }
    }

    private static func next(_ task: SwarmTask) -> TaskStatus? {
        if task.desired >= .shutdown { return TaskStatus(state: .shutdown, message: "shutdown") }
        let image = task.template.value.spec.container?.image ?? ""
        switch task.observed {
        case .assigned: return TaskStatus(state: .preparing, message: "preparing")
        case .preparing where image.hasSuffix(":missing"):
            return TaskStatus(
                state: .rejected,
                message: "preparing",
                error: "No such image: \(image)"
            )
        case .preparing: return TaskStatus(state: .ready, message: "prepared")
        case .ready where task.desired > .ready:
            return TaskStatus(state: .starting, message: "starting")
        case .starting: return TaskStatus(state: .running, message: "started")
        case .running where image.hasSuffix(":job"):
            return TaskStatus(state: .complete, message: "finished")
        default: return nil
        }
    }
}
