import ComposeWire
import HTTPAPI
import JSONWire
import SwarmCore
import Waiting

/// A service's `Rollout`, as the daemon's API has it.
struct ServiceRollout: JSONFields {
    let name: String
    var phase, detail: String
    let startingSeconds: Int
    let hasEnded: Bool
    let nodes, problems: [String]
}

extension LocalAPI {
    func rollouts(ofStack name: String) async throws -> [ServiceRollout] {
        try await swarm("rollouts", .init("stack", name)).fields()
    }
}

/// Shows what becomes of a project's services.
struct DeployProgress {
    /// How much longer than Compose it waits for a healthy check.
    private static let graceSeconds = 120
    /// How long the daemon may be silent or without a leader.
    private static let silenceMax = Duration.seconds(60)

    let project: Project
    let stack: Stack
    let daemon: LocalAPI
    let secrets: [String]

    /// Returns once no service waits, and throws if one has failed.
    func wait() async throws -> [ServiceRollout] {
        var shown: [String: String] = [:]
        while true {
            let all = Array(zip(stack.services.map(\.name), try await read()))
            for (name, rollout) in all where rollout.phase != "failed" {
                let text = rollout.detail == "" ? rollout.phase : rollout.detail
                if shown.updateValue(text, forKey: name) != text {
                    Console.tell("\(name): \(text)")
                }
            }
            let failed = all.filter { $0.1.phase == "failed" }
            if !failed.isEmpty {
                for (name, rollout) in failed { await explain(name, rollout) }
                throw CommandFailure(
                    .failed,
                    what: "",
                    why: "\(failed.map(\.0).joined(separator: ", ")) failed",
                    advice: "the stack stays as it is, so correct the cause and deploy again"
                )
            }
            if !all.contains(where: { $0.1.phase == "waiting" }) { return all.map(\.1) }
            // It polls, since the API has no events for tasks.
            try await Task.sleep(for: .milliseconds(250))
        }
    }

    /// One for each service, in their order.
    private func read() async throws -> [ServiceRollout] {
        let all = try await readPatiently()
        return try stack.services.map { service in
            guard var rollout = all.first(where: { $0.name == project.swarmName(of: service.name) })
            else {
                throw CommandFailure(
                    .failed,
                    what: "",
                    why: "\(service.name) was removed meanwhile",
                    advice: "deploy again"
                )
            }
            if rollout.startingSeconds > service.checkSeconds + Self.graceSeconds {
                (rollout.phase, rollout.detail) = (
                    "failed",
                    "it is not healthy after \(rollout.startingSeconds) s; if it needs longer, set its start_period"
                )
            } else if rollout.startingSeconds > 10 {
                rollout.detail = "waiting for its health check"
            }
            return rollout
        }
    }

    private func readPatiently() async throws -> [ServiceRollout] {
        let end = ContinuousClock.now + Self.silenceMax
        while ContinuousClock.now < end {
            if let all = try? await daemon.rollouts(ofStack: project.name) { return all }
            // A restart of the daemon or an election is no failure of the deploy.
            try await Task.sleep(for: .seconds(1))
        }
        throw CommandFailure(
            .unreachable,
            what: "",
            why: "the stack is deployed, but its state is unknown, since the swarm does not answer",
            advice: "see 'waggle status'"
        )
    }

    private func explain(_ name: String, _ rollout: ServiceRollout) async {
        Console.complain("\(name): \(rollout.detail)")
        let lines = await withTimeout(.seconds(15)) { () -> [String]? in
            guard let output = try? await ServiceOutput(of: rollout.name, at: daemon.client),
                let logs: [String] = try? await output.logs().document(in: []).fields()
            else { return nil }
            return logs.suffix(20)
                + [String](reading: try? await output.checks().document(in: [])).map {
                    "health check of \($0)"
                }
        }
        let hidden = secrets.sorted { $0.count > $1.count }
        for line in lines ?? ["its log cannot be read now"] {
            Console.complain("  " + hidden.reduce(line) { $0.replacingText($1, by: "(hidden)") })
        }
    }

    /// Prints the ports, and the services that stay on this node.
    func summarize(_ rollouts: [ServiceRollout]) async throws {
        let deployed = try await daemon.services()
        var table = Table(["SERVICE", "STATE", "NODES", "PORTS"])
        for name in stack.services.map({ project.swarmName(of: $0.name) }) {
            let rollout = rollouts.first { $0.name == name }
            let lists = [
                rollout?.nodes ?? [], deployed.first { $0.spec.name == name }.map(Self.ports) ?? [],
            ]
            table.add(
                [name, rollout?.phase ?? "deployed"]
                    + lists.map { $0.isEmpty ? "-" : $0.joined(separator: ", ") }
            )
        }
        Console.tell("\n" + table.text)
        for service in stack.services {
            if let reason = service.tie {
                Console.tell("\(service.name) stays on this node: \(reason)")
            }
        }
        for problem in Set(rollouts.flatMap(\.problems)).sorted() {
            Console.complain("problem: \(problem)")
        }
    }

    private static func ports(of service: Docker.Service) -> [String] {
        (service.endpoint.ports.isEmpty ? service.spec.endpointSpec.ports : service.endpoint.ports)
            .map { port in
                let address =
                    service.spec.labels[ServiceLabel.publishPrefix + "\(port.publishedPort)"] ?? "*"
                return
                    "\(address):\(port.publishedPort == 0 ? "?" : "\(port.publishedPort)")->\(port.targetPort)/\(port.protocol)"
            }
    }
}
