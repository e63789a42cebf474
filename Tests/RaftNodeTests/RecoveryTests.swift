import Foundation
import InProcess
import Journal
import JournalWire
import KeyValue
import LinuxSystem
import Raft
import RaftNode
import Testing

@Suite("Cluster recovery", .serialized, .ownThread)
struct RecoveryTests {
    /// Copies a folder like `waggle journal recover`, and returns the identity of the new cluster.
    private func copy(_ old: String, to new: String) throws -> ClusterIdentity {
        let journal = try Journal.look(at: try DirectoryDisk(lookingAt: old))
        var identity = journal.identity
        identity.epoch = ClusterCopy.epoch(after: identity.epoch)
        var copy = try ClusterCopy(into: new, as: identity)
        try ClusterCopy.records(of: journal) { try copy.take($0) }
        try copy.finish()
        return ClusterIdentity(high: identity.high, low: identity.low, epoch: identity.epoch)
    }

    @Test(
        "one of three members continues alone with all committed entries",
        arguments: [false, true]
    )
    func alone(hasSnapshot: Bool) throws {
        try NodeGroup.withFolder { folder in
            let group = try NodeGroup(3, in: folder) { settings in
                settings.snapshotEntries = hasSnapshot ? 20 : 1000
                settings.entriesKept = 5
            }
            let leader = try #require(group.leader())
            for number in 0..<50 { _ = try group.put("k\(number)", "v\(number)", at: leader).get() }
            let applied = leader.status.applied
            #expect(group.wait { group.nodes.values.allSatisfy { $0.status.applied >= applied } })
            if hasSnapshot {
                #expect(
                    group.wait { group.nodes[RaftID(1)]?.status.counts.snapshotsTaken ?? 0 > 0 }
                )
            }
            let before = try group.read(at: leader).get()
            group.stopAll()

            let cluster = try copy("\(folder)/1", to: "\(folder)/1-new")
            #expect(cluster.epoch > NodeGroup.cluster.epoch)
            var settings = try group.settings(RaftID(1))
            settings.folder = "\(folder)/1-new"
            settings.founders = []
            // The folder does not open with the old identity.
            #expect(throws: RaftNodeError.self) { try RaftNode<KeyValueStore>(settings) }
            settings.cluster = cluster
            let node = try RaftNode<KeyValueStore>(settings)
            defer { node.stop() }
            #expect(group.wait { node.status.role == .leader })
            #expect(node.status.membership.incoming == [RaftID(1)])
            #expect(node.status.term.raw > leader.status.term.raw + 500)
            #expect(try group.read(at: node).get().values == before.values)
            _ = try group.put("after", "v", at: node).get()

            // A member of the old cluster comes back and asks for votes, but is ignored.
            let old = try group.start(RaftID(2))
            old.reach(RaftID(1), at: try #require(node.endpoint))
            #expect(group.wait { node.status.strangers[RaftID(2)] != nil })
            let advice = node.status.advice(in: cluster)
            #expect(advice.count == 1 && advice[0].hasPrefix("node 2 has epoch 1, from before"))
            #expect(node.status.role == .leader)
            #expect(old.status.role != .leader)
            #expect(try group.read(at: node).get().values.count == before.values.count + 1)
            group.stop(RaftID(2))
        }
    }

    @Test("other members join the new cluster with empty folders")
    func joins() throws {
        try NodeGroup.withFolder { folder in
            let group = try NodeGroup(3, in: folder)
            let leader = try #require(group.leader())
            for number in 0..<20 { _ = try group.put("k\(number)", "v", at: leader).get() }
            let id = try #require(leader.status.leader)
            group.stopAll()
            let cluster = try copy("\(folder)/\(id.raw)", to: "\(folder)/new")
            var settings = try group.settings(id)
            settings.folder = "\(folder)/new"
            settings.cluster = cluster
            settings.founders = []
            let first = try RaftNode<KeyValueStore>(settings)
            defer { first.stop() }
            settings.id = RaftID(9)
            settings.folder = "\(folder)/9"
            settings.listen = Loopback.own()
            let second = try RaftNode<KeyValueStore>(settings)
            defer { second.stop() }
            first.reach(RaftID(9), at: try #require(second.endpoint))
            second.reach(id, at: try #require(first.endpoint))
            // A leader changes its members only after the first entry of its term.
            #expect(
                group.wait {
                    first.status.role == .leader && first.status.committed == first.status.last
                }
            )
            let change: Result<Void, RaftNodeError> = NodeGroup.answer {
                first.change(MembershipChange([.join(RaftID(9))]), $0)
            }
            try change.get()
            #expect(group.wait { first.status.membership.incoming.count == 2 })
            #expect(group.wait { second.status.applied == first.status.applied })
            #expect(second.status.membership == first.status.membership)
            #expect(try group.read(at: second).get().values.count == 20)
        }
    }

    @Test("a manager that starts with a damaged snapshot discards it and receives another")
    func damagedSnapshot() throws {
        try NodeGroup.withFolder { folder in
            let group = try NodeGroup(3, in: folder) { settings in
                settings.snapshotEntries = 20
                settings.entriesKept = 5
                settings.rules.keptBytesMax = 0
                settings.journal.snapshots = 1
            }
            let leader = try #require(group.leader())
            let victim = try #require(group.ids.first { $0 != leader.status.leader })
            for number in 0..<50 { _ = try group.put("k\(number)", "v", at: leader).get() }
            #expect(group.wait { group.nodes[victim]?.status.counts.snapshotsTaken ?? 0 > 0 })
            group.stop(victim)
            let snapshots = URL(fileURLWithPath: "\(folder)/\(victim.raw)/snap")
            for file in try FileManager.default.contentsOfDirectory(
                at: snapshots,
                includingPropertiesForKeys: nil
            ) {
                var bytes = try Data(contentsOf: file)
                bytes[bytes.count / 2] ^= 1
                try bytes.write(to: file)
            }
            let back = try group.start(victim)
            let applied = leader.status.applied
            #expect(group.wait { back.status.applied >= applied && !back.status.isRepairing })
            #expect(try group.read(at: back).get().values.count == 50)
            group.stopAll()
        }
    }
}
