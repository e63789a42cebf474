import NodeRuntime
import Base
import DockerWire
import HTTPAPI
import JSONWire
import Node
import Routes
import SwarmCore
import Waiting

/// Answers `/waggle/v1/swarm`: backups, the way back to a restored manager, and troubleshooting.
struct SwarmRoutes: Sendable {
    private static let prefix = WaggleRoute.prefix + ["swarm"]

    let swarm: NodeRuntime
    let access: EngineAccess
    private let plans: Plans

    init(swarm: NodeRuntime, access: EngineAccess) {
        (self.swarm, self.access, plans) = (swarm, access, Plans(swarm: swarm))
    }

    static func concerns(_ request: APIRequest) -> Bool { request.path.starts(with: prefix) }

    static func bodyMode(of request: APIRequest) -> APIBodyMode {
        [prefix + ["restore"], prefix + ["volumes", "import"]].contains(request.path)
            ? .streamed : .collected
    }

    func answer(_ request: APIRequest, _ input: APIInput) async -> APIAnswer {
        do {
            try access.check(request.peer)
            if request.path.starts(with: Self.prefix + ["plans"]) {
                var rest = request
                rest.path.removeFirst(Self.prefix.count + 1)
                return .whole(try await plans.answer(rest))
            }
            if request.method == "GET", request.path == Self.prefix + ["queries"] {
                return try await SwarmQueries(swarm: swarm).answer(
                    from: request.parameter("from"),
                    name: request.parameter("name"),
                    isFailedOnly: request.parameter("failed") == "true"
                )
            }
            if request.method == "GET", request.path == Self.prefix + ["volumes", "export"] {
                return try await ServiceRoutes(swarm: swarm).export(
                    request.parameter("name"),
                    on: request.parameter("node"),
                    isLive: request.parameter("live") == "true"
                )
            }

            if request.method == "POST", request.path == Self.prefix + ["deploys", "take-over"] {
                return try await ServiceRoutes(swarm: swarm).takeOver(request.body)
            }
            guard request.method == "POST", request.path == Self.prefix + ["volumes", "move"] else {
                return .whole(try await respond(request, input))
            }
            return try await ServiceRoutes(swarm: swarm).move(
                request.parameter("task"),
                to: request.parameter("node"),
                copies: request.parameter("copy") != "false",
                replaces: request.parameter("replace") == "true"
            )
        } catch {
            let fault = error as? DockerFault ?? DockerFault(NodeFault(error))
            return .whole(.failure(fault.status, fault.message))
        }
    }

