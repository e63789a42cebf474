import Gossip
import Simulation
import Testing

/// Small clusters with tables; Sources/Benchmarks/README.md has figures of larger ones.
@Suite("Simulation: tables")
struct TableTests {
    private func report(
        _ scenario: TableScenario,
        nodes: Int,
        records: Int,
        seed: UInt64 = 1,
        _ presets: [TablePreset],
        _ change: (inout TableScenario.Sizes) -> Void = { _ in }
    ) -> TableReport {
        var sizes = TableScenario.Sizes()
        sizes.nodes = nodes
        sizes.records = records
        change(&sizes)
        return TableReport(scenario, sizes, seed: seed, presets: presets)
    }

    private func broken(_ report: TableReport) -> [RunReport.Invariant] {
        report.invariants.filter { $0.violations > 0 }
    }

    @Test("the same seed gives the same document, and another seed another one")
    func replay() {
        let presets = [TablePreset.networkDB, .waggle]
        let first = report(.churn, nodes: 8, records: 40, seed: 3, presets) { $0.seconds = 20 }
        let again = report(.churn, nodes: 8, records: 40, seed: 3, presets) { $0.seconds = 20 }
        let other = report(.churn, nodes: 8, records: 40, seed: 4, presets) { $0.seconds = 20 }
        #expect(first.document.json == again.document.json)
        #expect(first.document.json != other.document.json)
    }

    @Test(
        "200 records reach five NetworkDB nodes in 8 s, as recorded, and ours at once"
    )
    func burst() {
        let report = report(.burst, nodes: 5, records: 200, [.networkDB, .waggle])
        #expect(broken(report) == [])
        let (peers, ours) = (report.results[0].seen, report.results[1].seen)
        // One datagram with five records every 200 ms; 24.7 records per second were measured.
        #expect((7000...15_000).contains(peers.lastComplete.largest))
        #expect(ours.lastComplete.largest < 100)
        #expect(ours.bytes < peers.bytes)
    }

    @Test(
        "many records reach plain NetworkDB nodes as soon as ours",
        arguments: TablePreset.mixed
    )
    func mixes(_ preset: TablePreset) {
        let report = report(.burst, nodes: 20, records: 200, seed: 2, [preset, .networkDB])
        #expect(broken(report) == [])
        let (mixed, peers) = (report.results[0].seen, report.results[1].seen)
        #expect(mixed.lastComplete.largest < 100)
        #expect(peers.lastComplete.largest > 5000)
        #expect(mixed.bytes < peers.bytes)
    }

    @Test("lost changes are repaired during constant writes")
    func sustained() {
        let report = report(.sustained, nodes: 20, records: 100, [.waggle]) {
            $0.loss = 30
            $0.updates = 20_000
            $0.seconds = 30
        }
        #expect(broken(report) == [])
        #expect(report.happened[.drop] > 1000)
        #expect(report.results[0].seen.untold == 0)
        #expect(report.results[0].seen.reachedAll.quantile(thousandths: 500) < 100_000)
    }

    @Test("the traffic of idle nodes does not depend on the size of the tables")
    func idle() {
        let few = report(.idle, nodes: 10, records: 10, [.waggle]) { $0.seconds = 40 }
        let many = report(.idle, nodes: 10, records: 1000, [.waggle]) { $0.seconds = 40 }
        #expect(broken(few) == [] && broken(many) == [])
        let (less, more) = (few.results[0].seen, many.results[0].seen)
        #expect(more.perNodeSecond(more.bytes) <= less.perNodeSecond(less.bytes) + 5)
        #expect(more.perNodeSecond(more.bytes) < 400)
    }

    @Test(
        "after a partition every record is there, and no other",
        arguments: 0..<4
    )
    func partition(kind: Int) {
        let report = report(.partition, nodes: 12, records: 120, [.waggle]) { $0.kind = kind }
        #expect(broken(report) == [])
        #expect(report.happened[.crossedTombstone] > 0)
    }

    @Test("a restarted node has its records, and a node that replaces another has none")
    func restarts() {
        for kind in [0, 1] {
            let report = report(.rollingRestart, nodes: 10, records: 50, [.waggle]) {
                $0.kind = kind
            }
            #expect(broken(report) == [])
            #expect(report.happened[.restart] == 5)
        }
    }

    @Test(
        "a node that is killed repeatedly has all its records in the end",
        arguments: [1, 2, 3, 4]
    )
    func shortRuns(seed: UInt64) {
        let report = report(.rollingRestart, nodes: 10, records: 50, seed: seed, [.waggle]) {
            $0.kind = 3
            $0.loss = 20
        }
        #expect(broken(report) == [])
        #expect(report.happened[.restart] == 25 && report.happened[.crash] == 25)
    }

