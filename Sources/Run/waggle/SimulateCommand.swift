import ArgumentParser
import Simulation

struct SimulateCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "simulate",
        abstract: "Simulate clusters in virtual time; equal seeds give equal runs.",
        subcommands: [Gossip.self, Tables.self, Raft.self, Cluster.self]
    )

    func run() throws { throw ValidationError("gossip, tables, raft or cluster is missing") }

    struct Gossip: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "gossip",
            abstract: "Compare gossip protocol settings under faults.",
            discussion: """
                Scenarios:
                \(Scenario.allCases.map { "  \($0.rawValue)  \($0.summary)" }.joined(separator: "\n"))
                Presets: \(Preset.all.map(\.name).joined(separator: ", ")).
                Models: full runs the production engine in up to 2000 nodes; compact runs a smaller model in
                32 to 100000 nodes, for D1 and S1 only, and is the default above 2000 nodes; both compares
                the two on --seeds seeds each.
                """
        )

        @Option(help: ArgumentHelp("Scenario.", valueName: "id"))
        var scenario = Scenario.crash.rawValue
        @Option(help: ArgumentHelp("Number of members, up to 100000.", valueName: "count"))
        var nodes: Int?
        @Option(help: ArgumentHelp("Model: full, compact or both.", valueName: "name"))
        var model: String?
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
            guard let model = try chosenModel(for: scenario) else {
                try compare(scenario, sizes, presets)
                return
            }
            var failed: String?
            var sum: RunReport?
            for number in 0..<UInt64(options.seeds) {
                let seed = options.seed &+ number
                let report = RunReport(scenario, sizes, seed: seed, presets: presets, model: model)
                if together {
                    if sum == nil { sum = report } else { sum?.add(report) }
                } else {
                    show(report)
                }
                if !report.isGood, failed == nil { failed = replay(seed, report) }
            }
            if let sum { show(sum) }
            if let failed { throw CommandFailure(.failed, what: "simulate gossip", why: failed) }
        }

        private func show(_ report: RunReport) {
            Console.write(
                options.json.json ? report.document.json : SimulationView.text(of: report)
            )
        }

        private func wrong(_ why: String, _ advice: String) -> CommandFailure {
            SimulationOptions.wrong("simulate gossip", why, advice)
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
                for: "simulate gossip"
            )
            guard (1...100_000).contains(cases ?? 1) else {
                throw wrong("invalid count", "use at least 1")
            }
            return (scenario, presets)
        }

        /// The model to run; nil for both.
        private func chosenModel(for scenario: Scenario) throws -> Model? {
            let nodes = nodes ?? scenario.nodesUsual
            let isBoth = model == "both"
            guard
                let chosen = isBoth
                    ? .compact : model.map(Model.init(rawValue:)) ?? .usual(nodes: nodes)
            else {
                throw wrong("\(model ?? ""): no such model", "use one of full, compact, both")
            }
            for model in isBoth ? Model.allCases : [chosen] {
                guard model.plays(scenario) else {
                    let known = Scenario.allCases.filter(model.plays).map(\.rawValue)
                    throw wrong(
                        "the \(model.rawValue) model does not support \(scenario.rawValue)",
                        "use one of \(known.joined(separator: ", ")), or fewer nodes"
                    )
                }
                guard model.nodes.contains(nodes) else {
                    let (least, most) = (model.nodes.lowerBound, model.nodes.upperBound)
                    throw wrong(
                        "\(nodes) nodes",
                        "use from \(least) to \(most) for the \(model.rawValue) model"
                    )
                }
            }
            return isBoth ? nil : chosen
        }

        /// Compares the compact model with the full one.
        private func compare(
            _ scenario: Scenario,
            _ sizes: Scenario.Sizes,
            _ presets: [Preset]
        ) throws {
            let report = Equivalence(
                scenario,
                sizes,
                seed: options.seed,
                seeds: options.seeds,
                presets: presets
            )
            Console.write(
                options.json.json ? report.document.json : SimulationView.text(of: report)
            )
            guard !report.isGood else { return }
            let apart = report.comparisons.filter { !$0.holds }.map { "\($0.preset): \($0.name)" }
            let why = "the models differ in \(apart.joined(separator: ", "))"
            throw CommandFailure(.failed, what: "simulate gossip", why: why)
        }

        private func replay(_ seed: UInt64, _ report: RunReport) -> String {
            options.replay(
                "simulate gossip",
                seed: seed,
                report.invariants,
                flags: [
                    ("--scenario", report.scenario.rawValue), ("--nodes", "\(report.nodes)"),
                    ("--cases", cases.map { "\($0)" }), ("--model", model),
                ]
            )
        }
    }
}
