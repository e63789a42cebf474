import Gossip
import Simulation
import Testing

/// Small runs of the production engine; `SimulateTests` has larger ones.
@Suite("Simulation: gossip clusters")
struct GossipClusterTests {
    private func report(
        _ scenario: Scenario,
        nodes: Int,
        cases: Int? = nil,
        loss: UInt32 = 0,
        seed: UInt64 = 1,
        _ presets: [Preset]
    ) -> RunReport {
        let sizes = Scenario.Sizes(nodes: nodes, loss: loss, cases: cases)
        return RunReport(scenario, sizes, seed: seed, presets: presets)
    }

    private func broken(_ report: RunReport) -> [RunReport.Invariant] {
        report.invariants.filter { $0.violations > 0 }
    }

    @Test("the same seed gives the same document, and another seed another one")
    func replay() {
        let first = report(.crash, nodes: 24, seed: 3, [.memberlist, .waggle]).document.json
        let again = report(.crash, nodes: 24, seed: 3, [.memberlist, .waggle]).document.json
        let other = report(.crash, nodes: 24, seed: 4, [.memberlist, .waggle]).document.json
        #expect(first == again)
        #expect(first != other)
    }

    @Test("results of several seeds are summed")
    func together() {
        var sum = report(.crash, nodes: 16, cases: 2, seed: 1, [.memberlist, .waggle])
        let next = report(.crash, nodes: 16, cases: 2, seed: 2, [.memberlist, .waggle])
        let first = sum.results[1].seen
        sum.add(next)
        #expect(sum.seeds == 2)
        #expect(sum.faults[.crash] == 8)
        let seen = sum.results[1].seen
        #expect(seen.crashes == 4)
        #expect(
            seen.firstDead.sorted
                == (first.firstDead.sorted + next.results[1].seen.firstDead.sorted).sorted()
        )
        #expect(sum.document["seeds"]?.number == 2)
    }

    @Test("a preset has the same result alone and next to others")
    func besides() throws {
        let beside = report(.crash, nodes: 16, [.swim, .waggle]).document["figures"]?["waggle"]
        let alone = report(.crash, nodes: 16, [.waggle]).document["figures"]?["waggle"]
        let figures = try #require(alone)
        #expect(beside?.json == figures.json)
    }

    @Test("a crashed node is drained within seconds and dead after its suspicion timeout")
    func crash() {
        let report = report(.crash, nodes: 32, cases: 2, [.memberlist, .waggle])
        #expect(broken(report) == [])
        let (memberlist, waggle) = (report.results[0].seen, report.results[1].seen)
        for seen in [memberlist, waggle] {
            #expect(seen.crashes == 2)
            #expect(seen.crashesMissed == 0)
            #expect(seen.falseDeaths == 0)
            // At least a failed probe and 4 * log10(32) probe intervals.
            #expect(seen.firstDead.quantile(thousandths: 1) >= 1_000_000 + 6_000_000)
            #expect(seen.firstDead.largest < 20_000_000)
            #expect(seen.deadEverywhere.largest < 2_000_000)
        }
        #expect(waggle.firstDegradation.largest < 8_000_000)
        #expect(waggle.firstDegradation.count == 2)
        #expect(memberlist.degradations == 0)
    }

    @Test("a crash is detected with 10 % loss")
    func lossyCrash() {
        let report = report(.crash, nodes: 16, loss: 10, [.waggle])
        #expect(broken(report) == [])
        #expect(report.faults[.drop] > 100)
        #expect(report.results[0].seen.crashesMissed == 0)
    }

    @Test("blocked nodes suspect others; SWIM declares them dead, our preset does not")
    func blocked() {
        // Blocks longer than SWIM's suspicion timeout, with short gaps.
        var episode = Episode(nodes: 32, seed: 2, milliseconds: 100_000)
        episode.degraded = [3, 9, 20, 31]
        episode.watchesViews = true
        episode.graceMilliseconds = 90_000
        for at in stride(from: UInt64(5000), to: 80_000, by: 16_448) {
            for node in episode.degraded.sorted() {
                episode.add(.block(node), at: at)
                episode.add(.unblock(node), at: at + 16_384)
            }
        }
        episode.arrange()
        let seen = [Preset.swim, .waggle].map { episode.run(by: $0).seen }
        #expect(seen[0].falseDeaths > 0)
        #expect(seen[1].falseDeaths == 0)
        #expect(seen[1].missingAtEnd == 0)
        #expect(seen[1].degradationBroken == 0)
    }

    @Test("a partitioned cluster merges again with our preset, but not with memberlist's")
    func partition() throws {
        let report = report(.partition, nodes: 16, [.memberlist, .waggle])
        #expect(broken(report) == [])
        #expect(report.faults[.walled] > 0)
        #expect(report.results[0].seen.missingAtEnd == 128)
        #expect(report.results[1].seen.missingAtEnd == 0)
        #expect(report.results[1].seen.fullView.largest < 60_000)
    }

    @Test("restarted nodes are members again, and no other member is lost")
    func rollingRestart() {
        let report = report(.rollingRestart, nodes: 16, cases: 8, [.waggle])
        #expect(broken(report) == [])
        let seen = report.results[0].seen
        #expect(report.faults[.restart] == 8)
        #expect(seen.falseDeaths == 0)
        #expect(seen.runsWithoutFullView == 0)
    }

    @Test(
        "a cluster is complete after mass restarts, join storms and churn",
        arguments: [
            Scenario.massRestart, .joinStorm, .churn, .starvation, .threshold,
        ]
    )
    func others(scenario: Scenario) {
        let report = report(scenario, nodes: 20, cases: 1, [.waggle])
        #expect(broken(report) == [])
        #expect(report.results[0].seen.missingAtEnd == 0)
        #expect(report.results[0].seen.events > 1000)
    }

    @Test("a broadcast reaches all or nearly all members")
    func broadcast() {
        let seen = report(.broadcast, nodes: 99, cases: 25, [.memberlist]).results[0].seen
        #expect(seen.broadcasts == 25)
        #expect(seen.broadcastsMissed <= 4)
        #expect((300_000...400_000).contains(seen.reached50.quantile(thousandths: 500)))
        #expect((600_000...780_000).contains(seen.reachedAll.quantile(thousandths: 500)))
    }

    @Test("sampled datagrams survive encoding and decoding")
    func codec() {
        let seen = report(.massRestart, nodes: 16, [.waggle]).results[0].seen
        #expect(seen.codecChecked > 50)
        #expect(seen.codecBroken == 0)
    }

    @Test("a run without its fault is not successful")
    func absentFault() {
        let report = report(.crash, nodes: 8, cases: 1, loss: 0, [.waggle])
        #expect(report.invariants.first { $0.name == "faultsHappened" }?.checked == 1)
        #expect(report.isGood)
        let idle = Episode(nodes: 4, seed: 1, milliseconds: 1000).run(by: .waggle)
        #expect(idle.faults.happened.isEmpty)
        #expect(idle.seen.pairsChecked == 12)
    }

    @Test("a single blocked node suspects others, and with SWIM refutations arrive too late")
    func loneBlock() {
        var episode = Episode(nodes: 128, seed: 5, milliseconds: 95_000)
        episode.degraded = [77]
        for at in stride(from: UInt64(5000), to: 70_000, by: 16_448) {
            episode.add(.block(77), at: at)
            episode.add(.unblock(77), at: at + 16_384)
        }
        episode.arrange()
        let seen = [Preset.swim, .lifeguard, .waggle].map { episode.run(by: $0).seen }
        // Four blocks; all but the last are followed by another one that delays the refutation.
        #expect((1...3).contains(seen[0].falseDeaths))
        #expect(seen[0].falseDeathsAtHealthy == 0)
        #expect(seen[1].falseDeaths == 0)
        #expect(seen[2].falseDeaths == 0)
    }

    @Test("nodes reachable only by streams stay alive")
    func streamsOnly() {
        let report = report(.streamsOnly, nodes: 32, [.memberlist, .waggle])
        #expect(broken(report) == [])
        #expect(report.faults[.noDatagrams] == 4)
        #expect(report.faults[.walled] > 100)
        for (preset, seen) in report.results {
            #expect(seen.answeredOverStreams > 50, "\(preset.name)")
            #expect(seen.reportedAsBlocked > 0, "\(preset.name)")
            #expect(seen.falseDeaths == 0, "\(preset.name)")
        }
    }

    @Test(
        "a cluster recovers after a quarter of it received nothing for half a minute"
    )
    func oneWay() {
        let report = report(.oneWay, nodes: 32, [.waggle])
        #expect(broken(report) == [])
        #expect(report.faults[.partition] == 1)
        #expect(report.faults[.oneWay] > 100)
        #expect(report.results[0].seen.missingAtEnd == 0)
        #expect(report.results[0].seen.runsWithoutFullView == 0)
    }

    @Test("clock changes, suspended machines and duplicated datagrams cause no death")
    func clocks() {
        let report = report(.clocks, nodes: 32, [.waggle])
        #expect(broken(report) == [])
        for fault in [FaultName.setClock, .jump, .duplicate, .restart] {
            #expect(report.faults[fault] > 0, "\(fault)")
        }
        #expect(report.results[0].seen.falseDeaths == 0)
        #expect(report.results[0].seen.missingAtEnd == 0)
    }

    @Test("a change of the wall clock has no effect on a running node")
    func wallClock() throws {
        var episode = Episode(nodes: 16, seed: 8, milliseconds: 60_000)
        episode.add(.crash(3), at: 20_000)
        var other = episode
        for node in 0..<16 {
            other.add(.setClock(node, seconds: node % 2 == 0 ? 5000 : -5000), at: 9)
        }
        other.arrange()
        let plain = episode.run(by: .waggle)
        let set = other.run(by: .waggle)
        #expect(set.faults[.setClock] == 16)
        // Apart from the events that set the clocks.
        #expect(set.seen.events == plain.seen.events + 16)
        #expect(set.seen.probeBytes == plain.seen.probeBytes)
        #expect(set.seen.gossipBytes == plain.seen.gossipBytes)
        #expect(set.seen.viewChanges == plain.seen.viewChanges)
        #expect(set.seen.firstDead.largest == plain.seen.firstDead.largest)
    }

    @Test("names map back to their nodes and are as evenly distributed as real ones")
    func names() throws {
        var names: Set<NodeName> = []
        for node in stride(from: 0, to: SimulatedName.nodesMax, by: 97) {
            for identity in [0, 1, 700] {
                let name = SimulatedName.name(node, identity: identity)
                try #require(SimulatedName.node(name) == node)
                names.insert(name)
            }
        }
        #expect(names.count == 3 * 1031)
        // Most of the sixteen digits occur at every position.
        let digits = (0..<12).map { place in
            Set((0..<64).map { SimulatedName.name($0).bytes[place] })
        }
        #expect(digits.allSatisfy { $0.count > 8 })
    }

    @Test("all presets have different names")
    func presets() {
        let names = Preset.all.map(\.name)
        #expect(Set(names).count == names.count)
        for name in names { #expect(Preset.named(name)?.name == name) }
        #expect(
            Preset.ablations.allSatisfy { $0.rules.extensions != MembershipRules.Extensions.waggle }
        )
    }
}
