import Base
import ComposeWire
import HTTPAPI
import JSONWire
import LinuxSystem
import SwarmCore
import Transfers

/// Carries out the steps of `Deploy`.
struct DeployDriver {
    private struct RolloutFields: JSONFields {
        let name, phase, detail: String
        let startingSeconds: Int
        let nodes, neededNodes, problems: [String]
    }

    private let deploy: ProjectDeploy
    /// With the usual time limit.
    private let daemon: LocalAPI
    /// The last one.
    private(set) var plan: Plan?

    init(_ deploy: ProjectDeploy, _ daemon: LocalAPI) {
        self.deploy = deploy
        self.daemon = daemon
    }

    mutating func run(_ mode: Deploy.Mode) async throws -> Deploy.Outcome {
        var engine = Deploy(deploy.stack.services.map(service), orphans: deploy.orphans, mode: mode)
        while true {
            switch engine.next() {
            case .perform(let step): engine.handle(try await result(of: step), at: Clock.now())
            case .say(let text): Console.tell(text)
            case .note(let text): Console.complain("note: \(text)")
            case .end(let outcome): return outcome
            case nil:
                let now = Clock.now()
                let due = max(engine.nextWake?.moment ?? now, now)
                // `Deploy` sets the time of its next poll or retry, and no input can arrive before that.
                try await Task.sleep(for: .milliseconds(due.milliseconds(since: now)))
                engine.wake(at: due)
            }
        }
    }

    private func service(_ mapped: Stack.Service) -> Deploy.Service {
        var service = Deploy.Service(
            mapped.name,
            swarmName: deploy.project.swarmName(of: mapped.name)
        )
        service.tie = mapped.tie
        service.needsPermission = mapped.needsPermission
        service.devices = mapped.devices
        service.checkSeconds = mapped.checkSeconds
        return service
    }

    /// Throws if the daemon cannot make a plan, with the exit status for that.
    private mutating func result(of step: Deploy.Step) async throws -> Deploy.Input {
        if case .plan(let withLogin) = step { plan = try await deploy.plan(withLogin: withLogin) }
        do { return try await perform(step) } catch {
            let text =
                (error as? CommandFailure).map {
                    [$0.why, $0.advice].compactMap(\.self).joined(separator: "; ")
                } ?? "\(error)"
            // `docker` has nothing but its words for these two.
            let kind: Deploy.Failure.Kind =
                text.hasSuffix("out of sequence")
                ? .outdated : text.contains("error getting credentials") ? .lockedLogin : .other
            return .failed(Deploy.Failure(kind, text))
        }
    }

    private func perform(_ step: Deploy.Step) async throws -> Deploy.Input {
        switch step {
        case .plan: return try planned()
        case .createFolders: try deploy.createFolders()
        case .takeOver(let takeOver):
            try await daemon.followMove(
                ["deploys", "take-over"],
                body: takeOver.callBytes,
                of: "the data"
            )
        case .remove(let names): try deploy.docker.run(["service", "rm"] + names)
        case .write(let names, let withLogin):
            try deploy.send(by: deploy.docker, without: names, withLogin: withLogin)
        case .finish(let end):
            _ = try await daemon.send("POST", ["swarm", "deploys", "finish"], body: end.callBytes)
        case .watch: return .watched(try await rollouts())
        }
        return .done
    }

    private func planned() throws -> Deploy.Input {
        if let failure = plan?.failure { throw failure }
        guard let fields = plan?.fields, let findings = fields.deploy else {
            throw CommandFailure.oldDaemon(in: "")
        }
        let unplaced = fields.unplaced.map { (String($0.task.prefix { $0 != "." }), $0.reason) }
        return .planned(
            try DeployCheck.Findings(callBytes: findings.bytes),
            unplaced: Dictionary(unplaced) { first, _ in first }
        )
    }

    private func rollouts() async throws -> [String: Rollout] {
        var all: [String: Rollout] = [:]
        for fields in try await daemon.swarm("rollouts", .init("stack", deploy.project.name))
            .fields([RolloutFields].self)
        {
            guard let phase = Rollout.Phase(rawValue: fields.phase) else {
                throw CommandFailure(
                    .failed,
                    what: "",
                    why: "\(fields.name) is in the unknown phase \(fields.phase)"
                )
            }
            var rollout = Rollout(phase: phase, detail: fields.detail)
            rollout.startingSeconds = Int64(fields.startingSeconds)
            rollout.nodes = fields.nodes
            rollout.neededNodes = fields.neededNodes
            rollout.problems = fields.problems
            all[fields.name] = rollout
        }
        return all
    }
}
