import Testing

@testable import SwarmCore

@Suite("The default keeps a stack's task with its data")
final class DefaultPinTests {
    private var cluster: LedCluster

    /// A swarm of 0.4.0, whose nodes have been upgraded.
    init() throws { cluster = try .withLevel(.current, rules: .oneShots) }

    private func makeWriter(
        of path: String = "/srv/files",
        label: String? = nil,
        isReadOnly: Bool = false
    ) throws -> ServiceID {
        try cluster.makeDatabase(label: label) {
            $0.editContainer {
                ($0.mounts[0].kind, $0.mounts[0].source) = (.bind, path)
                $0.mounts[0].isReadOnly = isReadOnly
            }
        }
    }

    private func answer(isLocal: Bool, from node: NodeID) throws {
        var change = VolumeChange(.report, node: node)
        let found = VolumeSighting(folder: "/srv/files", isLocal: isLocal)
        change.reports = [VolumeReport(found.name, asked: nil, found: found)]
        try cluster.apply(.changeVolumes(change))
    }

    /// Drains the service's first node, and tells whether that task waits.
    private func waits(_ id: ServiceID) throws -> Bool {
        let before = try cluster.nodes(id)
        try cluster.update(before[0]) { $0.availability = .drain }
        return try cluster.nodes(id).count < before.count
    }

    @Test(
        "the upgrade pins volumes and folders, and replaces no task",
        arguments: [1, 3, 0] as [UInt64]
    )
    func upgrade(replicas: UInt64) throws {
        let db = try replicas == 0 ? makeWriter() : cluster.makeDatabase(replicas: replicas)
        let before = try cluster.runners(db).map(\.id)
        try cluster.upgrade()
        #expect(try cluster.runners(db).map(\.id) == before)
        let home = try cluster.nodes(db)[0]
        #expect(try waits(db))
        let parts = [
            replicas == 0 ? "/srv/files" : "volume data", "on \(home)", "waggle volume move",
            "waggle.volumes=failover",
        ]
        for part in parts { #expect(cluster.problems(db).contains(part)) }
    }

    @Test(
        "a slot that has failed over is pinned where it has written last",
        arguments: [false, true]
    )
    func failedOver(hasReturned: Bool) throws {
        let db = try cluster.makeDatabase()
        let reader = try cluster.makeDatabase("reader") {
            $0.editContainer { $0.mounts[0].isReadOnly = true }
        }
        let home = try cluster.nodes(db)[0]
        try cluster.mark(on: home)
        #expect(try !waits(db))
        try cluster.update(home) { $0.availability = .active }
        if hasReturned { try cluster.crash(db) }
        let before = try cluster.runners(db) + cluster.runners(reader)
        #expect((before[0].node == home) == hasReturned)
        try cluster.upgrade()
        #expect(try (cluster.runners(db) + cluster.runners(reader)).map(\.id) == before.map(\.id))
        for id in [db, reader] { try cluster.crash(id) }
        #expect(try cluster.nodes(db) + cluster.nodes(reader) == [before[0].node, before[0].node])
        #expect(cluster.listed.contains("which has other data on"))
    }

    @Test(
        "the label or the default gives the earlier behaviour back",
        arguments: [false, true],
        [false, true]
    )
    func failover(isFolder: Bool, isByLabel: Bool) throws {
        try cluster.upgrade()
        let db = try isFolder ? makeWriter() : cluster.makeDatabase()
        #expect(try waits(db))
        if isByLabel {
            try cluster.update(db) { $0.annotations.labels[ServiceLabel.volumes] = "failover" }
        } else {
            try cluster.change(.failOverByDefault)
        }
        #expect(try cluster.nodes(db).count == 1)
    }

    @Test(
        "sockets, devices and what is only read hold no task",
        arguments: ["/run/docker.sock", "/dev/dri", "/srv/read"]
    )
    func free(path: String) throws {
        try cluster.upgrade()
        #expect(try !waits(makeWriter(of: path, isReadOnly: path == "/srv/read")))
    }

    @Test(
        "a shared folder fails over, also before the next node has answered, unless a label pins it",
        arguments: [nil, "pinned"]
    )
    func shared(label: String?) throws {
        try cluster.upgrade()
        let db = try makeWriter(label: label)
        try answer(isLocal: false, from: cluster.nodes(db)[0])
        #expect(try waits(db) == (label != nil))
        if label == nil { #expect(try !waits(db) && cluster.listed == "") }
    }

    @Test("a node of 0.4.0 cannot say what its disk is, and holds no folder")
    func earlierNode() throws {
        cluster = try .withLevel(.resets, rules: .oneShots)
        try cluster.upgrade()
        #expect(try !waits(makeWriter()) && cluster.listed == "")
    }

    @Test(
        "a folder whose server was missing is pinned, and a later mount does not end that in silence"
    )
    func covered() throws {
        try cluster.upgrade()
        let db = try makeWriter()
        let home = try cluster.nodes(db)[0]
        for isLocal in [false, true, false] { try answer(isLocal: isLocal, from: home) }
        #expect(try waits(db) && cluster.listed.contains("now hides these files"))
        try cluster.update(home) { $0.availability = .active }
        try cluster.change(.accept)
        try cluster.pass()
        try answer(isLocal: false, from: home)
        #expect(try cluster.listed == "" && !waits(db))
    }

    @Test(
        "a stack that was removed with its volume begins anew, and one that stays waits",
        arguments: [false, true]
    )
    func reset(isRemoved: Bool) throws {
        try cluster.upgrade()
        var db = try cluster.makeDatabase()
        let home = try cluster.nodes(db)[0]
        try cluster.mark(on: home)
        if isRemoved {
            try cluster.apply(.removeService(db))
            try cluster.pass()
            db = try cluster.makeDatabase()
        }
        try cluster.report(nil, from: home)
        try cluster.crash(db)
        #expect(try cluster.nodes(db).count == (isRemoved ? 1 : 0))
    }

    @Test(
        "a node tells its own disk from what it shares, and from what holds no data",
        arguments: [
            ("/srv/a", "ext4", true), ("/pool/a", "fuse.mergerfs", true), ("/a", "newfs", true),
            ("/mnt/a", "nfs4", false), ("/mnt/a", "fuse.glusterfs", false),
            ("/run/a", "tmpfs", false),
            ("/", "ext4", false), ("/var/lib/docker/containers", "ext4", false),
            ("/var/lib/docker/volumes/a/_data", "ext4", true), ("/net/a", "autofs", nil),
        ] as [(String, String, Bool?)]
    )
    func disks(path: String, type: String, isOwn: Bool?) {
        let place = PathPlace(path, fileSystem: type, isSpecial: false)
        #expect(place.isOwnData(besides: "/var/lib/docker") == isOwn)
    }
}
