import Agent
import DockerWire
import JSONWire
import LinuxSystem
import Logging
import Node
import SwarmCore

/// Containers outside of services on the swarm's networks: `docker run --network NET`.
///
/// Each joins the network namespace of a second container, its holder, which has the interfaces,
/// the resolver and the names before the user's program starts. A start is a new task for the
/// managers, and the holder is named after it. So the engine knows all that has to be known after
/// a restart of the daemon.
actor StandaloneContainers {
    /// The holder of a user's container.
    struct Holder {
        /// On holders only, with their `PlainContainer.Place`.
        static let label = "waggle.plain-container"

        let id: String
        let place: PlainContainer.Place
        /// The address's request while the user's container runs.
        var request: AttachmentRequest?
    }

    private static let retry = Duration.milliseconds(250)

    let agent: Agent
    let connections: TaskConnections
    let node: RunningNode
    let logger: Logger
    /// By the ids of the users' containers.
    var holders: [String: Holder] = [:]
    /// Holders whose users' containers are being created.
    var fresh: Set<String> = []
    /// Whether `holders` has all that the engine has.
    var isComplete = false
    /// Containers that start or end, with the calls that wait for it.
    private var busy: [String: [CheckedContinuation<Void, Never>]] = [:]

    init(
        agent: Agent,
        connections: TaskConnections,
        node: RunningNode,
        logger: Logger
    ) {
        self.agent = agent
        self.connections = connections
        self.node = node
        self.logger = logger
    }

    /// The published ports of running containers, by their ids.
    var ports: [String: [PortConfig]] {
        holders.filter { $0.value.request != nil }.mapValues(\.place.ports)
            .filter { !$0.value.isEmpty }
    }

    /// Follows the engine's containers until it is cancelled.
    func run() async {
        while !Task.isCancelled {
            // The agent tells why the engine is away.
            if let engine = agent.engine { try? await follow(engine) }
            // Only a cancellation ends the sleep early.
            try? await Task.sleep(for: Self.retry)
        }
    }

    private func follow(_ engine: EngineClient) async throws {
        let filters: JSONValue = ["type": ["container"], "event": ["die", "destroy"]]
        let query = "?filters=" + EngineClient.escape("\(filters)")
        var events = JSONLines(try await engine.open("GET", "/events" + query).call)
        try await compare(engine)
        while let event = try await events.next() {
            guard let id = event["Actor"]?["ID"]?.stringValue, holders[id] != nil else { continue }
            let isRemoved = event["Action"]?.stringValue == "destroy"
            // Other containers do not wait for this one.
            Task { await isRemoved ? remove(id, engine) : end(id, engine) }
        }
    }

    /// Learns which containers there are, and catches up with what happened before.
    private func compare(_ engine: EngineClient) async throws {
        let known = holders.keys.sorted()
        let list = try await engine.get("/containers/json?all=1").arrayValue ?? []
        let users = Self.users(in: list)
        for user in known where !users.values.contains(user) { await remove(user, engine) }
        for container in list {
            guard let label = container["Labels"]?[Holder.label]?.stringValue,
                let place = PlainContainer.Place(label: label),
                let id = container["Id"]?.stringValue, !fresh.contains(id)
            else { continue }
            if let user = users[id] {
                note(container, Holder(id: id, place: place), of: user)
            } else if !holders.values.contains(where: { $0.id == id }) {
                try await engine.delete("/containers/\(id)?force=1")
            }
        }
        tell()
        isComplete = true
        for user in holders.keys.sorted() { await resume(user, engine) }
    }

    /// The containers that have joined another one's namespace, by that one's id.
    private static func users(in list: [JSONValue]) -> [String: String] {
        var users: [String: String] = [:]
        for container in list {
            let mode = container["HostConfig"]?["NetworkMode"]?.stringValue ?? ""
            if mode.hasPrefix("container:"), let id = container["Id"]?.stringValue {
                users[String(mode.dropFirst("container:".count))] = id
            }
        }
        return users
    }

    /// Takes up a holder from an earlier run of the daemon; its name has the task.
    private func note(_ container: JSONValue, _ holder: Holder, of user: String) {
        if holders[user] == nil { holders[user] = holder }
        let name = container["Names"]?.arrayValue?.first?.stringValue ?? ""
        guard holders[user]?.request == nil, container["State"]?.stringValue == "running",
            let task = name.split(separator: "-").last.flatMap({ TaskID(String($0)) })
        else { return }
        holders[user]?.request = request(task, of: user, at: holder.place)
    }

    /// Ends a container's place if it has ended, and starts it if the engine could not.
    private func resume(_ id: String, _ engine: EngineClient) async {
        await end(id, engine)
        guard holders[id]?.request == nil,
            let container = try? await engine.get("/containers/\(id)/json"),
            // The engine starts such a container after its own restart, but no holder.
            let policy = container["HostConfig"]?["RestartPolicy"]?["Name"]?.stringValue,
            ["always", "unless-stopped"].contains(policy),
            let error = container["State"]?["Error"]?.stringValue,
            ["non running container", "non-running container"].contains(where: error.contains)
        else { return }
        do {
            try await start(id, engine) { _ = try await engine.post("/containers/\(id)/start") }
        } catch {
            warn("a container on a swarm's network did not start again", id, error)
        }
    }

    func request(
        _ task: TaskID,
        of container: String,
        at place: PlainContainer.Place
    ) -> AttachmentRequest {
        AttachmentRequest(
            task: task,
            container: container,
            network: place.network,
            address: place.address
        )
    }

    /// Names all running containers to the managers.
    func tell() {
        node.post(.session(.attached(holders.keys.sorted().compactMap { holders[$0]?.request })))
    }

    func warn(_ what: Logger.Message, _ container: String, _ error: any Error) {
        logger.warning(what, metadata: ["container": "\(container)", "why": "\(error)"])
    }

    // MARK: One at a time

    /// Waits until no other start or end of the container is under way.
    func enter(_ id: String) async {
        if busy[id] == nil {
            busy[id] = []
        } else {
            await withCheckedContinuation { busy[id]?.append($0) }
        }
    }

    /// Lets the next one begin.
    func leave(_ id: String) {
        if busy[id]?.isEmpty ?? true { busy[id] = nil } else { busy[id]?.removeFirst().resume() }
    }
}
