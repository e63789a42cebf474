import ClusterWire
import Raft
import SwarmCore
import Testing

/// The log of `fixtures/cluster/4`: it continues that of `2`, whose homes become records.
struct VolumeStory {
    private(set) var entries: [[UInt8]] = []
    private(set) var snapshot: [UInt8] = []
    private(set) var state = ClusterState()

    init() throws {
        var store = ClusterStore()
        entries = try FormatFixture.entries(rules: 2)
        try FormatFixture.apply(entries, to: &store)
        state = store.state
        let (a, b, task) = (
            try #require(NodeID("a")), try #require(NodeID("b")), try #require(TaskID("second"))
        )
        let (db, slot) = (
            try #require(state.service(named: "db")), ServiceSlot(service: "db", slot: 1)
        )
        try add(
            .setManager(a, ManagerStatus(raftID: RaftID(1), address: "a:2377", rules: .volumes)),
            .raiseRules(.volumes)
        )
        for node in [a, b] {
            var description = NodeDescription()
            (description.hostname, description.engine) = ("\(node)", .init())
            description.level = .marks
            try add(.describeNode(node, description))
        }
        var (report, found, survey) = (
            VolumeChange(.report, node: b), VolumeSighting("other"), VolumeChange(.surveyed)
        )
        (found.isEmpty, found.mark) = (true, VolumeMark(.outdated, data: 7, generation: 2))
        report.reports = [nil, VolumeClaim("other")].map {
            VolumeReport("other", asked: $0, found: found)
        }
        (survey.time, survey.silentNodes) = (Timestamp(nanoseconds: 5), [b])
        var new = NewTask(id: task, service: db.id, specVersion: db.specVersion)
        new.slot = 1
        try add(
            .changeVolumes(report),
            .changeVolumes(survey),
            .changeVolumes(VolumeChange(.pinByDefault))
        )
        try add(
            .createTask(new),
            .assign(task, a, []),
            .changeVolumes(VolumeChange(.begin, slot, node: b, id: 9))
        )
        var (spec, container, digest) = (
            db.spec, ContainerSpec(), String(repeating: "1", count: 64)
        )
        (container.image, container.build) = ("app", ImageBuild("sha256:\(digest) amd64 0"))
        (spec.annotations.name, spec.task.runtime) = ("app", .container(container))
        try add(
            .createService(try #require(ServiceID("app")), spec),
            .offerBuild(digest, created: survey.time),
            .setLostBuilds([digest])
        )
        try add(.setPreviousSpec(db.id, db.spec))
        addRareFields(on: b)
        snapshot = StateSnapshot.bytes(of: state)
        for step in [VolumeChange.Step.install, .finish] {
            try add(.changeVolumes(VolumeChange(step, slot, node: b, id: 9)))
        }
    }

    /// These are only in the snapshot.
    private mutating func addRareFields(on node: NodeID) {
        var (record, use, common) = (
            VolumeRecord("rare", on: node),
            VolumeUse(ServiceSlot(service: "gone", slot: 1), of: "rare"), state.volumes.common
        )
        (record.isMissing, record.wasLost, record.isMoved, common.isRestored) = (
            true, true, true, true
        )
        (use.node, use.awayOn, use.passedOver, use.isHeld, use.isAccepted, use.isSuperseded) = (
            node, NodeID("a"), "c", true, true, true
        )
        var builds = state.builds
        (builds.known[0].isRolledBack, builds.known[0].isEnded, builds.known[0].isKept) = (
            true, true, true
        )
        state.restore(builds)
        state.restore(record)
        state.restore(use)
        state.restore(common)
    }

    private mutating func add(_ commands: Command...) throws {
        var store = ClusterStore(state)
        let time = Timestamp(nanoseconds: 1_800_000_000_000_000_000 + Int64(entries.count))
        entries.append(CommandBatch(commands, at: time).wireBytes)
        let outcomes = try store.apply(
            commands,
            at: Stamp(version: Version(UInt64(entries.count)), time: time)
        )
        #expect(outcomes.compactMap(\.rejection) == [])
        state = store.state
    }
}
