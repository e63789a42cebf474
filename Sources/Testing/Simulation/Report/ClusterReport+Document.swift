extension ClusterReport {
    /// Times from the first missing task until none was missing.
    package var recoveries: Samples {
        var samples = Samples()
        for recovery in figures.recoveries { samples.add(recovery.milliseconds) }
        return samples
    }

    /// The report for `--json`.
    package var document: Figure {
        func number(_ value: Int) -> Figure { .number(UInt64(max(0, value))) }
        let invariants = checked.map { entry in
            (
                entry.name,
                Figure.group([
                    ("checked", number(entry.count)), ("violations", number(entry.violations)),
                ])
            )
        }
        let violations = violation.map { violation in
            [
                Figure.group([
                    ("invariant", .text(violation.invariant.rawValue)),
                    ("text", .text(violation.text)),
                    ("transcript", .list(transcript.map { .text($0) })),
                ])
            ]
        }
        return .group([
            ("scenario", .text("cluster")), ("seed", .number(plan.seed)),
            ("nodes", number(plan.nodes)), ("services", number(plan.services)),
            ("tasks", number(plan.tasks)), ("strategy", .text(plan.strategy.rawValue)),
            ("virtualSeconds", .number(figures.virtualSeconds)),
            ("faults", .group(figures.events.map { ($0.word, number($0.count)) })),
            ("invariants", .group(invariants)), ("figures", figureGroup),
            ("perNode", .list(nodes.map(\.figure))),
            ("perService", .list(services.map(\.figure))),
            ("timelines", .list(timelines.flatMap(\.figures))),
            ("violations", .list(violations ?? [])),
        ])
    }

    private var figureGroup: Figure {
        func number(_ value: Int) -> Figure { .number(UInt64(max(0, value))) }
        return .group([
            ("tasksMoved", number(figures.moved)),
            ("recoveryMilliseconds", .group(recoveries.figures(unit: 1))),
            ("proposals", number(figures.proposals)), ("commands", number(figures.commands)),
            ("refused", number(figures.rejected)),
        ])
    }
}

extension ClusterReport.Node {
    var figure: Figure {
        .group([
            ("name", .text(name)), ("state", .text(state)), ("availability", .text(availability)),
            ("tasks", .number(UInt64(tasks))),
            ("reservedNanoCPUs", .number(UInt64(max(0, reservedNanoCPUs)))),
            ("reservedMemoryOctets", .number(UInt64(max(0, reservedMemoryBytes)))),
        ])
    }
}

extension ClusterReport.Service {
    var figure: Figure {
        .group([
            ("name", .text(name)), ("mode", .text(mode)), ("state", .text(state)),
            ("wanted", .number(UInt64(wanted))), ("running", .number(UInt64(running))),
            ("fewestOnANode", .number(UInt64(perNode.lowerBound))),
            ("mostOnANode", .number(UInt64(perNode.upperBound))),
        ])
    }
}

extension ClusterTimeline {
    var figures: [Figure] {
        steps.map { step in
            var members: [(String, Figure)] = [
                ("failure", .text(kind.rawValue)), ("what", .text(step.name)),
            ]
            switch step.measure {
            case .milliseconds(let time?): members.append(("milliseconds", .number(time)))
            case .milliseconds(nil): break
            case .tasks(let count): members.append(("tasks", .number(UInt64(count))))
            }
            return .group(members + [("reference", .text(step.reference))])
        }
    }
}
