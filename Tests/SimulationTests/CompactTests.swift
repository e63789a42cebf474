import Gossip
import Simulation
import Testing

/// Small runs of the compact model; `SimulateTests` and `make simulate` compare it with the full
/// one.
@Suite("Simulation: compact clusters")
struct CompactTests {
    private func report(
        _ scenario: Scenario,
        nodes: Int,
        cases: Int? = nil,
        loss: UInt32 = 0,
        seed: UInt64 = 1,
        _ presets: [Preset]
    ) -> RunReport {
        let sizes = Scenario.Sizes(nodes: nodes, loss: loss, cases: cases)
        return RunReport(scenario, sizes, seed: seed, presets: presets, model: .compact)
    }

    private func broken(_ report: RunReport) -> [RunReport.Invariant] {
        report.invariants.filter { $0.violations > 0 }
    }

    // MARK: Probe rounds

    @Test("a round contains every member once", arguments: [1, 2, 3, 12, 128, 1000, 4099])
    func round(count: Int) {
        let order = RoundOrder(count: count)
        for key in [0, 1, UInt64.max] {
            let members = (0..<count).map { order.member(at: $0, key: key) }
            #expect(members.sorted() == Array(0..<count))
        }
    }

    @Test("every member is equally likely at every position of a round")
    func evenRounds() {
        let order = RoundOrder(count: 16)
        var counts = [Int](repeating: 0, count: 16 * 16)
        for key in 0..<4096 as Range<UInt64> {
            for place in 0..<16 { counts[16 * place + order.member(at: place, key: key)] += 1 }
        }
        // 256 of each are expected, with a standard deviation of 15.5.
        #expect(counts.allSatisfy { (180...332).contains($0) })
        // The differences between neighbours are uniform too.
        var following = [Int](repeating: 0, count: 16)
        for key in 0..<4096 as Range<UInt64> {
            let step = order.member(at: 1, key: key) - order.member(at: 0, key: key)
            following[(step + 16) % 16] += 1
        }
        #expect(following[0] == 0)
        #expect(following[1...].allSatisfy { (200...346).contains($0) })
    }

    // MARK: Kolmogorov-Smirnov test

    private func samples(_ values: some Sequence<UInt64>) -> Samples {
        var samples = Samples()
        for value in values { samples.add(value) }
        return samples
    }

    @Test("the distance of two samples is the largest difference of their distributions")
    func distance() {
        let same = KolmogorovSmirnov(samples(1...500), samples(1...500))
        #expect(same.distance == 0)
        #expect(same.isSame)
        // 1.6276 * sqrt(2 / 500).
        #expect(same.critical == 1029)
        let apart = KolmogorovSmirnov(samples(1...50), samples(51...100))
        #expect(apart.distance == 10_000)
        #expect(!apart.isSame)
        // With 4 and 5 values: up to 2, three quarters of the left sample and a fifth of the
        // right.
        let few = KolmogorovSmirnov(samples([1, 2, 2, 9]), samples([2, 3, 4, 5, 6]))
        #expect(few.distance == 7500 - 2000)
    }

    @Test("with 500 values a shift by a seventh of the range is detected, by a twentieth not")
    func shift() {
        let values = samples(0..<500)
        #expect(!KolmogorovSmirnov(values, samples(70..<570)).isSame)
        #expect(KolmogorovSmirnov(values, samples(25..<525)).isSame)
    }

    // MARK: Clusters

    @Test("the same seed gives the same document, and another seed another one")
    func replay() {
        let first = report(.crash, nodes: 200, loss: 5, seed: 3, [.memberlist, .waggle])
        let again = report(.crash, nodes: 200, loss: 5, seed: 3, [.memberlist, .waggle])
        let other = report(.crash, nodes: 200, loss: 5, seed: 4, [.memberlist, .waggle])
        #expect(first.document.json == again.document.json)
        #expect(first.document.json != other.document.json)
    }

    @Test("a crashed node is drained within seconds and dead after its suspicion timeout")
    func crash() {
        let report = report(.crash, nodes: 128, cases: 8, [.memberlist, .waggle])
        #expect(broken(report) == [])
        let (memberlist, waggle) = (report.results[0].seen, report.results[1].seen)
        for seen in [memberlist, waggle] {
            #expect(seen.crashes == 8)
            #expect(seen.crashesMissed == 0)
            #expect(seen.falseSuspicions == 0)
            #expect(seen.strangersAtEnd == 0)
            // A failed probe and 4 * log10(128) probe intervals.
            #expect(seen.firstDead.quantile(thousandths: 1) >= 1_000_000 + 8_400_000)
            #expect(seen.firstDead.largest < 20_000_000)
            #expect(seen.deadEverywhere.largest < 2_000_000)
        }
        #expect(waggle.firstDegradation.count == 8)
        #expect(waggle.firstDegradation.largest < 8_000_000)
        #expect(waggle.degradationBroken == 0)
        #expect(memberlist.degradations == 0)
    }

