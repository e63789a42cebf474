package import NodeRuntime
import Tasks
import Transfers
import Base
import DockerWire
package import HTTPAPI
import HTTPClient
import JSONWire
import LinuxSystem
import Manager
import Node
import SwarmCore

/// Answers the `docker` command: `DockerAPI` decides, and this carries it out.
package struct DockerRoutes: Sendable {
    private let swarm: NodeRuntime
    private let access: EngineAccess
    private let containers: ContainerRoutes
    private let remote: RemoteTasks

    package init(swarm: NodeRuntime, access: EngineAccess) {
        self.swarm = swarm
        self.access = access
        containers = ContainerRoutes(swarm)
        remote = RemoteTasks(swarm)
    }

    /// Whether it is one of Waggle's own routes that is answered like Docker's.
    package static func isImport(_ request: APIRequest) -> Bool {
        request.path.starts(with: DockerRoute.importPrefix)
    }

    /// How the server has to read the body of a request.
    package static func bodyMode(of request: APIRequest) -> APIBodyMode {
        let route = DockerRoute(method: request.method, path: request.path)
        return switch route.bodyMode(hasUpgrade: request.header("Upgrade") != nil) {
        case .collected: .collected
        case .streamed: .streamed
        case .raw: .raw
        }
    }

    package func answer(_ http: APIRequest, _ input: APIInput) async -> APIAnswer {
        do throws(DockerFault) {
            let versions = await swarm.engine.versions(for: DockerVersion(in: http.path))
            let request = try ClientRequest(http, versions: versions)
            if !request.route.isOpen { try access.check(http.peer) }
            let compose = ComposeRoutes(swarm: swarm, request: request)
            if let answer = try await SlotRoutes(compose)?.answer(by: {
                (request, task) throws(DockerFault) in try await pass(request, input, to: task)
            }) {
                return answer
            }
            if let reply = try await compose.reply(containers) { return whole(reply) }
            return switch request.route.responder {
            case .node, .swarm: await decide(request, input)
            case .anyEngine, .localEngine: await pass(request, input)
            }
        } catch {
            return whole(.failure(error))
        }
    }

    private func decide(_ request: ClientRequest, _ input: APIInput) async -> APIAnswer {
        let pin = await DigestPin(request, swarm.engine)
        let docker = pin.request
        let manager = swarm.manager
        var state = manager?.state ?? ClusterState()
        var isOutdated = false
        if let manager, request.route.responder == .swarm {
            let newest = await manager.current(isWriting: docker.method != "GET")
            state = newest ?? manager.state
            isOutdated = newest == nil
        }
        let node: DockerNode
        do {
            node = try await swarm.node(for: docker, in: state)
        } catch {
            return whole(.failure(error))
        }
        let answer = DockerAPI.answer(docker, state: state, node: node, seed: .random)
        if isOutdated, docker.method != "GET", answer.dependsOnState {
            return whole(.failure(manager?.faultWithoutLeader ?? .noLeader))
        }
        switch answer {
        case .reply(let reply):
            return whole(
                await ComposeRoutes(swarm: swarm, request: request).labelling(network: reply)
            )
        case .propose(let commands, let reply):
            do { try await swarm.hold(node.image, for: commands) } catch {
                return whole(.failure(error))
            }
            let reply = await propose(
                commands,
                mayUseReservedDisk: docker.method == "DELETE",
                reply
            )
            return whole(pin.completing(reply))
        case .order(let order):
            let reply = await swarm.execute(order)
            guard case .join = order, reply.status == 200 else { return whole(reply) }
            do { try await JoinCheck(swarm: swarm).run() } catch { return whole(.failure(error)) }
            return whole(reply)
        case .logs(let request):
            guard let manager else {
                return whole(.failure(DockerFault(503, "this node is not a swarm manager")))
            }
            return SwarmLogs(swarm: swarm, manager: manager, request: request).answer
        case .events(let wanted):
            let hasProject = ProjectFilter(docker) != nil
            let namesSlot = wanted.containers.contains { !state.slots(named: $0).isEmpty }
            let slots = hasProject || namesSlot ? manager?.events.slots : nil
            let sources = [slots, manager?.events.log, swarm.parts?.node.containers.events.log]
                .compactMap {
                    $0.map { EventLog.Reader($0, hasHistory: wanted.since != nil) }
                }
            var begin: (@Sendable () async throws -> HTTPCall)?
            if let engine = try? await swarm.engine.proxy(within: .seconds(3)) {
                begin = { try await engine.begin(request.withoutAccept) }
            }
            if manager == nil, begin == nil { return await pass(request, input) }
            return SwarmEvents(
                sources: sources,
                describe: { [swarm] event in
                    let projects = hasProject ? swarm.manager?.state.projects ?? [] : []
                    return ProjectFilter.isTask(
                        labelled: event["Actor"]?["Attributes"],
                        of: projects
                    ) ? .none : swarm.containers.describe(event: event)
                },
                request: wanted,
                format: EventFormat(accept: request.http.header("Accept"), docker.version),
                engine: begin
            ).answer
        case .engine: return await pass(request, input)
        case .merge(let merge):
            async let engine = (try? swarm.engine.proxy(within: merge.patience))?
                .reply(to: request, within: merge.patience)
            if merge.commands.isEmpty {
                let compose = ComposeRoutes(swarm: swarm, request: request)
                return whole(await compose.hidingDeployed(networks: merge.reply(await engine, [])))
            }
            let engineReply = await engine
            let reply = await propose(merge.commands, mayUseReservedDisk: true) { outcomes in
                merge.reply(engineReply, outcomes)
            }
            return whole(reply)
        }
    }

    private func propose(
        _ commands: [Command],
        mayUseReservedDisk: Bool,
        _ reply: ([Outcome]) -> DockerReply
    ) async -> DockerReply {
        guard let manager = swarm.manager else { return .failure(.noLeader) }
        do {
            return reply(
                try await manager.propose(commands, mayUseReservedDisk: mayUseReservedDisk)
            )
        } catch {
            return .failure(error)
        }
    }

    private func whole(_ reply: DockerReply) -> APIAnswer {
        .whole(APIResponse(reply, common: swarm.headers))
    }

    // MARK: The engine

    private func pass(_ request: ClientRequest, _ input: APIInput) async -> APIAnswer {
        do throws(DockerFault) {
            if case .exec(let id, _) = request.route, let task = remote.task(ofExec: id) {
                return try await remote.answer(request, input, for: task)
            }
            if let (task, name) = await task(of: request) {
                if case .container(_, .inspect) = request.route, name.isID(of: task) {
                    return whole(
                        .json(task.asContainer(in: swarm.manager?.state ?? ClusterState()))
                    )
                }
                return try await pass(request, input, to: task)
            }
            return try await containers.answer(request, input, try await swarm.engine.proxy())
        } catch {
            return whole(.failure(error))
        }
    }

    private func pass(
        _ request: ClientRequest,
        _ input: APIInput,
        to task: SwarmTask
    ) async throws(DockerFault) -> APIAnswer {
        guard task.node == swarm.member?.id else {
            return try await remote.answer(request, input, for: task)
        }
        return try await containers.answer(
            request.with(container: task.status.container?.id),
            input,
            try await swarm.engine.proxy()
        )
    }

    /// The task that a request names; a container of this node's engine comes first.
    private func task(of request: ClientRequest) async -> (SwarmTask, TaskName)? {
        guard case .container(let text, _) = request.route, request.route.responder == .anyEngine,
            let name = TaskName(text), let task = swarm.task(named: name),
            !(name.isID(of: task) && request.isOfInspectCommand)
        else { return nil }
        if task.node == swarm.member?.id, text == task.status.container?.id { return nil }
        // A manager needs no engine of its own to reach other nodes.
        return await (try? swarm.engine.proxy())?.inspect(text) == nil ? (task, name) : nil
    }
}

