import Base
import HTTPAPI
import JSONWire
import LinuxSystem
import SwarmCore
import Terminal

extension Deploy {
    /// Prints what it says, and passes its steps to `perform`.
    mutating func run(_ perform: (Step) async throws -> Input) async throws -> Outcome {
        while true {
            switch next() {
            case .perform(let step): handle(try await perform(step), at: Clock.now())
            case .say(let text): Console.tell(text)
            case .note(let text): Console.complain("note: \(text)")
            case .end(let outcome): return outcome
            case nil:
                let now = Clock.now()
                let due = max(nextWake?.moment ?? now, now)
                // `Deploy` sets the time of its next poll or retry, and no input can arrive before that.
                try await Task.sleep(for: .milliseconds(due.milliseconds(since: now)))
                wake(at: due)
            }
        }
    }
}

extension Deploy.Failure {
    init(_ error: any Error) {
        let text =
            (error as? CommandFailure).map {
                [$0.why, $0.advice].compactMap(\.self).joined(separator: "; ")
            } ?? "\(error)"
        // `docker` has nothing but its words for this.
        self.init(text.hasSuffix("out of sequence") ? .outdated : .other, text)
    }
}

extension LocalAPI {
    private struct RolloutFields: JSONFields {
        let name, phase, detail: String
        let startingSeconds: Int
        let nodes, neededNodes, problems: [String]
    }

    /// By the names of the services.
    func rollouts(of project: String, isStartEnough: Bool = false) async throws -> [String: Rollout]
    {
        var all: [String: Rollout] = [:]
        for fields in try await swarm(
            "rollouts",
            .init("stack", project),
            .init("started", "\(isStartEnough)")
        ).fields(
            [RolloutFields].self
        ) {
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
