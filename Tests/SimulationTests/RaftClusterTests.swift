import Foundation
import Simulation
import Testing

@Suite("Simulated Raft clusters")
struct RaftClusterTests {
    @Test("all invariants hold under all faults", arguments: [3, 5, 7])
    func holds(nodes: Int) {
        var plan = RaftCluster.Plan()
        plan.nodes = nodes
        plan.seconds = 5
        let report = RaftReport(plan, seeds: 4)
        #expect(
            report.failure == nil,
            "\(report.failure.map { "\($0.seed): \($0.violation)" } ?? "")"
        )
        #expect(report.figures.elections > 0 && report.figures.answered > 0)
        #expect(report.figures.keys > 0 && report.figures.unjudged == 0)
    }

    @Test("all invariants hold in random clusters")
    func wild() {
        var plan = RaftCluster.Plan()
        plan.isWild = true
        let report = RaftReport(plan, seeds: 8)
        #expect(
            report.failure == nil,
            "\(report.failure.map { "\($0.seed): \($0.violation)" } ?? "")"
        )
        #expect(report.figures.faults[.rest] > 0 && report.figures.faults[.gambit] > 0)
    }

    @Test("all invariants hold with real journals", arguments: [3, 5])
    func journals(nodes: Int) {
        var plan = RaftCluster.Plan()
        plan.nodes = nodes
        plan.isJournaled = true
        plan.seconds = 10
        plan.seed = 16
        let report = RaftReport(plan, seeds: 12)
        #expect(
            report.failure == nil,
            "\(report.failure.map { "\($0.seed): \($0.violation)" } ?? "")"
        )
        #expect(report.figures.faults[.crash] > 0 && report.figures.faults[.rot] > 0)
        #expect(report.figures.repairs > 0 && report.figures.restores > 0)
    }

    @Test("seeds that once found a bug pass")
    func found() throws {
        let folder = URL(filePath: #filePath).deletingLastPathComponent()
            .deletingLastPathComponent().deletingLastPathComponent()
        let file = folder.appending(path: "fixtures/seeds/raft.txt")
        let lines = try String(contentsOf: file, encoding: .utf8).split(separator: "\n")
        var count = 0
        for line in lines where line.hasPrefix("waggle-simulate raft ") {
            let command = line.split(separator: "#")[0]
            let words = command.split(separator: " ").map(String.init)
            func number(_ name: String) -> UInt64? {
                words.firstIndex(of: name).flatMap { UInt64(words[$0 + 1]) }
            }
            var plan = RaftCluster.Plan()
            plan.isWild = words.contains("--wild")
            plan.isJournaled = words.contains("--journals")
            plan.nodes = Int(number("--nodes") ?? 3)
            plan.seed = try #require(number("--seed"))
            plan.seconds = number("--seconds") ?? 30
            #expect(RaftReport(plan, seeds: 1).failure == nil, "\(line)")
            count += 1
        }
        #expect(count >= 2)
    }

    @Test("a log that does not start with the founding members is detected after others join")
    func hiddenFounders() throws {
        var plan = RaftCluster.Plan()
        plan.hidesFounders = true
        plan.faults = [.churn]
        plan.isCertain = true
        plan.seconds = 10
        let failure = try #require(RaftReport(plan, seeds: 2).failure)
        #expect(failure.violation.hasPrefix("I10: "), "\(failure.violation)")
        plan.hidesFounders = false
        #expect(RaftReport(plan, seeds: 2).failure == nil)
    }

    @Test("the same seed gives the same run", arguments: [false, true])
    func deterministic(isJournaled: Bool) {
        var plan = RaftCluster.Plan()
        plan.isJournaled = isJournaled
        plan.seconds = 5
        plan.isCertain = true
        let (first, second) = (RaftReport(plan, seeds: 2), RaftReport(plan, seeds: 2))
        #expect(first.document.json == second.document.json)
        plan.seed = 5
        #expect(RaftReport(plan, seeds: 2).document.json != first.document.json)
    }

    @Test("the document contains all invariants with their checks and violations")
    func document() throws {
        var plan = RaftCluster.Plan()
        plan.seconds = 5
        plan.isCertain = true
        let document = RaftReport(plan, seeds: 1).document
        for key in ["scenario", "seed", "nodes", "virtualSeconds", "faults", "figures"] {
            #expect(document[key] != nil, "\(key)")
        }
        let invariants = try #require(document["invariants"])
        for name in [
            "electionSafety", "leaderAppendOnly", "logMatching", "leaderCompleteness",
            "stateMachineSafety",
        ] {
            #expect(invariants[name]?["violations"]?.number == 0, "\(name)")
        }
        #expect(invariants["electionSafety"]?["checked"]?.number ?? 0 > 0)
        #expect(invariants["stateMachineSafety"]?["checked"]?.number ?? 0 > 0)
    }

    @Test("a document of several seeds is the sum of their documents")
    func documents() throws {
        var plan = RaftCluster.Plan()
        plan.seconds = 5
        var sum = RaftReport(plan, seeds: 1)
        plan.seed += 1
        sum.add(RaftReport(plan, seeds: 1))
        plan.seed -= 1
        #expect(sum.document.json == RaftReport(plan, seeds: 2).document.json)
    }

    @Test("every requested fault happens")
    func faults() {
        var plan = RaftCluster.Plan()
        plan.seconds = 30
        plan.isCertain = true
        let report = RaftReport(plan, seeds: 3)
        #expect(report.failure == nil)
        #expect(report.missing.isEmpty)
        #expect(report.figures.restores > 0)
    }

    @Test("without faults there is one election, and every operation is answered")
    func calm() {
        var plan = RaftCluster.Plan()
        plan.nodes = 5
        plan.seconds = 10
        plan.faults = []
        plan.isCertain = true
        let report = RaftReport(plan, seeds: 3)
        #expect(report.failure == nil)
        #expect(report.figures.elections == 3)
        #expect(report.figures.doubtful == 0)
    }
}
