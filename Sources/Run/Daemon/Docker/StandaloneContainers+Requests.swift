import Agent
import DockerWire
import HTTPAPI
import JSONWire
import LinuxSystem
import Node
import SwarmCore

/// The requests of users that concern containers on a swarm's network.
extension StandaloneContainers {
    /// A start waits for the container's program, a creation for a copy of its image.
    private static let patience = Duration.seconds(600)

    /// The reply of the engine, which is an error.
    private struct Refused: Error {
        let reply: DockerReply
    }

    /// Returns nil for all other requests, which the engine answers alone.
    func answer(
        _ request: APIRequest,
        _ docker: DockerRequest,
        _ proxy: EngineProxy
    ) async -> DockerReply? {
        guard docker.path.first == "containers" else { return nil }
        if docker.method == "GET", docker.path.count == 3, docker.path[2] == "json" {
            return await inspect(request, docker, proxy)
        }
        guard docker.method == "POST",
            docker.path.last == "create"
                ? PlainContainer(docker) != nil
                : ["start", "restart"].contains(docker.path.last),
            let engine = await engine
        else { return nil }
        do {
            switch (docker.path.count, docker.path.last) {
            case (2, "create"): return try await create(request, docker, proxy, engine)
            case (3, "start"), (3, "restart"):
                guard let id = try await find(docker.path[1], engine) else { return nil }
                if docker.path[2] == "restart" {
                    _ = try await send(request, docker.changed(to: "stop"), proxy)
                    await end(id, engine)
                }
                return try await start(id, engine) {
                    try await send(request, docker.changed(to: "start"), proxy)
                }
            default: return nil
            }
        } catch let refused as Refused {
            return refused.reply
        } catch let fault as DockerFault {
            return .failure(fault)
        } catch {
            return .failure(DockerFault(500, "\(error)"))
        }
    }

    private func inspect(
        _ request: APIRequest,
        _ docker: DockerRequest,
        _ proxy: EngineProxy
    ) async -> DockerReply? {
        if !isComplete { _ = await engine }
        guard !holders.isEmpty,
            var reply = await proxy.reply(to: request, docker, within: Self.patience)
        else { return nil }
        if let container = reply.json, let id = container["Id"]?.stringValue,
            let holder = holders[id]
        {
            let tasks = node.orders.value.assignment?.tasks
            let task = holder.request.flatMap { tasks?[$0.task] }
            reply.body = .json(holder.place.describe(container, task?.attachments.first))
        }
        return reply
    }

    /// The engine once its containers are known, which takes a moment after a start of the daemon
    /// or of the swarm; nil if it takes longer.
    private var engine: EngineClient? {
        get async {
            for _ in 0..<50 {
                if isComplete, let engine = agent.engine { return engine }
                // A cancelled request ends the sleep early.
                guard (try? await Task.sleep(for: .milliseconds(100))) != nil else { break }
            }
            return nil
        }
    }

    /// The id of a user's container that has a holder.
    private func find(_ name: String, _ engine: EngineClient) async throws -> String? {
        if holders.isEmpty { return nil }
        let container = try? await engine.get("/containers/\(EngineClient.escape(name))/json")
        guard let id = container?["Id"]?.stringValue, holders[id] != nil else { return nil }
        return id
    }

    /// Whether the engine has a network of its own with that name or id.
    private static func hasNetwork(_ name: String, _ engine: EngineClient) async throws -> Bool {
        do throws(EngineFault) {
            _ = try await engine.get("/networks/\(EngineClient.escape(name))")
            return true
        } catch {
            if case .refused(status: 404, _) = error { return false }
            throw error
        }
    }

    private func create(
        _ request: APIRequest,
        _ docker: DockerRequest,
        _ proxy: EngineProxy,
        _ engine: EngineClient
    ) async throws -> DockerReply? {
        guard var wanted = PlainContainer(docker) else { return nil }
        if try await Self.hasNetwork(wanted.place.network, engine) { return nil }
        try wanted.check()
        if engine.isPodman {
            let what = "--network \(wanted.place.network) of a container outside of services"
            throw DockerFault(501, "not supported yet with podman: \(what); create a service")
        }
        for place in wanted.place.ports.indices where wanted.place.ports[place].published == 0 {
            wanted.place.ports[place].published = try await connections.freePort(
                for: wanted.place.ports[place]
            )
        }
        let name = Work.networkContainerName(of: Self.newTask())
        let body = wanted.holder(
            image: PauseImage.name,
            program: PauseImage.path,
            labels: [
                JSONMember(ContainerLabel.network, ""),
                JSONMember(Holder.label, .string(wanted.place.label)),
            ]
        )
        let created = try await engine.withPauseImage { () throws(EngineFault) in
            try await engine.post("/containers/create?name=\(name)", body)
        }
        guard let holder = created["Id"]?.stringValue else {
            throw EngineFault.unreadable("a new container without Id")
        }
        fresh.insert(holder)
        defer { fresh.remove(holder) }
        do {
            let body = wanted.container(in: holder).bytes
            let reply = try await send(request.changed(to: body), docker, proxy)
            if let id = reply.json?["Id"]?.stringValue {
                holders[id] = Holder(id: holder, place: wanted.place)
            }
            return reply
        } catch {
            try? await engine.delete("/containers/\(holder)?force=1")
            throw error
        }
    }

    /// Passes a request on; throws the engine's reply if it is an error.
    private func send(
        _ request: APIRequest,
        _ docker: DockerRequest,
        _ proxy: EngineProxy
    ) async throws -> DockerReply {
        guard let reply = await proxy.reply(to: request, docker, within: Self.patience) else {
            throw DockerFault(503, "the container engine gave no answer")
        }
        if reply.status >= 400 { throw Refused(reply: reply) }
        return reply
    }
}

extension DockerRequest {
    /// The same for another action on the container.
    fileprivate func changed(to action: String) -> DockerRequest {
        var other = self
        other.path[2] = action
        return other
    }
}

extension APIRequest {
    fileprivate func changed(to body: [UInt8]) -> APIRequest {
        var other = self
        other.body = body
        return other
    }
}
