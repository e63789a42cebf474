import Agent
import Base
import DataPlane
import DockerWire
import JSONWire
import Logging
import Node
import NodeStore
import Overlay
import SwarmCore
import Synchronization

/// This node's containers outside of services that are on networks of the swarm.
///
/// It stores what users have asked for, and passes it to `Work`, which connects the containers.
final class StandaloneContainers: Sendable {
    struct Entry {
        var record: StandaloneContainer
        /// The number of starts that are under way.
        var holds = 0
        /// The number of networks of the engine that it is about to join.
        var joins = 0
        /// Whether it has left the swarm's last network, or the node leaves the swarm.
        var isLeaving = false
        fileprivate var revision: UInt64 = 0
        fileprivate var generation: UInt64 = 0
        fileprivate var report: StandaloneReport?
        /// The files that it needs if the engine is podman.
        fileprivate var files: [ContainerFile] = []

        init(_ record: StandaloneContainer) { self.record = record }
    }

    private struct Content {
        var entries: [TaskID: Entry] = [:]
        /// Containers that are being created, whose pause containers have no user yet.
        var reserved: Set<TaskID> = []
        /// Nil until the engine's containers are known.
        var engine: EngineClient?
    }

    /// How long a user waits for the managers and the node's networks; Docker waits as long.
    private static let timeout = Duration.seconds(20)

    let folders: TaskFolders
    private let node: RunningNode
    private let folder: SwarmFolder
    private let logger: Logger
    private let content: Watched<Content>
    /// What the file has.
    private let stored: Mutex<[StandaloneContainer]>

    init(_ node: RunningNode, _ folder: SwarmFolder, _ folders: TaskFolders, _ logger: Logger) {
        var records: [StandaloneContainer] = []
        do {
            records = try folder.standaloneContainers()
        } catch {
            logger.error(
                "containers outside of services lose the swarm's networks; create them again",
                metadata: ["why": "\(error)"]
            )
        }
        self.node = node
        self.folder = folder
        self.folders = folders
        self.logger = logger
        stored = Mutex(records)
        let entries = Dictionary(records.map { ($0.id, Entry($0)) }) { first, _ in first }
        content = Watched(Content(entries: entries))
    }

    subscript(id: TaskID) -> StandaloneContainer? { content.value.entries[id]?.record }

    /// By the ids of the users' containers.
    var byContainer: [String: StandaloneContainer] {
        Dictionary(content.value.entries.values.map { ($0.record.container, $0.record) }) { $1 }
    }

    // MARK: For users' requests

    /// The engine once its containers are known, which takes a moment after a start of the node.
    func engine() async throws(DockerFault) -> EngineClient {
        guard let engine = await wait(for: { $0.engine }) else {
            throw DockerFault(503, "the node is not connected to its container engine yet")
        }
        return engine
    }

    /// Keeps the pause container with this id from being removed while `body` creates its user.
    func reserving<Value>(_ id: TaskID, _ body: () async throws -> Value) async rethrows -> Value {
        content.change { $0.reserved.insert(id) }
        defer { content.change { $0.reserved.remove(id) } }
        return try await body()
    }

