package import NodeRuntime
import Base
import DockerWire
package import HTTPAPI
import JSONWire
import LinuxSystem
import Manager
import SwarmCore
import Synchronization
import Transfers
import Waiting

/// The copies of the state at which `waggle plan` runs a user's `docker`.
///
/// Nothing here proposes a command, and the engine gets only requests that read.
package final class Plans: Sendable {
    private static let countMax = 8
    /// A plan whose command was killed ends after this.
    private static let lifetime = Duration.seconds(600)
    private static let engineTimeout = Duration.seconds(30)

    private struct Plan {
        let before: ClusterState
        var store: ClusterStore
        var refused: [String] = []
        let end = ContinuousClock.now + lifetime
    }

    private let swarm: NodeRuntime
    private let plans = Mutex<[String: Plan]>([:])

    /// Begins without plans.
    package init(swarm: NodeRuntime) { self.swarm = swarm }

    /// Answers a request below `/waggle/v1/swarm/plans`, whose path is the rest.
    package func answer(_ request: APIRequest) async throws -> APIResponse {
        plans.withLock { all in all = all.filter { $0.value.end > .now } }
        switch (request.method, request.path.first, request.path.dropFirst().first) {
        case ("POST", nil, _): return .json(["id": .string(try await begin())])
        case (_, let id?, "docker"):
            var inner = request
            (inner.path, inner.sentTarget) = (Array(request.path.dropFirst(2)), nil)
            return APIResponse(await reply(to: inner, in: id), common: swarm.headers)
        case ("DELETE", let id?, nil):
            guard let plan = plans.withLock({ $0.removeValue(forKey: id) }) else { throw Self.gone }
            return .json(try await report(plan, request.query))
        default: return RouteError.notFound(request.path).response
        }
    }

    /// With `deploy=true` it has the findings of a `DeployCheck`.
    private func report(_ plan: Plan, _ query: [APIRequest.Parameter]) async throws -> JSONValue {
        func isSet(_ name: String) -> Bool {
            query.contains { $0.name == name && $0.value == "true" }
        }
        let time = plan.before.calendar.time(at: .now)
        var reset = VolumeReset(before: plan.before, after: plan.store.state)
        if isSet("deploy") { reset.replies = await swarm.manager?.ask(reset.questions) ?? [:] }
        let check =
            !isSet("deploy")
            ? nil
            : DeployCheck(
                before: plan.before,
                after: plan.store.state,
                on: await swarm.node().id ?? .none,
                takesOver: isSet("takeOver"),
                acceptsDifference: isSet("accept"),
                reset: reset,
                at: time
            )
        let (before, after) = check?.planned ?? (plan.before, plan.store.state)
        async let answers = swarm.manager?.inspect(check?.questions ?? [:])
        var json = await onThread {
            PlanReport(before: before, after: after, at: time).json(refused: plan.refused)
        }
        if let check {
            json["deploy"] = try JSONValue(parsing: check.findings(await answers ?? [:]).callBytes)
        }
        return json
    }

    private static var gone: DockerFault { DockerFault(404, "the plan has expired; run it again") }

    private func begin() async throws(DockerFault) -> String {
        let state = try await ServiceRoutes(swarm: swarm).state(isWriting: true)
        let id = String(KernelRandom.uint64(), radix: 16)
        let count = plans.withLock { all in
            if all.count < Self.countMax {
                all[id] = Plan(before: state, store: ClusterStore(state))
            }
            return all[id] == nil ? all.count : nil
        }
        if let count { throw DockerFault(429, "\(count) other plans are running; try again later") }
        return id
    }

    private func reply(to http: APIRequest, in id: String) async -> DockerReply {
        let reply: DockerReply
        do throws(DockerFault) {
            let versions = await swarm.engine.versions(for: DockerVersion(in: http.path))
            reply = try await decide(try ClientRequest(http, versions: versions), in: id)
        } catch {
            reply = .failure(error)
        }
        if http.method != "GET", reply.status >= 400, let text = reply.json?["message"]?.stringValue
        {
            plans.withLock { $0[id]?.refused.append(text) }
        }
        return reply
    }

    private func decide(
        _ request: ClientRequest,
        in id: String
    ) async throws(DockerFault) -> DockerReply {
        guard let state = plans.withLock({ $0[id]?.store.state }) else { throw Self.gone }
        let docker = await DigestPin(request, swarm.engine).request
        let node = try await swarm.node(for: docker, in: state)
        func read(within limit: Duration) async -> DockerReply? {
            guard docker.method == "GET" else { return nil }
            return await (try? swarm.engine.proxy(within: limit))?.reply(to: request, within: limit)
        }
        switch DockerAPI.answer(docker, state: state, node: node, seed: .random) {
        case .reply(let reply): return reply
        case .propose(let commands, let reply): return reply(try apply(commands, in: id))
        case .merge(let merge):
            return merge.reply(
                await read(within: merge.patience),
                try apply(merge.commands, in: id)
            )
        case .engine
        where docker.method == "GET" && ["distribution", "networks"].contains(docker.path.first):
            return await read(within: Self.engineTimeout) ?? .noAnswer
        case .engine, .order, .logs, .events:
            throw DockerFault(
                403,
                "a plan covers only the swarm's services, networks, secrets, configs and nodes"
            )
        }
    }

    private func apply(_ commands: [Command], in id: String) throws(DockerFault) -> [Outcome] {
        if commands.isEmpty { return [] }
        let outcomes = plans.withLock { all in
            let version = Version((all[id]?.store.state.applied.raw ?? 0) + 1)
            let time = all[id]?.before.calendar.time(at: .now) ?? .now
            return try? all[id]?.store.apply(commands, at: Stamp(version: version, time: time))
        }
        guard let outcomes else { throw Self.gone }
        return outcomes
    }
}
