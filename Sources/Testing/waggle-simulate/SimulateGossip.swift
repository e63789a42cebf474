import ArgumentParser
import Simulation
import Terminal

extension SimulateCommand {
    struct Gossip: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "gossip",
            abstract: "Compare gossip protocol settings under faults.",
            discussion: """
                Scenarios:
                \(Scenario.allCases.map { "  \($0.rawValue)  \($0.summary)" }.joined(separator: "\n"))
                Presets: \(Preset.all.map(\.name).joined(separator: ", ")).
                """
        )

        @Option(help: ArgumentHelp("Scenario.", valueName: "id"))
        var scenario = Scenario.crash.rawValue
        @Option(help: ArgumentHelp("Number of members, up to 2000.", valueName: "count"))
        var nodes: Int?
        @OptionGroup var options: SimulationOptions
        @Option(
            help: ArgumentHelp(
                "Number of crashes, broadcasts, restarts or grid cells.",
                valueName: "count"
            )
        )
        var cases: Int?
        @Flag(help: "Combine the results of all seeds.") var together = false
        @Flag(help: "Print time and memory used to stderr.") var cost = false

        func run() throws {
            let begun = ContinuousClock.now
            defer { if cost { Console.complain(SimulationCost.text(since: begun)) } }
            let (scenario, presets) = try checked()
            let sizes = Scenario.Sizes(nodes: nodes, loss: options.loss, cases: cases)
            var failed: String?
            var sum: RunReport?
            for number in 0..<UInt64(options.seeds) {
                let seed = options.seed &+ number
                let report = RunReport(scenario, sizes, seed: seed, presets: presets)
                if together {
                    if sum == nil { sum = report } else { sum?.add(report) }
                } else {
                    show(report)
                }
                if !report.isGood, failed == nil { failed = replay(seed, report) }
            }
            if let sum { show(sum) }
            if let failed { throw CommandFailure(.failed, what: "gossip", why: failed) }
        }

        private func show(_ report: RunReport) {
            Console.write(
                options.json.json ? report.document.json : SimulationView.text(of: report)
            )
        }

        private func wrong(_ why: String, _ advice: String) -> CommandFailure {
            SimulationOptions.wrong("gossip", why, advice)
        }

        private func checked() throws -> (Scenario, [Preset]) {
            guard let scenario = Scenario(named: scenario) else {
                let known = Scenario.allCases.map(\.rawValue).joined(separator: ", ")
                throw wrong("\(self.scenario): no such scenario", "use one of \(known)")
            }
            let presets = try options.presets(
                of: Preset.all,
                usual: Preset.usual,
                name: \.name,
                for: "gossip"
            )
            guard (2...2000).contains(nodes ?? 2) else {
                throw wrong("\(nodes ?? 0) nodes", "use from 2 to 2000")
            }
            guard (1...100_000).contains(cases ?? 1) else {
                throw wrong("invalid count", "use at least 1")
            }
            return (scenario, presets)
        }

        private func replay(_ seed: UInt64, _ report: RunReport) -> String {
            options.replay(
                "gossip",
                seed: seed,
                report.invariants,
                flags: [
                    ("--scenario", report.scenario.rawValue), ("--nodes", "\(report.nodes)"),
                    ("--cases", cases.map { "\($0)" }),
                ]
            )
        }
    }
}