    /// Stores a new container; returns the record of another request that has just added it.
    func add(_ record: StandaloneContainer) async throws -> TaskID {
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
    func change(
        _ id: TaskID,
        rewires: Bool = false,
        _ edit: (inout Entry) -> Void = { _ in }
    ) async throws {
        let revision = post(id, rewires: rewires, edit)
        try await save()
        let outcome = await wait { content -> String?? in
            guard let entry = content.entries[id] else { return .some(nil) }
            guard case .settled(let settled, let problem)? = entry.report, settled >= revision
            else { return .none }
            return .some(problem)
        }
        let networks = self[id]?.connections.map(\.network).joined(separator: ", ") ?? ""
        guard let problem = outcome else {
            let why = node.orders.value.trouble ?? "they do not answer"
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
    func leaveSwarm() async {
        tell { content in
            for id in content.entries.keys { content.entries[id]?.isLeaving = true }
        }
        if content.value.engine == nil { return }
        _ = await wait { $0.entries.isEmpty ? true : nil }
    }

    // MARK: For `Work`

    /// Removes pause containers without a user, and takes over those of an earlier version.
    func find(in engine: EngineClient) async throws {
        let filters: JSONValue = ["label": [.string(ContainerLabel.standalone)]]
        let query = "?all=1&filters=" + EngineClient.escape("\(filters)")
        let pauses = try await engine.get("/containers/json" + query).arrayValue ?? []
        var all: [JSONValue]?
        for pause in pauses {
            guard
                let id = pause["Names"].texts.lazy.compactMap(Work.task(ofNetworkContainer:)).first,
                let container = pause["Id"]?.stringValue, self[id] == nil,
                !content.value.reserved.contains(id)
            else { continue }
            if all == nil { all = try await engine.get("/containers/json?all=1").arrayValue }
            let user = all?.first {
                $0["HostConfig"]?["NetworkMode"] == .string("container:\(container)")
            }
            if let user = user?["Id"]?.stringValue {
                let record = ContainerNamespace(pause).migrated(user, id: id)
                content.change { $0.entries[id] = record.map(Entry.init) }
            } else {
                // The next connection to the engine tries again.
                try? await engine.delete("/containers/\(container)?force=1")
            }
        }
        await saveOrWarn()
        tell { $0.engine = engine }
    }

    /// Asks the engine what a container needs, and chooses its ports.
    ///
    /// `published`: the ports that it has, which stay.
    func prepare(_ id: TaskID, _ published: [NodePort: UInt16], _ plane: DataPlane) async throws {
        guard let entry = content.value.entries[id], let engine = content.value.engine else {
            return
        }
        let container = try await engine.get("/containers/\(entry.record.container)/json")
        var owner = container
        if let pause = entry.record.pause {
            owner = try await engine.get("/containers/\(pause)/json")
        }
        let namespace = ContainerNamespace(owner)
        var setup = namespace.setup(of: container, isJoining: entry.joins > 0)
        // Without any network it has no way out either.
        if entry.record.connections.isEmpty { setup.engineNetworks = .routed }
        if setup.engineNetworks != .routed {
            for binding in try PortBinding.all(in: namespace.settings, exposed: setup.exposed) {
                let port = try await Self.port(for: binding, published, setup.published, plane)
                setup.published[port] = binding.target
            }
        }
        let assignment = node.orders.value.assignment ?? Assignment()
        content.change { content in
            guard var entry = content.entries[id] else { return }
            entry.record.setup = setup
            entry.record.nameNetworks(by: assignment)
            let needsFiles = engine.isPodman && entry.record.pause != nil
            entry.files = needsFiles ? Podman.files(like: namespace.settings) : []
            content.entries[id] = entry
        }
        try await save()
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

    func podmanFiles(of id: TaskID) -> [ContainerFile] { content.value.entries[id]?.files ?? [] }

    func note(_ report: StandaloneReport, of id: TaskID) {
        if case .settled(_, let problem?) = report, let record = self[id] {
            logger.warning(
                "cannot connect a container to the swarm's networks",
                metadata: ["container": "\(record.container.prefix(12))", "why": "\(problem)"]
            )
        }
        guard report == .removed else { return content.change { $0.entries[id]?.report = report } }
        content.change { $0.entries[id] = nil }
        // A later start of the daemon removes what is left.
        try? folders.remove(id)
        Task { await saveOrWarn() }
    }

    // MARK: Telling and storing

    /// Makes a change and passes all containers to `Work`, in the order of the changes.
    private func tell(_ edit: (inout Content) -> Void) {
        content.change { content in
            edit(&content)
            if content.engine == nil || node.member == nil { return }
            let tasks = content.entries.values.filter { !$0.isLeaving }.map { entry in
                var task = entry.record.task
                (task.revision, task.generation) = (entry.revision, entry.generation)
                task.isHeld = entry.holds > 0
                return task
            }
            node.post(.work(.standalone(tasks)))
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
        await withTaskGroup(of: Value?.self) { [content] group in
            group.addTask {
                for await content in content.values() {
                    if let value = find(content) { return value }
                }
                return nil
            }
            group.addTask {
                // The limit for an answer; a cancellation ends it early.
                try? await Task.sleep(for: Self.timeout)
                return nil
            }
            defer { group.cancelAll() }
            return await group.next() ?? nil
        }
    }
}

extension DockerFault {
    /// Why a container has no place on networks, in Docker's words.
    fileprivate init(attaching networks: String, _ why: String) {
        if why.hasSuffix("not found") {
            self.init(404, why)
        } else if why.hasSuffix("not manually attachable") {
            let code = "rpc error: code = PermissionDenied desc = "
            self.init(403, "Could not attach to network \(networks): \(code)\(why)")
        } else {
            self.init(500, "Could not attach to network \(networks): \(why)")
        }
    }
}