extension NodeRuntime {
    /// The node with everything that the answer to this request depends on.
    func node(
        for request: DockerRequest,
        in state: ClusterState
    ) async throws(DockerFault) -> DockerNode {
        var node = await node()
        node.machine.apiVersion = engine.versions.upperBound
        if request.method == "POST" { node.socketDirectories = settings.tasks.socket.directories }
        if request.route == .createNetwork, node.membership == .manager {
            node.routes = await routes()
            node.encryption.isDefault = machine.encryptsByDefault
            if request.beginsEncryption(in: state, byDefault: machine.encryptsByDefault) {
                node.encryption.closedPort = await SwarmDoctor(swarm: self).closedWireGuardPort(
                    in: state
                )
            }
        }
        if request.route == .info {
            node.problems = await problems().filter { !$0.kind.stopsTasks }.map(\.text)
        }
        node.image = try await image(for: request, in: state)
        return node
    }
}

extension DockerSeed {
    static var random: DockerSeed {
        var ids = IDGenerator(seed: KernelRandom.uint64())
        return DockerSeed(id: "\(ids.next(Service.self))", time: .now)
    }
}

extension DockerAnswer {
    /// Whether an outdated state could make this answer to a change wrong.
    fileprivate var dependsOnState: Bool {
        switch self {
        case .propose: true
        case .merge(let merge): !merge.commands.isEmpty
        // What was not found may be there by now.
        case .reply(let reply): (400..<500).contains(reply.status)
        case .order, .logs, .events, .engine: false
        }
    }
}