    private func respond(_ request: APIRequest, _ input: APIInput) async throws -> APIResponse {
        let (parameter, search) = (
            request.parameter, ResolverSearch(swarm: swarm)
        )
        switch (
            request.path.dropFirst(Self.prefix.count).joined(separator: "/"), request.method
        ) {
        case ("backup", "GET"): return try await backup()
        case ("restore", "POST"):
            var new = NewSwarm()
            new.advertiseAddress = parameter("advertise")
            new.listenAddress = parameter("listen")
            new.dataPathAddress = parameter("dataPath")
            return try await restore(input, new)
        case ("reconnect", "POST"):
            let manager = parameter("manager")
            guard SeedAddress(manager, defaultPort: SwarmAddress.standardPort) != nil else {
                throw DockerFault(
                    400,
                    "invalid manager address \"\(manager)\": expected HOST:PORT"
                )
            }
            try await swarm.driver.run(.reconnect(manager))
            return .done
        case ("doctor", "GET"):
            return .json(await SwarmDoctor(swarm: swarm).report())
        case ("overview", "GET"):
            let page = ServiceRoutes(swarm: swarm)
            return .json(
                try await page.overview(service: parameter("service"), node: parameter("node"))
            )
        case ("problems", "GET"): return .json(try await search.problems(of: parameter("node")))
        case ("resolver", "GET"):
            let isAnywhere = parameter("anywhere") == "true"
            return .json(try await search.resolver(of: parameter("from"), isAnywhere: isAnywhere))
        case ("query", "POST"):
            let isStream = parameter("tcp") == "true"
            let reply = try await search.query(
                request.body,
                isStream: isStream,
                from: parameter("from"),
                server: parameter("server") == "" ? nil : parameter("server")
            )
            return APIResponse(status: 200, contentType: "application/dns-message", body: reply)
        case ("zone", "GET"):
            let zone = swarm.zone
            return .json(try zone.explanation(of: parameter("name"), type: parameter("type")))
        case ("rollouts", "GET"):
            return .json(
                try await ServiceRoutes(swarm: swarm).rollouts(
                    ofStack: parameter("stack"),
                    isStartEnough: parameter("started") == "true"
                )
            )
        case ("deploys/finish", "POST"):
            try await ServiceRoutes(swarm: swarm).finishDeploy(request.body)
            return .done
        case ("deploys/reset", "POST"):
            return .json(try await ServiceRoutes(swarm: swarm).resetVolumes(request.body))
        case ("deploys/defaults", "GET"):
            return .json(try await ServiceRoutes(swarm: swarm).engineDefaults())
        case ("projects", "POST"):
            return .json(try await ServiceRoutes(swarm: swarm).controlProject(request.body))
        case ("projects/history", "GET"):
            return .json(try await ServiceRoutes(swarm: swarm).history(of: parameter("project")))
        case ("deploys/record", "POST"):
            try await ServiceRoutes(swarm: swarm).record(parameter("project"))
            return .done

        case ("listeners", "GET"):
            return .json(
                try await ServiceRoutes(swarm: swarm).closedPorts(ofStack: parameter("stack"))
            )
        case ("origin", "GET"):
            return .json(try await ServiceRoutes(swarm: swarm).origin(ofImage: parameter("image")))
        case ("jobs", "GET"): return .json(try await ServiceRoutes(swarm: swarm).jobs())
        case ("jobs/run", "POST"):
            try await ServiceRoutes(swarm: swarm).run(job: parameter("name"))
            return .done
        case ("volumes", "GET"): return .json(try await ServiceRoutes(swarm: swarm).volumes())
        case ("volumes/import", "POST"):
            return .json(
                try await ServiceRoutes(swarm: swarm).import(
                    parameter("name"),
                    on: parameter("node"),
                    replaces: parameter("replace") == "true",
                    input
                )
            )

        case ("volumes/accept", "POST"):
            return .json(try await ServiceRoutes(swarm: swarm).acceptVolumes(of: parameter("task")))
        case ("volumes/unpin", "POST"):
            return .json(try await ServiceRoutes(swarm: swarm).unpinVolumes(of: parameter("task")))
        case ("volumes/default", "GET"), ("volumes/default", "POST"):
            let value = request.method == "POST" ? parameter("value") : nil
            return .json(try await ServiceRoutes(swarm: swarm).volumeDefault(value))
        case ("volumes/default", _):
            return RouteError.method(request.method, allowed: ["GET", "HEAD", "POST"]).response
        case ("export", "GET"):
            return .json(
                try await ServiceRoutes(swarm: swarm).export(
                    withSecrets: parameter("secrets") == "true",
                    to: request.peer
                )
            )
        case ("departure", "GET"):
            return .json(try await ServiceRoutes(swarm: swarm).departure(to: request.peer))
        case ("rebalance", "POST"):
            return .json(try await ServiceRoutes(swarm: swarm).rebalance(parameter("service")))
        case ("backup", _), ("jobs", _), ("doctor", _), ("overview", _), ("resolver", _),
            ("volumes", _), ("problems", _), ("zone", _), ("export", _), ("departure", _),
            ("rollouts", _), ("origin", _), ("listeners", _), ("deploys/defaults", _),
            ("queries", _), ("projects/history", _), ("volumes/export", _):
            return RouteError.method(request.method, allowed: ["GET", "HEAD"]).response
        case ("restore", _), ("reconnect", _), ("jobs/run", _), ("rebalance", _),
            ("volumes/move", _), ("volumes/accept", _), ("volumes/unpin", _), ("query", _),
            ("deploys/finish", _), ("deploys/take-over", _), ("deploys/reset", _), ("projects", _),
            ("deploys/record", _), ("volumes/import", _):
            return RouteError.method(request.method, allowed: ["POST"]).response
        default: return RouteError.notFound(request.path).response
        }
    }

    private func backup() async throws -> APIResponse {
        let newest = await swarm.manager?.current(isWriting: true)
        try await swarm.node().checkManager()
        guard let member = swarm.driver.status.phase.activeMember else {
            throw DockerFault.noLeader
        }
        let (folder, version) = (swarm.settings.folder, newest?.applied ?? .zero)
        let bytes = try await onThread {
            try SwarmBackup.bytes(of: member, in: folder, through: version)
        }
        var response = APIResponse(
            status: 200,
            contentType: "application/octet-stream",
            body: bytes
        )
        if newest == nil {
            response.headers = [
                .init("Warning", "the swarm has no leader, so the newest changes may be missing")
            ]
        }
        return response
    }

    private func restore(_ input: APIInput, _ new: NewSwarm) async throws -> APIResponse {
        var bytes: [UInt8] = []
        while let part = try await input.next() {
            guard bytes.count + part.count <= SwarmBackup.bytesMax else {
                throw DockerFault(413, "the backup is larger than 1 GiB")
            }
            bytes += part
        }
        try await swarm.driver.run(.restore(backup: bytes, new))
        let (member, cluster) = (
            swarm.driver.status.phase.activeMember, swarm.driver.state?.cluster?.value
        )
        return .json([
            "node": .optional(member.map { "\($0.id)" }),
            "address": .optional(member?.address),
            "workerToken": .optional(cluster?.rootCA.workerToken),
            "locked": .bool(cluster?.unlockKey != nil),
        ])
    }
}

extension APIRequest {
    fileprivate func parameter(_ name: String) -> String {
        query.first { $0.name == name }?.value ?? ""
    }
}
