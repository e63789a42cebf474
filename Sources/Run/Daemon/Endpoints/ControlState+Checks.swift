import Base
import Containers
import LinuxSystem
import Logging
import Names

/// Carries out the outputs of `CheckSchedule`.
extension ControlState {
    /// Starts and ends probes, and publishes the results that have changed.
    mutating func runChecks() {
        lazy var descriptorMax = DescriptorShares(limit: Host.descriptorsMax).clientMax
        var changes: [Change] = []
        while let output = upkeep.checks.next() {
            switch output {
            case .probe(let id, let server, let check):
                let outcome = host.probes.start(
                    id,
                    server,
                    check,
                    descriptorMax: descriptorMax,
                    host.watch.poller
                )
                if let outcome { upkeep.checks.finish(id, outcome) }
            case .cancel(let id): host.probes.cancel(id, host.watch.poller)
            case .result(let id, let result):
                changes.append(.setHealth(id, result))
                if result.isFailing == registry.endpoints[id]?.health?.isFailing ?? false {
                    continue
                }
                logger.info(
                    "an endpoint \(result.isFailing ? "fails" : "passes") its check",
                    metadata: ["id": "\(id)", "result": "\(result.output)"]
                )
            }
        }
        if !changes.isEmpty { follow(registry.apply(checked: changes, at: Clock.now())) }
    }

    /// Takes the events of probes among the poller's tokens.
    mutating func takeProbes(_ tokens: [UInt64]) {
        for token in tokens {
            if let (id, outcome) = host.probes.take(token, host.watch.poller) {
                upkeep.checks.finish(id, outcome)
            }
        }
        // Before the next command, which may replace an endpoint that has a new result.
        runChecks()
    }
}
