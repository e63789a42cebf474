import Base
import Testing

@testable import SwarmCore

@Suite("The steps of waggle deploy")
struct DeployTests {
    /// Runs a deploy in which each step succeeds, unless `answer` has another result.
    private func run(
        _ answer: (Deploy.Step, Moment) -> Deploy.Input?
    ) -> (steps: [Deploy.Step], outcome: Deploy.Outcome?) {
        var deploy = Deploy(
            [Deploy.Service("db", swarmName: "shop_db")],
            orphans: ["shop_old"],
            mode: .watch
        )
        var (steps, now) = ([Deploy.Step](), Moment.zero)
        for _ in 0..<10_000 {
            switch deploy.next() {
            case .end(let outcome): return (steps, outcome)
            case .say, .note: break
            case nil:
                now = deploy.nextWake?.moment ?? now
                deploy.wake(at: now)
            case .perform(let step):
                steps.append(step)
                let usual: Deploy.Input =
                    switch step {
                    case .plan: .planned(DeployCheck.Findings(), unplaced: [:])
                    case .watch: .watched(running)
                    default: .done
                    }
                deploy.handle(answer(step, now) ?? usual, at: now)
            }
        }
        return (steps, nil)
    }

    private let running = ["shop_db": Rollout(phase: .running)]

    @Test("a refusal comes before any change")
    func refusal() {
        let (steps, outcome) = run { _, _ in
            .planned(DeployCheck.Findings(refusals: ["no"]), unplaced: [:])
        }
        #expect(steps == [.plan] && outcome == .refused(["no"]))
    }

    @Test("an outdated write is tried five times, and never counts as complete")
    func outdated() {
        let write = Deploy.Step.write(without: [])
        let (steps, outcome) = run { step, _ in
            step == write ? .failed(.init(.outdated, "late")) : nil
        }
        #expect(
            steps.drop { $0 != write }.elementsEqual(repeatElement(write, count: 5))
                && outcome == .stopped("late")
        )
    }

    @Test(
        "it outlasts a minute of silence, and then says that it does not know",
        arguments: [59, 62] as [UInt64]
    )
    func silence(seconds: UInt64) {
        let outcome = run { step, now in
            step == .watch && now.milliseconds(since: .zero) < seconds * 1_000
                ? .failed(.init(.other, "silent")) : nil
        }.outcome
        #expect(outcome == (seconds < 60 ? .deployed(running) : .unknown("silent")))
    }
}
