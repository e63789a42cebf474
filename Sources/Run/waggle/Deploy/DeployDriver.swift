import ComposeWire
import HTTPAPI
import JSONWire
import SwarmCore
import Terminal
import Transfers

/// Carries out the steps of `Deploy`.
struct DeployDriver {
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
        var engine = Deploy(
            deploy.stack.services.map(service),
            orphans: deploy.orphans,
            mode: mode,
            options: deploy.options
        )
        return try await engine.run { try await result(of: $0) }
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
        service.hasHealthCheck = mapped.hasHealthCheck
        return service
    }

    /// Throws if the daemon cannot make a plan, with the exit status for that.
    private mutating func result(of step: Deploy.Step) async throws -> Deploy.Input {
        if step == .plan { plan = try await deploy.plan() }
        do { return try await perform(step) } catch {
            return .failed(Deploy.Failure(error))
        }
    }

    private func perform(_ step: Deploy.Step) async throws -> Deploy.Input {
        switch step {
        case .plan: return try planned()
        case .createFolders: try deploy.createFolders()
        case .record(let project):
            _ = try await deploy.daemon.send(
                "POST",
                ["swarm", "deploys", "record"],
                query: [.init("project", project)]
            )

        case .reset(let names):
            let reply = try await deploy.daemon.send(
                "POST",
                ["swarm", "deploys", "reset"],
                body: names.callBytes
            )
            return .answered(try ProjectStatus(callBytes: reply.body))
        case .takeOver(let takeOver):
            try await daemon.followMove(
                ["deploys", "take-over"],
                body: takeOver.callBytes,
                of: "the data"
            )
        case .remove(let names): try deploy.docker.run(["service", "rm"] + names)
        case .write(let names): try deploy.send(by: deploy.docker, without: names)
        case .finish(let end):
            _ = try await daemon.send("POST", ["swarm", "deploys", "finish"], body: end.callBytes)
        case .watch: return .watched(try await daemon.rollouts(of: deploy.project.name))
        case .ask, .confirm, .agree: preconditionFailure("a deploy has no step \(step)")
        }
        return .done
    }

    private func planned() throws -> Deploy.Input {
        if let failure = plan?.failure { throw failure }
        guard let fields = plan?.fields, let findings = fields.deploy else {
            throw CommandFailure(.failed, what: "", why: "the daemon has not checked the deploy")
        }
        let unplaced = fields.unplaced.map { (String($0.task.prefix { $0 != "." }), $0.reason) }
        return .planned(
            try DeployCheck.Findings(callBytes: findings.bytes),
            unplaced: Dictionary(unplaced) { first, _ in first }
        )
    }
}