    @Test("wrongly suspected members refute, and none is declared dead")
    func mistakes() throws {
        // With repeated pings, this loss leads to no suspicion.
        let impatient = try #require(Preset.named("without-patient-probes"))
        let report = report(.crash, nodes: 400, cases: 1, loss: 8, [.memberlist, impatient])
        #expect(broken(report) == [])
        #expect(report.faults[.drop] > 1000)
        for result in report.results {
            // All members see each mistake; few members are ever suspected.
            #expect(result.seen.falseSuspicions > 400)
            #expect(result.seen.falseDeaths == 0)
            #expect(result.seen.missingAtEnd == 0)
            #expect(result.seen.crashesMissed == 0)
        }
        let lossy = self.report(.crash, nodes: 400, cases: 1, loss: 27, [.waggle]).results[0].seen
        #expect(lossy.readmission.count > 0 && lossy.falseDeaths == 0)
    }

    @Test("more members than bits in a word can be subjects at the same time")
    func manySubjects() {
        let report = report(.crash, nodes: 256, cases: 100, [.waggle])
        #expect(broken(report) == [])
        let seen = report.results[0].seen
        #expect(seen.crashes == 100)
        #expect(seen.strangersAtEnd == 0)
        #expect(seen.falseDeaths == 0)
    }

    @Test("every preset runs the crash scenario")
    func presets() {
        let report = report(.crash, nodes: 64, cases: 2, loss: 2, Preset.all)
        #expect(report.results.count == Preset.all.count)
        for result in report.results {
            #expect(result.seen.crashes == 2)
            #expect(result.seen.firstDead.count == 2)
            #expect(
                result.preset.rules.extensions.contains(.degrade) == (result.seen.degradations > 0)
            )
        }
    }

    @Test("a broadcast reaches all or nearly all members")
    func broadcast() {
        let seen = report(.broadcast, nodes: 99, cases: 50, [.memberlist]).results[0].seen
        #expect(seen.broadcasts == 50)
        #expect(seen.broadcastsMissed <= 6)
        #expect((300_000...400_000).contains(seen.reached50.quantile(thousandths: 500)))
        #expect((600_000...780_000).contains(seen.reachedAll.quantile(thousandths: 500)))
        #expect(seen.probeDatagrams == 0)
    }

    @Test("an idle cluster sends one ping and one ack per node and second")
    func idle() throws {
        var episode = Episode(nodes: 128, seed: 1, milliseconds: 60_000)
        episode.healsAtEnd = false
        let (compact, faults) = Model.compact.run(episode, by: .memberlist)
        let (full, _) = Model.full.run(episode, by: .memberlist)
        #expect(faults.happened.isEmpty)
        #expect(compact.gossipDatagrams == 0)
        // 128 nodes with 60 probes each.
        #expect(compact.probeDatagrams == 2 * 128 * 60)
        #expect(full.probeDatagrams == compact.probeDatagrams)
        let apart = Int(full.probeBytes) - Int(compact.probeBytes)
        #expect(abs(apart) * 100 <= Int(full.probeBytes))
    }

    // MARK: Models

    @Test("the compact model runs crashes and broadcasts, and is the default above 2,000 nodes")
    func models() {
        let compact = Scenario.allCases.filter { Model.compact.plays($0) }
        #expect(compact == [.crash, .broadcast])
        #expect(Scenario.allCases.allSatisfy { Model.full.plays($0) })
        #expect(Model.usual(nodes: 2000) == .full)
        #expect(Model.usual(nodes: 2001) == .compact)
    }

    @Test("a comparison detects different models and is reproducible")
    func comparison() throws {
        let sizes = Scenario.Sizes(nodes: 48, cases: 4)
        func compare() -> Equivalence {
            Equivalence(.crash, sizes, seed: 7, seeds: 3, presets: [.waggle])
        }
        let report = compare()
        #expect(report.isGood)
        #expect(report.comparisons.map(\.name).contains("first drain"))
        let figures = try #require(report.document["invariants"]?["modelsAgree"])
        #expect(figures["checked"]?.number == UInt64(report.comparisons.count))
        #expect(report.document.json == compare().document.json)
        let first = try #require(report.comparisons.first)
        #expect(first.counts.full == 12)
        #expect(first.counts.compact == 12)
    }
}
