import Agent
import Base
import DockerWire
import JSONWire
import LinuxSystem
import Logging
import Names
import Node
import SwarmCore

/// How a container outside of services gets and loses its place on a swarm's network.
extension StandaloneContainers {
    /// How long a start waits for the managers, like Docker's.
    private static let grantTimeout = Duration.seconds(20)

    /// Makes the container's place ready and starts it with `begin`.
    ///
    /// Throws: what `begin` throws, and `DockerFault` if there is no place.
    func start<Reply: Sendable>(
        _ id: String,
        _ engine: EngineClient,
        _ begin: () async throws -> Reply
    ) async throws -> Reply {
        await enter(id)
        defer { leave(id) }
        let container = try await engine.get("/containers/\(id)/json")
        // A running container's start has no effect.
        if Self.isUp(container) { return try await begin() }
        await giveUp(id, engine)
        guard let holder = holders[id] else { return try await begin() }
        do {
            let task = Self.newTask()
            let holderName = Work.networkContainerName(of: task)
            _ = try await engine.post("/containers/\(holder.id)/rename?name=\(holderName)")
            _ = try await engine.post("/containers/\(holder.id)/start")
            let pid = try await engine.get("/containers/\(holder.id)/json")["State"]?["Pid"]
            holders[id]?.request = request(task, of: id, at: holder.place)
            tell()
            let name = String(container["Name"]?.stringValue?.dropFirst() ?? "")
            var standalone = TaskPlan.Standalone(
                name: NameRule.isName(name) ? name : String(id.prefix(12)),
                container: id
            )
            (standalone.aliases, standalone.servers) = (holder.place.aliases, holder.place.servers)
            (standalone.sysctls, standalone.ports) = (holder.place.sysctls, holder.place.ports)
            let granted = try await grant(task, on: holder.place.network)
            try await connections.connect(granted, standalone, Int32(pid?.intValue ?? 0))
            return try await begin()
        } catch {
            await giveUp(id, engine)
            // The engine removes it after a failed start of its own; `docker run --rm` waits for it.
            if container["HostConfig"]?["AutoRemove"]?.boolValue == true {
                try? await engine.delete("/containers/\(id)?v=1")
            }
            throw error
        }
    }

    static func newTask() -> TaskID {
        var ids = IDGenerator(seed: KernelRandom.uint64())
        return ids.next()
    }

    /// Waits for the address.
    private func grant(_ task: TaskID, on network: String) async throws -> SwarmTask {
        let orders = node.orders
        return try await withThrowingTaskGroup(of: SwarmTask?.self) { group in
            group.addTask {
                for await orders in orders.values() {
                    guard let task = orders.assignment?.tasks[task] else { continue }
                    if task.observed == .rejected || !task.attachments.isEmpty { return task }
                }
                return nil
            }
            group.addTask {
                // The limit for an answer, which ends this sleep.
                try await Task.sleep(for: Self.grantTimeout)
                return nil
            }
            defer { group.cancelAll() }
            guard let found = try await group.next() ?? nil else {
                let why = orders.value.trouble ?? "they do not answer"
                throw DockerFault(
                    500,
                    "the swarm's managers gave no address on network \(network): \(why)"
                )
            }
            if found.observed == .rejected { throw Self.fault(found.status.error, network) }
            return found
        }
    }

    /// The managers' refusal in Docker's words.
    private static func fault(_ why: String, _ network: String) -> DockerFault {
        if why.hasSuffix("not found") { return DockerFault(404, why) }
        let isClosed = why.hasSuffix("not manually attachable")
        let code = isClosed ? "rpc error: code = PermissionDenied desc = " : ""
        return DockerFault(
            isClosed ? 403 : 500,
            "Could not attach to network \(network): \(code)\(why)"
        )
    }

    private static func isUp(_ container: JSONValue) -> Bool {
        let state = container["State"]?["Status"]?.stringValue ?? ""
        return ["running", "paused", "restarting"].contains(state)
    }

    /// Takes the place back if the container has ended.
    func end(_ id: String, _ engine: EngineClient) async {
        await enter(id)
        defer { leave(id) }
        guard holders[id]?.request != nil else { return }
        // The engine may start it again by itself.
        if let container = try? await engine.get("/containers/\(id)/json"), Self.isUp(container) {
            return
        }
        await giveUp(id, engine)
    }

    /// Removes the holder of a container that its user has removed.
    func remove(_ id: String, _ engine: EngineClient) async {
        await enter(id)
        defer { leave(id) }
        await giveUp(id, engine)
        guard let holder = holders.removeValue(forKey: id) else { return }
        // A later connection to the engine finds a holder that is left.
        try? await engine.delete("/containers/\(holder.id)?force=1")
    }

    /// Removes names and interfaces, ends the holder, and gives the address back.
    private func giveUp(_ id: String, _ engine: EngineClient) async {
        guard let holder = holders[id], let task = holder.request?.task else { return }
        do {
            try await connections.hooks.drain(task)
            try await connections.hooks.unwire(task)
        } catch {
            warn("the names or interfaces of an ended container are left", id, error)
        }
        // It may have ended with the engine.
        _ = try? await engine.post("/containers/\(holder.id)/kill")
        holders[id]?.request = nil
        tell()
    }

    /// Takes all places back, for a node that leaves its swarm; the containers run on.
    func leaveSwarm() async {
        guard let engine = agent.engine else { return }
        for id in holders.keys.sorted() { await remove(id, engine) }
    }
}
