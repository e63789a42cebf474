import Seeds
import SwarmCore
import Testing

@Suite("Simulated swarms with volumes")
struct VolumeTests {
    private func world(
        _ seed: UInt64,
        hasOperators: Bool = false,
        defect: SwarmDefect? = nil
    ) -> SwarmWorld {
        var plan = SwarmPlan()
        (plan.seed, plan.managers, plan.hasVolumes, plan.hasOperators, plan.defect) = (
            seed, 3, true, hasOperators, defect
        )
        (plan.replicas, plan.seconds, plan.faultMilliseconds) = (1, 180, 12_000)
        return SwarmWorld(plan)
    }

    @Test("each user finds all rows, or waits, or is listed; no volume gets a second writer")
    func seeds() {
        let figures = SwarmWorld.run(Seeds.of(1...30, atLeast: 12).map { world($0) })
        let expected = [
            "moves", "failed moves", "crashes between renames", "second writers", "fresh starts",
            "tasks away", "refused starts", "starts of postgres", "starts of dump",
        ]
        for name in expected { #expect(figures[name] ?? 0 > 0, "\(name)") }
    }

    @Test(
        "no second writer, no lost pin, no old copy, no data passed over in silence, no volumes apart",
        arguments: [
            (DataStory.renames, ["second writers", "global starts"]), (.pins, ["starts"]),
            (.clones, ["remove", "unused copies"]), (.absences, ["starts"]), (.groups, ["groups"]),
            (.defaults, ["starts of spool", "starts of shards", "failovers of a shared folder"]),
        ]
    )
    func stories(story: DataStory, expected: [String]) {
        // Not every seed attempts a second writer, or has a report just before an assignment.
        let worlds = Seeds.of(
            1...12,
            atLeast: [.renames: 12, .absences: 4, .defaults: 4][story] ?? 1
        ).map {
            (seed: UInt64) in
            var plan = world(seed).plan
            (plan.story, plan.faultMilliseconds) = (story, 25_000)
            return SwarmWorld(plan)
        }
        let figures = SwarmWorld.run(worlds)
        for name in expected { #expect(figures[name] ?? 0 > 0, "\(name)") }
    }

    @Test("the same holds through restores, recoveries and rejoins")
    func disasters() {
        let figures = SwarmWorld.run(
            Seeds.of(1...20, atLeast: 6).map { world($0, hasOperators: true) }
        )
        for name in ["moves", "restore done", "leave done"] {
            #expect(figures[name] ?? 0 > 0, "\(name)")
        }
    }

    @Test(
        "seeds find a planted mistake",
        arguments: [(SwarmDefect.uncheckedStart, 9), (.uncheckedCopy, 3), (.unconfirmedSource, 2)]
    )
    func planted(defect: SwarmDefect, seed: Int) {
        #expect(
            SwarmWorld.finds("without rows", first: seed) { world($0, defect: defect).afterRun() }
        )
    }

    @Test("with the default of 0.4.0, a task starts without its rows")
    func failoverByDefault() {
        #expect(
            SwarmWorld.finds("without rows", first: 1) { seed in
                var plan = world(seed, defect: .failoverByDefault).plan
                plan.story = .defaults
                return SwarmWorld(plan).afterRun()
            }
        )
    }

    @Test("a node that joins again during an interrupted move keeps its database")
    func rejoin() throws {
        let (world, slot) = (world(1), ServiceSlot(service: "db", slot: 1))
        world.begin()
        world.checks.isQuiet = true
        let source = try #require(world.machines.lastIndex { $0.users(of: "data").isEmpty })
        world.move(slot, to: source)
        world.advance(milliseconds: 30_000)
        let former = world.machines[source].node
        world.submit([
            .changeVolumes(
                VolumeChange(.begin, slot, node: try #require(world.machines[0].node), id: 7)
            )
        ])
        world.advance(milliseconds: 500)
        world.strike(.remove, source, for: 1_000)
        world.advance(milliseconds: 12_000)
        #expect(world.state.move(7) != nil)
        #expect(![nil, former].contains(world.machines[source].node))
        world.advance(milliseconds: 15_000)
        world.expectSound()
        #expect(world.machines[source].users(of: "data").contains { $0.serviceSlot == slot })
    }

    @Test("after a restore, the marks lead the database to the copy that a later move has made")
    func restore() throws {
        let world = world(1, hasOperators: true)
        world.begin()
        world.checks.isQuiet = true
        let target = try #require(world.machines.lastIndex { $0.users(of: "data").isEmpty })
        world.move(ServiceSlot(service: "db", slot: 1), to: target)
        world.advance(milliseconds: 30_000)
        #expect(world.figures["moves"] == 1)
        world.perform(SwarmOperation.restore, on: 0)
        world.advance(milliseconds: 5_000)
        world.recover()
        world.expectSound()
        #expect(world.figures["restore done"] == 1)
        #expect(
            world.machines[target].users(of: "data").contains { $0.serviceSlot.service == "db" }
        )
    }
}
