package import Agent
import Base
package import DataPlane
package import DockerWire
import JSONWire
package import Logging
package import Node
package import NodeStore
package import Overlay
package import SwarmCore
import Synchronization
package import Waiting

/// This node's containers outside of services that are on networks of the swarm.
///
/// It stores what users have asked for, and passes it to `Work`, which connects the containers.
package final class StandaloneContainers: Sendable {
    package struct Entry {
        package var record: StandaloneContainer
        /// The number of starts that are under way.
        var holds = 0
        /// The number of networks of the engine that it is about to join.
        package var joins = 0
        /// Whether it has left the swarm's last network, or the node leaves the swarm.
        package var isLeaving = false
        fileprivate var revision: UInt64 = 0
        fileprivate var generation: UInt64 = 0
        fileprivate var report: StandaloneReport?

        init(_ record: StandaloneContainer) { self.record = record }
    }

    private struct Content {
        var entries: [TaskID: Entry] = [:]
        /// Why starts have failed whose users still wait; such a container may be gone by then.
        var failures: [TaskID: StandaloneProblem] = [:]
        /// Nil until the engine's containers are known.
        var engine: EngineClient?
    }

    /// How long a user waits for the managers and the node's networks; Docker waits as long.
    private static let timeout = Duration.seconds(20)

    package let folders: TaskFolders
    package let gates: Gates
    private let orders: Watched<NodeOrders>
    private let tellWork: @Sendable ([StandaloneTask]) -> Void
    private let folder: SwarmFolder
    private let logger: Logger
    private let content: Watched<Content>
    /// The records last written to disk.
    private let stored: Mutex<[StandaloneContainer]>

    package init(
        _ orders: Watched<NodeOrders>,
        _ folder: SwarmFolder,
        _ folders: TaskFolders,
        _ gates: Gates,
        _ logger: Logger,
        tellWork: @escaping @Sendable ([StandaloneTask]) -> Void
    ) {
        var records: [StandaloneContainer] = []
        do {
            records = try folder.standaloneContainers()
        } catch {
            logger.error(
                "containers outside of services lose the swarm's networks; create them again",
                metadata: ["why": "\(error)"]
            )
        }
        self.orders = orders
        self.tellWork = tellWork
        self.folder = folder
        self.folders = folders
        self.gates = gates
        self.logger = logger
        stored = Mutex(records)
        let entries = Dictionary(records.map { ($0.id, Entry($0)) }) { first, _ in first }
        content = Watched(Content(entries: entries))
    }

    package subscript(id: TaskID) -> StandaloneContainer? { content.value.entries[id]?.record }

    /// By the ids of the users' containers.
    package var byContainer: [String: StandaloneContainer] {
        Dictionary(content.value.entries.values.map { ($0.record.container, $0.record) }) { $1 }
    }

    // MARK: For users' requests

    /// The engine once its containers are known, which takes a moment after a start of the node.
    package func engine() async throws(DockerFault) -> EngineClient {
        guard let engine = await wait(for: { $0.engine }) else {
            throw DockerFault(503, "the node is not connected to its container engine yet")
        }
        return engine
    }

    /// Lets `start` start a container that has its addresses, and returns once its program runs.
    ///
    /// `start` returns whether the engine has started it.
    package func starting(_ id: TaskID, _ start: () async -> Bool) async throws {
        defer {
            post(id) { $0.holds = max(0, $0.holds - 1) }
            content.change { $0.failures[id] = nil }
        }
        try await change(id) { $0.holds += 1 }
        content.change { $0.failures[id] = nil }
        guard await start() else { return }
        // Its namespace exists only now.
        try await change(id)
        if let failure = content.value.failures[id] {
            throw DockerFault(attaching: networks(of: id), failure)
        }
    }

    /// Reads the names of the projects again that have got or lost a container.
    func followProjects(in list: [JSONValue]) {
        for (id, entry) in content.value.entries {
            guard let project = entry.record.setup.project,
                case let members = Self.members(of: project.name, in: list),
                members != project.containers
            else { continue }
            post(id, rewires: true) { $0.record.setup.project?.containers = members }
        }
    }

    private func networks(of id: TaskID) -> String {
        self[id]?.connections.map(\.network).joined(separator: ", ") ?? ""
    }

    /// Stores a new container; returns the record of another request that has just added it.
    package func add(_ record: StandaloneContainer) async throws -> TaskID {
        var id = record.id
        tell { content in
            if let known = content.entries.values.first(where: {
                $0.record.container == record.container
            }) {
                id = known.record.id
            } else {
                content.entries[id] = Entry(record)
            }
        }
        try await save()
        return id
    }

    /// Changes a container, stores that, and waits until its networks have followed.
    ///
    /// `rewires`: whether its interfaces or names depend on the change.
    package func change(
        _ id: TaskID,
        rewires: Bool = false,
        _ edit: (inout Entry) -> Void = { _ in }
    ) async throws {
        let revision = post(id, rewires: rewires, edit)
        try await save()
        let outcome = await wait { content -> StandaloneProblem?? in
            guard let entry = content.entries[id] else { return .some(nil) }
            guard case .settled(let settled, let problem)? = entry.report, settled >= revision
            else { return .none }
            return .some(problem)
        }
        let networks = networks(of: id)
        guard let problem = outcome else {
            let why = orders.value.trouble ?? "they do not answer"
            throw DockerFault(
                500,
                "the swarm's managers gave no address on network \(networks): \(why)"
            )
        }
        if let problem { throw DockerFault(attaching: networks, problem) }
    }

    /// Like `change`, without waiting; returns the new revision.
    @discardableResult
    func post(_ id: TaskID, rewires: Bool = false, _ edit: (inout Entry) -> Void) -> UInt64 {
        var revision: UInt64 = 0
        tell { content in
            guard var entry = content.entries[id] else { return }
            edit(&entry)
            entry.revision += 1
            if rewires { entry.generation += 1 }
            (content.entries[id], revision) = (entry, entry.revision)
        }
        return revision
    }

    /// Takes all containers off the swarm's networks, for a node that leaves; they run on.
    package func leaveSwarm() async {
        tell { content in
            for id in content.entries.keys { content.entries[id]?.isLeaving = true }
        }
        guard let engine = content.value.engine else { return }
        _ = await wait { $0.entries.isEmpty ? true : nil }
        // If the engine does not answer, a container may still need the file.
        try? await gates.removePresence(in: engine)
    }

    // MARK: For `Work`

    /// Takes up an engine that has just answered.
    package func find(in engine: EngineClient) async {
        if byContainer.values.contains(where: \.hasGate) {
            do {
                try await gates.renew(for: engine)
            } catch {
                logger.warning("cannot write the gate", metadata: ["why": "\(error)"])
            }
        }
        await saveOrWarn()
        tell { $0.engine = engine }
    }

    /// Asks the engine what a container needs, and chooses its ports.
    ///
    /// `published`: the ports that it has, which stay. Returns the files that need its names.
    package func prepare(
        _ id: TaskID,
        _ pid: Int32,
        _ published: [NodePort: UInt16],
        _ plane: DataPlane
    ) async throws -> NameFiles.Paths? {
        guard let entry = content.value.entries[id], let engine = content.value.engine else {
            return nil
        }
        let container = try await engine.get("/containers/\(entry.record.container)/json")
        let namespace = ContainerNamespace(container)
        let isNew = !plane.tables.containers.contains { $0.id == OverlayID(id) && !$0.hasEnded }
        var setup = namespace.setup(isJoining: entry.joins > 0)
        setup.project = try await project(of: container, entry.record, engine)
        // The container may have its own resolver by now, as VPN clients do.
        let isStarting = gates.isWaiting(pid)
        let isEdited = !isStarting && EngineResolvConf(of: container, by: engine)?.isChanged == true
        if isEdited, isNew || entry.record.setup.resolvConf == nil { setup.resolvConf = nil }
        // Without any network it has no way out either.
        if entry.record.connections.isEmpty { setup.engineNetworks = .routed }
        if setup.engineNetworks != .routed {
            for binding in try PortBinding.all(in: namespace.settings, exposed: setup.exposed) {
                let port = try await Self.port(for: binding, published, setup.published, plane)
                setup.published[port] = binding.target
            }
        }
        let assignment = orders.value.assignment ?? Assignment()
        content.change { content in
            guard var entry = content.entries[id] else { return }
            entry.record.setup = setup
            entry.record.nameNetworks(by: assignment)
            content.entries[id] = entry
        }
        try await save()
        var paths = NameFiles.Paths(in: pid)
        if engine.isPodman, entry.record.hasGate {
            // Its files may have the addresses of an earlier run.
            if isNew || isStarting {
                try await gates.names.write(for: id, like: namespace.settings, engine)
            }
            guard let own = gates.names.paths(of: id) else { return nil }
            paths = own
        } else if entry.record.hasGate {
            paths = NameFiles.Paths(of: container, by: engine)
        }
        if isEdited || engine.isPodman && !isNew && !isStarting { paths.resolvConf = nil }
        return paths
    }

    private static func port(
        for binding: PortBinding,
        _ published: [NodePort: UInt16],
        _ chosen: [NodePort: UInt16],
        _ plane: DataPlane
    ) async throws -> NodePort {
        let (first, last) = (binding.choices.lowerBound, binding.choices.upperBound)
        if first == last, first > 0 {
            return NodePort(binding.transport, first, at: binding.address)
        }
        let kept = published.first {
            binding.isMet(by: $0.key, to: $0.value) && chosen[$0.key] == nil
        }
        if let kept { return kept.key }
        return try await plane.freePort(
            binding.transport,
            at: binding.address,
            among: binding.choices,
            besides: Set(chosen.keys)
        )
    }

    package func note(_ report: StandaloneReport, of id: TaskID) {
        if case .settled(_, let problem?) = report, let record = self[id] {
            logger.warning(
                "cannot connect a container to the swarm's networks",
                metadata: [
                    "container": "\(record.container.prefix(12))", "why": "\(problem.message)",
                ]
            )
            content.change { if $0.entries[id]?.holds ?? 0 > 0 { $0.failures[id] = problem } }
        }
        guard report == .removed else { return content.change { $0.entries[id]?.report = report } }
        content.change { $0.entries[id] = nil }
        // A later start of the daemon removes what is left.
        try? folders.remove(id)
        try? gates.names.remove(id)
        Task { await saveOrWarn() }
    }

    // MARK: Telling and storing

    /// Makes a change and passes all containers to `Work`, in the order of the changes.
    private func tell(_ edit: (inout Content) -> Void) {
        content.change { content in
            edit(&content)
            if content.engine == nil { return }
            let tasks = content.entries.values.filter { !$0.isLeaving }.map { entry in
                var task = entry.record.task
                (task.revision, task.generation) = (entry.revision, entry.generation)
                task.isHeld = entry.holds > 0
                return task
            }
            tellWork(tasks)
        }
    }

    private func save() async throws {
        try await onThread { [self] () throws in
            try stored.withLock { stored in
                let records = content.value.entries.values.filter { !$0.isLeaving }.map(\.record)
                    .sorted { $0.id < $1.id }
                if records == stored { return }
                try folder.write(records)
                stored = records
            }
        }
    }

    private func saveOrWarn() async {
        do {
            try await save()
        } catch {
            logger.warning(
                "cannot store the node's standalone containers",
                metadata: ["why": "\(error)"]
            )
        }
    }

    /// Returns the first value that `find` returns; nil after the timeout.
    private func wait<Value: Sendable>(
        for find: @escaping @Sendable (Content) -> Value?
    ) async -> Value? {
        await content.first(within: Self.timeout, find)
    }
}

extension DockerFault {
    /// Why a container has no place on networks, in Docker's words.
    fileprivate init(attaching networks: String, _ problem: StandaloneProblem) {
        let why = problem.message
        switch problem.cause {
        case .program:
            self.init(400, why)
        case .network(.missing):
            self.init(404, why)
        case .network(.notAttachable):
            let code = "rpc error: code = PermissionDenied desc = "
            self.init(403, "Could not attach to network \(networks): \(code)\(why)")
        case .other:
            self.init(500, "Could not attach to network \(networks): \(why)")
        }
    }
}
