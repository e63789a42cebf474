import Seeds
import SwarmCore
import Testing

@Suite("Simulated swarms with a Compose project")
struct ProjectTests {
    private func world(_ seed: UInt64, defect: SwarmDefect? = nil) -> SwarmWorld {
        var plan = SwarmPlan()
        plan.seed = seed
        plan.defect = defect
        plan.nodes = 4
        plan.managers = 3
        plan.replicas = 1
        plan.hasVolumes = true
        plan.story = .project
        plan.seconds = 240
        plan.faultMilliseconds = 25_000
        return SwarmWorld(plan)
    }

    @Test("no row is lost or hidden, whatever is typed and wherever a deploy is interrupted")
    func seeds() {
        let figures = SwarmWorld.run(Seeds.of(1...60, atLeast: 12).map { world($0) })
        let expected = [
            "deploys", "failed deploys", "interrupted deploys", "take-overs", "failed take-overs",
            "different folders",
            "second writers", "refused scalings", "refused containers", "agreements", "releases",
        ]
        for name in expected { #expect(figures[name] ?? 0 > 0, "\(name)") }
    }

    @Test("stop, start and down do what they report, and the next deploy works")
    func commands() {
        let worlds = Seeds.of(1...60, atLeast: 12).map { world($0) }
        for world in worlds { world.extras.project.hasCommands = true }
        let figures = SwarmWorld.run(worlds)
        for name in [
            "stop", "start", "restart", "down", "deleted volumes", "failed commands",
            "deploys of one service",
        ] { #expect(figures[name] ?? 0 > 0, "\(name)") }
    }

    private func edited(_ seed: UInt64, defect: SwarmDefect? = nil) -> SwarmWorld {
        let world = world(seed, defect: defect)
        world.extras.project.hasCommands = true
        world.extras.project.edits = ProjectEdits(
            isRestoreJob: seed % 3 == 0,
            restoreStatus: Int32(seed % 2)
        )
        return world
    }

    @Test(
        "no restore runs again unnamed, and no volume goes that Compose would keep, whatever is edited"
    )
    func edits() {
        let figures = SwarmWorld.run(Seeds.of(1...60, atLeast: 13).map { edited($0) })
        for name in [
            "restores", "take-overs beside an ended restore", "restart", "deleted volumes",
            "resets",
        ] { #expect(figures[name] ?? 0 > 0, "\(name)") }
    }

    @Test(
        "seeds find a command that runs or deletes more than Compose",
        arguments: [
            (SwarmDefect.unreadFile, "which Compose keeps", 4),
            (.unnamedStart, "without being named", 2),
        ]
    )
    func plantedWithEdits(defect: SwarmDefect, text: String, seed: Int) {
        #expect(SwarmWorld.finds(text, first: seed) { edited($0, defect: defect).afterRun() })
    }

    @Test(
        "after a failed migration, the last version outlasts reboots and a rollback",
        arguments: [2_000, 40_000] as [UInt64]
    )
    func held(outage: UInt64) {
        let world = world(outage)
        world.begin()
        world.checks.isQuiet = true
        for operation in [ProjectOperation.breakMigration, .breakMigration, .rollBack] {
            world.perform(operation, on: 0)
            world.advance(milliseconds: 10_000)
            world.strike(.crash, 0, for: outage)
            world.advance(milliseconds: outage + 45_000)
            #expect(
                world.machines[0].users(of: SwarmProject.folder).map(\.template.value.spec.version)
                    == [1]
            )
        }
        world.expectSound()
        #expect(world.figures["starts while held"] == 3)
        #expect(world.state.service(named: "shop_web")?.spec.task.version == 1)
    }

    @Test(
        "seeds find a planted mistake",
        arguments: [
            (SwarmDefect.uncomparedFolder, "without rows", 6),
            (.uncheckedScale, "second writer", 1), (.uncheckedStart, "second writer", 1),
            (.hopefulDeploy, "for done beside", 1), (.unorderedStart, "is released before", 1),
            (.pausedInCompose, "the deploy and Compose disagree", 1),
            (.pausedInDoctor, "the deploy and the doctor disagree", 1),
        ]
    )
    func planted(defect: SwarmDefect, text: String, seed: Int) {
        #expect(SwarmWorld.finds(text, first: seed) { world($0, defect: defect).afterRun() })
    }
}
