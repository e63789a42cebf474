import ArgumentParser
import Base
import FoundationEssentials
import Simulation
import Terminal

extension SimulateCommand {
    struct Cluster: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "cluster",
            abstract:
                "Simulate a swarm's services, nodes and faults, and check every change.",
            discussion: """
                Runs the production leader in virtual time. After the events all faults end, and the cluster has
                to reach the state that its services specify.
                An events file has one event per line after its time, such as '12s crash node-3' or
                '1.5m scale service-1 5'; '#' starts a comment:
                \(ClusterScript.forms.map { "  TIME \($0)" }.joined(separator: "\n"))
                Nodes are named node-1, node-2 and so on, services service-1, service-2 and so on.
                """
        )

        @Option(help: ArgumentHelp("Number of nodes, up to 1000.", valueName: "count"))
        var nodes = 10
        @Option(help: ArgumentHelp("Initial number of services, up to 1000.", valueName: "count"))
        var services = 5
        @Option(
            help: ArgumentHelp("Total number of tasks, up to 20000.", valueName: "count")
        )
        var tasks = 50
        @Option(
            help: ArgumentHelp("Placement strategy: spread, binpack or random.", valueName: "name")
        )
        var strategy = ClusterPlan.Strategy.spread.rawValue
        @Option(help: ArgumentHelp("Events file, random or none.", valueName: "file"))
        var events = "random"
        @Option(help: ArgumentHelp("Seed, a 64-bit number.", valueName: "number"))
        var seed: UInt64 = 1
        @Option(help: ArgumentHelp("Number of consecutive seeds to run.", valueName: "count"))
        var seeds = 1
        @Option(help: ArgumentHelp("Virtual seconds with events, up to 86400.", valueName: "count"))
        var seconds: UInt64 = 120
        @Flag(help: "Let the seed choose sizes, service types and faults of the managers' log.")
        var wild = false
        @Option(help: ArgumentHelp("Plot tasks per node over time.", valueName: "file"))
        var svg: String?
        @OptionGroup var json: JSONFlag

        func run() throws {
            var plan = try plan()
            var failed: (seed: UInt64, violation: String)?
            let timelines = wild ? [] : ClusterTimeline.all(seed: seed)
            for number in 0..<UInt64(seeds) {
                plan.seed = seed &+ number
                let world = ClusterWorld(plan)
                world.run()
                let report = ClusterReport(world, timelines: number == 0 ? timelines : [])
                Console.write(json.json ? report.document.json : SimulationView.text(of: report))
                if number == 0, let svg { try draw(world, to: svg) }
                guard let violation = report.violation else { continue }
                if !json.json { Console.write(report.transcript.joined(separator: "\n")) }
                if failed == nil { failed = (plan.seed, violation.text) }
            }
            guard let failed else { return }
            throw CommandFailure(
                .failed,
                what: "cluster",
                why: "\(failed.violation); replay with '\(replay(failed.seed))'"
            )
        }

        private func draw(_ world: ClusterWorld, to path: String) throws {
            let data = Data(ClusterPicture.svg(of: world).utf8)
            guard FileManager.default.createFile(atPath: path, contents: data) else {
                throw CommandFailure(
                    .failed,
                    what: "cluster",
                    why: "\(path): cannot be written",
                    advice: "specify a file in a writable directory"
                )
            }
        }

        private func wrong(_ why: String, _ advice: String) -> CommandFailure {
            CommandFailure(.usage, what: "cluster", why: why, advice: advice)
        }

        private func plan() throws -> ClusterPlan {
            guard (1...ClusterPlan.nodesMax).contains(nodes) else {
                throw wrong("\(nodes) nodes", "give from 1 to \(ClusterPlan.nodesMax)")
            }
            guard (1...1000).contains(services) else {
                throw wrong("\(services) services", "give from 1 to 1000")
            }
            guard (0...ClusterPlan.tasksMax).contains(tasks) else {
                throw wrong("\(tasks) tasks", "give from 0 to \(ClusterPlan.tasksMax)")
            }
            guard let strategy = ClusterPlan.Strategy(named: strategy) else {
                throw wrong("\(self.strategy): no such strategy", "use spread, binpack or random")
            }
            guard (1...1_000_000).contains(seeds), (1...86_400).contains(seconds) else {
                throw wrong("invalid count", "see --help")
            }
            var plan = ClusterPlan()
            plan.nodes = nodes
            plan.services = services
            plan.tasks = tasks
            plan.strategy = strategy
            plan.seed = seed
            plan.seconds = seconds
            plan.isWild = wild
            switch events {
            case "random": plan.events = .random
            case "none": plan.events = .none
            default: plan.events = .script(try script(for: plan))
            }
            return plan
        }

        private func script(for plan: ClusterPlan) throws -> [ClusterEvent] {
            if wild { throw wrong("--wild with an events file", "leave one of them out") }
            let text = try Console.text(events, bytesMax: 1 << 20)
            do throws(ClusterScript.Fault) {
                return try ClusterScript.parse(text, for: plan)
            } catch {
                throw CommandFailure(
                    .usage,
                    what: "cluster",
                    why: "\(events):\(error.line): \(error.message)"
                )
            }
        }

        private func replay(_ seed: UInt64) -> String {
            if wild { return "waggle-simulate cluster --wild --events \(events) --seed \(seed)" }
            return
                "waggle-simulate cluster --nodes \(nodes) --services \(services) --tasks \(tasks) "
                + "--strategy \(strategy) --events \(events) --seconds \(seconds) --seed \(seed)"
        }
    }
}