    @Test("announced restarts lose no record on any node")
    func knownRestarts() {
        let report = report(.rollingRestart, nodes: 10, records: 50, [.waggle]) { $0.kind = 2 }
        #expect(broken(report) == [])
        #expect(report.happened[.terminate] == 5 && report.happened[.restart] == 5)
        let seen = report.results[0].seen
        #expect(seen.restartsReceived >= 40)
        #expect(seen.falseDeletions == 0)
        #expect(seen.hiddenNanoseconds == 0)
    }

    @Test(
        "late messages of an earlier run do not undo changes of the next one",
        arguments: [1, 2, 3]
    )
    func earlierRuns(seed: UInt64) {
        // Processes that lose their Lamport times, like those of Docker.
        let report = report(.rollingRestart, nodes: 32, records: 320, seed: seed, [.waggle]) {
            $0.kind = 2
        }
        #expect(broken(report) == [])
        #expect(report.results[0].seen.backwards == 0)
        #expect(report.results[0].seen.falseDeletions == 0)
    }

    @Test("nodes that join through one seed know each other within a second")
    func boots() throws {
        let slow = try #require(TablePreset.named("without-parallel-sync"))
        let report = report(.boot, nodes: 80, records: 1, [.waggle, slow])
        #expect(broken(report) == [])
        let (ours, without) = (report.results[0].seen, report.results[1].seen)
        #expect(ours.settled.largest < 1000)
        #expect(without.settled.largest > ours.settled.largest)
    }

    @Test("a node that attaches downloads the table once")
    func attaches() {
        // The difference between the runs is the table's size, without the constant part.
        let one = report(.attachStorm, nodes: 20, records: 400, [.waggle]).results[0].seen
        let two = report(.attachStorm, nodes: 20, records: 800, [.waggle]).results[0].seen
        let table = two.streamBytes - one.streamBytes
        #expect(table > 0 && 100 * one.streamBytes <= 115 * table)
    }

    // MARK: Oracle

    private func oracle() -> (TableOracle, [TableOracle.Shown]) {
        var oracle = TableOracle(machines: 3, networks: 1, records: 4)
        for machine in 0..<3 {
            oracle.came(machine, run: 0)
            oracle.attached(machine, to: 0, at: 0)
        }
        var shown: [TableOracle.Shown] = []
        for record in 0..<3 {
            let version = oracle.wrote(record, record, in: 0, at: 1)
            shown.append(TableOracle.Shown(record: record, version: version, machine: record))
        }
        return (oracle, shown)
    }

    @Test("the oracle detects a lost record and an outdated one")
    func plantedLoss() {
        var (oracle, shown) = oracle()
        #expect(oracle.judge(1, shown) == TableOracle.Verdict(checked: 3))
        #expect(oracle.judge(1, Array(shown.dropFirst())).lost == 1)
        _ = oracle.wrote(2, 2, in: 0, at: 2)
        #expect(oracle.judge(1, shown).lost == 1)
        // A recent write may still be in transit.
        #expect(oracle.judge(1, shown, settled: 1).lost == 0)
    }

    @Test("the oracle detects records of deletions, dead nodes and detached networks")
    func plantedZombie() {
        let (oracle, shown) = oracle()
        var deleted = oracle
        _ = deleted.deleted(0, at: 2)
        #expect(deleted.judge(1, shown).zombies == 1)
        var gone = oracle
        gone.went(0)
        #expect(gone.judge(1, shown).zombies == 1)
        var detached = oracle
        detached.detached(0, from: 0, at: 2)
        #expect(detached.judge(1, shown).zombies == 1)
        #expect(detached.judge(0, shown).zombies == 3)
        #expect(oracle.judge(1, shown + shown.prefix(1)).zombies == 1)
        let stranger = TableOracle.Shown(record: 3, version: 1, machine: 0)
        #expect(oracle.judge(1, shown + [stranger]).zombies == 1)
    }

    @Test("a run that loses a record reports it with a way to replay it")
    func plantedLossInARun() {
        // The oracle checks too early: nodes that join a partitioned cluster have not got the
        // records yet.
        var episode = TableEpisode(nodes: 4, records: 4, seed: 1, milliseconds: 3000)
        episode.initial = [0, 1, 2, 3]
        episode.add(.fault(.side(3, 1)), at: 0)
        episode.add(.fault(.wall(from: 0, to: 1, stands: true)), at: 0)
        episode.add(.fault(.wall(from: 1, to: 0, stands: true)), at: 0)
        episode.add(.write(0, [0]), at: 100)
        episode.add(.delete(1, [1]), at: 100)
        let seen = episode.run(by: .waggle).seen
        #expect(seen.judged.lost == 1)
        #expect(seen.judged.zombies == 1)
    }
}
