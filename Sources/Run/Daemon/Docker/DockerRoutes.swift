import Base
import DockerWire
import HTTPAPI
import HTTPClient
import JSONWire
import Journal
import LinuxSystem
import Logging
import Manager
import Node
import Raft
import RaftNode
import SwarmCore

/// Answers the `docker` command: `DockerAPI` decides, and this carries it out.
struct DockerRoutes: Sendable {
    private let swarm: SwarmService
    private let access: EngineAccess
    private let containers: ContainerRoutes
    private let remote: RemoteTasks
    /// Of every response.
    private let headers: [DockerReply.Header]

    init(swarm: SwarmService, access: EngineAccess) {
        self.swarm = swarm
        self.access = access
        var node = DockerNode()
        node.machine = swarm.settings.machine
        headers = DockerAPI.headers(node)
        containers = ContainerRoutes(swarm, headers: headers)
        remote = RemoteTasks(swarm)
    }

    /// How the server has to read the body of a request.
    static func bodyMode(of request: APIRequest) -> APIBodyMode {
        let route = DockerRoute(method: request.method, path: request.path)
        return switch route.bodyMode(hasUpgrade: request.header("Upgrade") != nil) {
        case .collected: .collected
        case .streamed: .streamed
        case .raw: .raw
        }
    }

    func answer(_ http: APIRequest, _ input: APIInput) async -> APIAnswer {
        do throws(DockerFault) {
            let request = try ClientRequest(http)
            if !request.route.isOpen { try access.check(http.peer) }
            return switch request.route.responder {
            case .node, .swarm: await decide(request, input)
            case .anyEngine, .localEngine: await pass(request, input)
            }
        } catch {
            return whole(.failure(error))
        }
    }

    private func decide(_ request: ClientRequest, _ input: APIInput) async -> APIAnswer {
        let docker = request.docker
        let manager = swarm.manager
        var state = manager?.state ?? ClusterState()
        var isOutdated = false
        if let manager, request.route.responder == .swarm {
            let newest = await manager.current(isWriting: docker.method != "GET")
            state = newest ?? manager.state
            isOutdated = newest == nil
        }
        var node = await swarm.node()
        if docker.method == "POST" { node.socketDirectories = swarm.host.around.socket.directories }
        if request.route == .info { node.problems = await swarm.problems(of: node).map(\.text) }
        node.zoneRule = MachineFacts.zoneRule
        var ids = IDGenerator(seed: KernelRandom.uint64())
        let answer = DockerAPI.answer(
            docker,
            state: state,
            node: node,
            seed: DockerSeed(id: "\(ids.next(Service.self))", time: .now)
        )
        if isOutdated, docker.method != "GET", answer.dependsOnState {
            return whole(.failure(manager?.faultWithoutLeader ?? .noLeader))
        }
        switch answer {
        case .reply(let reply): return whole(reply)
        case .propose(let commands, let reply):
            // The rest of the log is kept for removals, and for the ends of their tasks.
            if let manager, manager.isLeading, docker.method != "DELETE",
                let refusal = manager.refusal(from: .scarce)
            {
                return whole(.failure(refusal))
            }
            return whole(await propose(commands, to: manager, reply))
        case .order(let order): return whole(await swarm.execute(order))
        case .logs(let request): return swarm.logs(request)
        case .events(let wanted):
            let all: [(any EventSource)?] = [manager?.events, swarm.networks?.tasks.events]
            var begin: (@Sendable () async throws -> HTTPCall)?
            if let engine = try? await swarm.engineLink.proxy(within: .seconds(3)) {
                begin = { try await engine.begin(request) }
            }
            if manager == nil, begin == nil { return await pass(request, input) }
            return SwarmEvents(
                sources: all.compactMap { $0 },
                containers: { [swarm] in swarm.containers },
                request: wanted,
                engine: begin
            ).answer
        case .engine: return await pass(request, input)
        case .merge(let merge):
            async let engine = (try? swarm.engineLink.proxy(within: merge.patience))?
                .reply(to: request, within: merge.patience)
            if request.route == .info, !node.containers.pauses.isEmpty {
                async let pauses = (try? swarm.engineLink.proxy(within: merge.patience))?
                    .pauses(within: merge.patience)
                let info = merge.reply(await engine, []).json ?? .null
                return whole(
                    .json(LocalContainers.describe(info: info, without: await pauses ?? []))
                )
            }
            if merge.commands.isEmpty { return whole(merge.reply(await engine, [])) }
            let engineReply = await engine
            let reply = await propose(merge.commands, to: manager) { outcomes in
                merge.reply(engineReply, outcomes)
            }
            return whole(reply)
        }
    }

    private func propose(
        _ commands: [Command],
        to manager: SwarmManager?,
        _ reply: ([SwarmCore.Outcome]) -> DockerReply
    ) async -> DockerReply {
        guard let manager else { return .failure(.noLeader) }
        do {
            let results = try await manager.apply(commands)
            return reply(results.outcomes(count: commands.count))
        } catch RaftNodeError.refused(.tooLarge(let bytes, let limit)) {
            return .failure(DockerFault(400, "the spec has \(bytes) bytes; the limit is \(limit)"))
        } catch RaftNodeError.refused(.noStorage) {
            let advice = "free space in its state directory"
            return .failure(DockerFault(507, "the leader's disk is full; \(advice)"))
        } catch {
            return .failure(manager.faultWithoutLeader)
        }
    }

    private func whole(_ reply: DockerReply) -> APIAnswer {
        .whole(APIResponse(reply, common: headers))
    }

    // MARK: The engine

    private func pass(_ request: ClientRequest, _ input: APIInput) async -> APIAnswer {
        do throws(DockerFault) {
            var request = request
            // A manager needs no engine of its own to reach other nodes.
            if let task = await remote.task(
                of: request.route,
                { try? await swarm.engineLink.proxy() }
            ) {
                guard task.node == swarm.manager?.node else {
                    return try await remote.answer(request, input, for: task)
                }
                request = request.with(container: task.status.container?.id)
            }
            return try await containers.answer(request, input, try await swarm.engineLink.proxy())
        } catch {
            return whole(.failure(error))
        }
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

extension CommandResults {
    /// An outcome for each command of the entry; what was applied has no changes here.
    fileprivate func outcomes(count: Int) -> [SwarmCore.Outcome] {
        var outcomes = [SwarmCore.Outcome](repeating: .applied([]), count: count)
        for refusal in refusals where refusal.place < count {
            outcomes[refusal.place] = .rejected(refusal.rejection)
        }
        return outcomes
    }
}