extension SimulationView {
    static func text(of report: ClusterReport) -> String {
        var nodes = Table(["node", "state", "takes tasks", "tasks", "CPUs", "memory"])
        for node in report.nodes {
            nodes.add([
                node.name, node.state, node.availability == "active" ? "yes" : node.availability,
                "\(node.tasks)", hundredths(node.reservedNanoCPUs / 10_000_000),
                "\(node.reservedMemoryBytes >> 20) MiB",
            ])
        }
        var services = Table(["service", "mode", "tasks", "on a node", "state"])
        for service in report.services {
            services.add([
                service.name, service.mode, "\(service.running)/\(service.wanted)",
                "\(service.perNode.lowerBound) to \(service.perNode.upperBound)", service.state,
            ])
        }
        let faults = report.figures.events.map { "\($0.count) \($0.word)" }
        let recoveries = report.recoveries
        let checks = report.checked.map(\.count).reduce(0, +)
        return """
            \(report.plan.nodes) nodes, \(report.figures.virtualSeconds) s of virtual time, \
            seed \(report.plan.seed)
            \(nodes.text)

            \(services.text)

            events: \(faults.isEmpty ? "none" : faults.joined(separator: ", "))
            tasks moved to another node: \(report.figures.moved)
            until no task lacked, ms: median \(recoveries.quantile(thousandths: 500)), \
            most \(recoveries.largest), \(recoveries.count) times\
            \(timelines(report.timelines))
            \(report.violation.map { "violated: \($0.text)" } ?? "\(checks) checks, all held")
            """
    }

    private static func hundredths(_ number: Int64) -> String {
        let rest = number % 100
        return "\(number / 100).\(rest < 10 ? "0" : "")\(rest)"
    }

    private static func timelines(_ timelines: [ClusterTimeline]) -> String {
        if timelines.isEmpty { return "" }
        var table = Table(["failure", "", "here", "reference"])
        for timeline in timelines {
            for step in timeline.steps {
                let here =
                    switch step.measure {
                    case .milliseconds(let time?): "\(hundredths(Int64(time / 10))) s"
                    case .milliseconds(nil): "never"
                    case .tasks(let count): "\(count)"
                    }
                table.add([timeline.kind.text, step.name, here, step.reference])
            }
        }
        return "\n\n\(table.text)\n"
    }
}

extension ClusterTimeline.Kind {
    fileprivate var text: String {
        switch self {
        case .workerDies: "a worker dies"
        case .leaderDies: "the leader dies"
        case .workerIsolated: "a worker is cut off"
        case .badImage: "a bad image"
        case .drain: "a drain"
        }
    }
}
