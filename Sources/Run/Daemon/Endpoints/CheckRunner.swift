import Base
import Containers
import LinuxSystem
import Logging
import Names

/// Carries out the outputs of `CheckSchedule`.
enum CheckRunner {
    /// Starts and ends probes, and publishes the results that have changed.
    static func runChecks(_ state: inout ControlState) {
        lazy var descriptorMax = DescriptorShares(limit: Host.descriptorsMax).clientMax
        var changes: [Change] = []
        while let output = state.upkeep.checks.next() {
            switch output {
            case .probe(let id, let server, let check):
                let outcome = state.host.probes.start(
                    id,
                    server,
                    check,
                    descriptorMax: descriptorMax,
                    state.host.watch.poller
                )
                if let outcome { state.upkeep.checks.finish(id, outcome) }
            case .cancel(let id): state.host.probes.cancel(id, state.host.watch.poller)
            case .result(let id, let result):
                changes.append(.setHealth(id, result))
                if result.isFailing == state.registry.endpoints[id]?.health?.isFailing ?? false {
                    continue
                }
                state.logger.info(
                    "an endpoint \(result.isFailing ? "fails" : "passes") its check",
                    metadata: ["id": "\(id)", "result": "\(result.output)"]
                )
            }
        }
        if !changes.isEmpty {
            state.follow(state.registry.apply(checked: changes, at: Clock.now()))
        }
    }

    /// Takes the events of probes among the poller's tokens.
    static func takeProbes(_ tokens: [UInt64], _ state: inout ControlState) {
        for token in tokens {
            guard let news = state.host.probes.take(token, state.host.watch.poller) else {
                continue
            }
            if news.isOpen {
                state.upkeep.checks.decide(news.endpoint, news.outcome)
            } else {
                state.upkeep.checks.finish(news.endpoint, news.outcome)
            }
        }
        // Before the next command, which may replace an endpoint that has a new result.
        runChecks(&state)
    }
}
