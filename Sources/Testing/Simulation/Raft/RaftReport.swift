/// Results of a simulated Raft cluster at several seeds.
package struct RaftReport: Sendable {
    /// The first run that violated an invariant.
    package struct Failure: Sendable {
        package let seed: UInt64
        package let violation: String
        /// The last events.
        package let transcript: [String]
    }

    package let plan: RaftCluster.Plan
    package private(set) var seeds: Int
    package private(set) var figures = RaftFigures()
    package private(set) var failure: Failure?
    /// Runs that violated an invariant.
    package private(set) var failures = 0

    /// Runs the plan at its seed and the following ones, at least once.
    package init(_ plan: RaftCluster.Plan, seeds: Int) {
        self.init(of: plan)
        for number in 1..<UInt64(max(1, seeds)) {
            var run = plan
            run.seed = plan.seed &+ number
            add(RaftReport(of: run))
        }
    }

    private init(of plan: RaftCluster.Plan) {
        self.plan = plan
        seeds = 1
        let cluster = RaftCluster(plan)
        cluster.run()
        figures.add(cluster.figures)
        guard let violation = cluster.violation else { return }
        failures = 1
        failure = Failure(
            seed: plan.seed,
            violation: violation,
            transcript: cluster.transcript
        )
    }

    /// Faults that the plan has and that never happened.
    package var missing: [RaftFaultKind] {
        RaftFaultKind.allCases.filter { plan.faults.contains($0) && figures.faults[$0] == 0 }
    }

    /// The report for `--json`.
    package var document: Figure {
        let faults = RaftFaultKind.allCases.filter { figures.faults[$0] > 0 }.map { kind in
            (kind.rawValue, Figure.number(UInt64(figures.faults[kind])))
        }
        let invariants = RaftInvariant.allCases.map { invariant in
            let (checked, violations) = figures.invariants[invariant]
            return (
                invariant.rawValue,
                Figure.group([
                    ("checked", .number(UInt64(checked))),
                    ("violations", .number(UInt64(violations))),
                ])
            )
        }
        var members: [(String, Figure)] = [
            ("scenario", .text(plan.scenario)), ("seed", .number(plan.seed)),
            ("nodes", .number(UInt64(plan.nodes))),
            ("virtualSeconds", .number(figures.virtualSeconds)), ("faults", .group(faults)),
            ("invariants", .group(invariants)), ("figures", .group(figures.members)),
        ]
        if seeds > 1 { members.append(("seeds", .number(UInt64(seeds)))) }
        if let failure {
            members += [
                ("failedSeed", .number(failure.seed)), ("violation", .text(failure.violation)),
            ]
        }
        return .group(members)
    }

    /// Adds the results of the following seeds.
    package mutating func add(_ next: RaftReport) {
        seeds += next.seeds
        figures.add(next.figures)
        failures += next.failures
        if failure == nil { failure = next.failure }
    }
}

extension RaftCluster.Plan {
    fileprivate var scenario: String { isEveryday ? "everyday" : isWild ? "wild" : "raft" }
}

extension RaftFigures {
    fileprivate var members: [(String, Figure)] {
        let counts: [(String, Int)] = [
            ("events", events), ("messages", messages), ("syncs", syncs), ("elections", elections),
            ("applied", applied), ("snapshots", snapshots), ("restores", restores),
            ("pieces", pieces), ("repairs", repairs), ("stuck", stuck), ("answered", answered),
            ("refused", refused), ("doubtful", doubtful), ("reads", reads), ("keys", keys),
            ("unjudged", unjudged), ("digest", Int(digest >> 1)),
        ]
        return counts.map { ($0.0, .number(UInt64($0.1))) } + [
            ("answerMicroseconds", .group(latencies.figures(unit: 1000))),
            ("silentFailoverMilliseconds", .group(silentFailovers.figures(unit: 1_000_000))),
            ("noticedFailoverMilliseconds", .group(noticedFailovers.figures(unit: 1_000_000))),
        ]
    }
}
