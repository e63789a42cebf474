import Base
import Raft
import SwarmCore
import Testing

@Suite("Managers, keys and rules in the cluster state")
struct ManagerTests {
    @Test("each manager has its raft id and address until it is demoted")
    func managers() throws {
        var cluster = try TestCluster()
        let first = try cluster.makeManager("a", raftID: 7)
        let second = try cluster.makeManager("b", raftID: 8)
        let worker = try cluster.makeNode("c")
        #expect(cluster.state.managers.map(\.id) == [first, second])
        var status = try #require(cluster.state.node(second)?.manager)
        #expect(status == ManagerStatus(raftID: RaftID(8), address: "b:2377"))
        #expect(try cluster.refuse(.setManager(second, status)).kind == .stale)
        #expect(try cluster.refuse(.setManager(worker, status)).kind == .failedPrecondition)
        status.raftID = RaftID(7)
        let taken = try cluster.refuse(.setManager(second, status))
        #expect(taken.message == "node node-a has the raft id 7 already")
        status.raftID = RaftID(8)
        status.address = "10.0.0.9:2377"
        try cluster.apply(.setManager(second, status))
        #expect(cluster.state.node(second)?.manager?.address == "10.0.0.9:2377")
        try cluster.apply(.setNodeRole(second, .worker))
        #expect(cluster.state.managers.map(\.id) == [first])
    }

    @Test("a recovered cluster has another identity, and managers that have to come back")
    func consensus() throws {
        var store = ClusterStore()
        var new = NewCluster(id: try #require(ClusterID("c")))
        new.consensus = ClusterIdentity(high: 1, low: 2, epoch: 1)
        _ = try store.apply(.createCluster(new), at: Stamp(version: Version(1), time: .zero))
        #expect(store.state.cluster?.value.consensus == new.consensus)

        var cluster = try TestCluster()
        try cluster.makeManager("a", raftID: 1)
        try cluster.makeManager("b", raftID: 2)
        let recovered = ClusterIdentity(high: 1, low: 2, epoch: 1 << 16)
        try cluster.apply(.setConsensus(recovered))
        #expect(cluster.state.cluster?.value.consensus == recovered)
        #expect(cluster.state.managers.isEmpty)
        #expect(try cluster.refuse(.setConsensus(recovered)).kind == .stale)
    }

    @Test("the rules are raised once every manager knows them")
    func rules() throws {
        var cluster = try TestCluster()
        let next = RulesVersion(RulesVersion.newest.raw + 1)
        #expect(try cluster.refuse(.raiseRules(.first)).kind == .stale)
        let unknown = try cluster.refuse(.raiseRules(next))
        #expect(unknown.message == "no manager has told which rules it knows")
        try cluster.makeManager("a", raftID: 1, rules: next)
        let late = try cluster.makeManager("b", raftID: 2)
        let early = try cluster.refuse(.raiseRules(next))
        #expect(early.kind == .failedPrecondition)
        #expect(early.message == "node node-b does not know the rules \(next.raw)")
        let upgraded = ManagerStatus(raftID: RaftID(2), address: "b:2377", rules: next)
        try cluster.apply(.setManager(late, upgraded))
        // This build is older than the managers of this cluster.
        #expect(throws: Halt.rules(next, newest: .newest)) { try cluster.run(.raiseRules(next)) }
    }

    @Test("a manager of an older build than the cluster's rules is refused")
    func oldManager() throws {
        var cluster = try TestCluster(rules: .first)
        let id = try cluster.makeManager("a", raftID: 1)
        let old = ManagerStatus(raftID: RaftID(1), address: "a:2377", rules: RulesVersion(0))
        let refusal = try cluster.refuse(.setManager(id, old))
        #expect(refusal.kind == .failedPrecondition)
        #expect(
            refusal.message == "the cluster goes by rules 1, and node node-a knows them up to 0"
        )
    }

    @Test("one command replaces a cluster's spec together with its tokens and unlock keys")
    func keys() throws {
        var cluster = try TestCluster()
        let old = try #require(cluster.state.cluster?.value)
        var keys = ClusterKeys(version: old.meta.version)
        keys.spec = old.spec
        keys.spec?.locksManagers = true
        keys.unlockKeys = [EncryptionKey()]
        keys.rootCA = RootCA()
        keys.rootCA?.workerToken = "SWMTKN-1-a-b"
        try cluster.apply(.setKeys(keys))
        let new = try #require(cluster.state.cluster?.value)
        #expect(new.spec.locksManagers)
        #expect(new.unlockKeys.count == 1)
        #expect(new.rootCA.workerToken == "SWMTKN-1-a-b")
        #expect(try cluster.refuse(.setKeys(keys)).kind == .outOfSequence)
        keys.version = new.meta.version
        keys.spec?.heartbeatPeriod = .seconds(-1)
        #expect(try cluster.refuse(.setKeys(keys)).kind == .invalidArgument)
    }

    @Test("the time of the last rotation of gossip keys is kept")
    func rotation() throws {
        var cluster = try TestCluster()
        let made = try #require(cluster.state.cluster?.value)
        #expect(made.keysRotatedAt == made.meta.createdAt)
        cluster.time = cluster.time.advanced(by: 3600)
        var keys = ClusterKeys(version: made.meta.version)
        keys.blacklist = []
        try cluster.apply(.setKeys(keys))
        let same = try #require(cluster.state.cluster?.value)
        #expect(same.keysRotatedAt == made.keysRotatedAt)
        keys = ClusterKeys(version: same.meta.version)
        keys.keys = [EncryptionKey()]
        keys.keyClock = 1
        try cluster.apply(.setKeys(keys))
        let rotated = try #require(cluster.state.cluster?.value)
        #expect(rotated.keysRotatedAt == rotated.meta.updatedAt)
        #expect(rotated.keysRotatedAt > made.keysRotatedAt)
    }

    @Test("services run on the engines' own networks, which come with the cluster")
    func predefined() throws {
        var cluster = try TestCluster(predefined: true)
        let host = try #require(cluster.state.network(named: "host"))
        let bridge = try #require(cluster.state.network(named: "bridge"))
        #expect([host.spec.driverName, bridge.spec.driverName] == ["host", "bridge"])
        let node = try cluster.makeNode("a")
        let service = try cluster.makeService("web") {
            $0.task.networks = [NetworkAttachmentConfig(target: host.id.description)]
        }
        let task = try cluster.runTask("1", of: service, on: node)
        let place = TaskAttachment(network: host.id, addresses: [])
        #expect(cluster.state.task(task)?.attachments == [place])
        #expect(
            try cluster.refuse(.removeNetwork(bridge.id)).message
                == "network bridge is a pre-defined network and cannot be removed"
        )
        var new = NewCluster(id: try #require(ClusterID("c")))
        new.predefined.host = host.id
        new.predefined.bridge = host.id
        var store = ClusterStore()
        let stamp = Stamp(version: Version(1), time: .zero)
        #expect(try store.apply(.createCluster(new), at: stamp).rejection?.kind == .alreadyExists)
    }
}
