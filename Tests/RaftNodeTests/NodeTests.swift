import Foundation
import InProcess
import KeyValue
import Raft
import RaftNode
import Testing

/// Complete managers over loopback, with real journals.
@Suite("Managers over loopback", .serialized, .ownThread)
struct NodeTests {
    @Test("a single manager commits entries and restores them after a restart")
    func alone() throws {
        try NodeGroup.withFolder { folder in
            let group = try NodeGroup(1, in: folder)
            let node = try #require(group.leader())
            for number in 0..<50 { _ = try group.put("k\(number)", "v\(number)", at: node).get() }
            let before = try group.read(at: node).get()
            #expect(before.applied == 50)
            group.stopAll()
            try group.start(RaftID(1))
            let again = try #require(group.leader())
            #expect(try group.read(at: again).get() == before)
            group.stopAll()
        }
    }

    @Test("three managers lose their leader but no committed entry")
    func three() throws {
        try NodeGroup.withFolder { folder in
            let group = try NodeGroup(3, in: folder)
            let first = try #require(group.leader())
            for number in 0..<20 { _ = try group.put("a\(number)", "1", at: first).get() }
            let gone = try #require(first.status.leader)
            group.stop(gone)
            let second = try #require(group.leader())
            for number in 0..<20 { _ = try group.put("b\(number)", "2", at: second).get() }
            let back = try group.start(gone)
            let applied = second.status.applied
            #expect(group.wait { back.status.applied >= applied })
            let states = try group.ids.map { id in
                try group.read(at: #require(group.nodes[id])).get()
            }
            #expect(states[0].values.count == 40)
            #expect(states.allSatisfy { $0 == states[0] })
            group.stopAll()
        }
    }

    @Test("a manager that lacks compacted entries receives a snapshot")
    func snapshot() throws {
        try NodeGroup.withFolder { folder in
            let group = try NodeGroup(3, in: folder) { settings in
                settings.snapshotEntries = 100
                settings.entriesKept = 10
                settings.rules.keptBytesMax = 0
                settings.rules.snapshotChunkBytes = 4096
            }
            let leader = try #require(group.leader())
            let away = try group.stopFollower(of: leader, writes: 500, bytes: 200, snapshots: 3)
            let back = try group.start(away)
            let applied = leader.status.applied
            #expect(group.wait { back.status.applied >= applied })
            #expect(group.wait { back.status.counts.snapshotsReceived >= 1 })
            let states = [try group.read(at: back).get(), try group.read(at: leader).get()]
            #expect(states[0] == states[1])
            #expect(group.wait { !group.openFiles.contains { $0.contains(".snap") } })
            // The snapshot is also on its disk.
            group.stop(away)
            let again = try group.start(away)
            #expect(group.wait { again.status.applied >= applied })
            group.stopAll()
        }
    }

    @Test("a manager that stops while it receives a snapshot keeps no file open")
    func stopsWhileReceiving() throws {
        try NodeGroup.withFolder { folder in
            let group = try NodeGroup(3, in: folder) { settings in
                settings.snapshotEntries = 20
                settings.entriesKept = 1
                settings.rules.keptBytesMax = 0
                // A million round trips: the snapshot does not arrive during the test.
                settings.rules.snapshotChunkBytes = 1
            }
            let leader = try #require(group.leader())
            let away = try group.stopFollower(of: leader, writes: 50, bytes: 50_000)
            try group.start(away)
            let own = "\(folder)/\(away.raw)/"
            #expect(
                group.wait {
                    group.openFiles.contains { $0.hasPrefix(own) && $0.hasSuffix(".snap.tmp") }
                }
            )
            group.stopAll()
            #expect(group.openFiles == [])
        }
    }

    @Test("managers that join a young cluster learn all its members and become voters")
    func joins() throws {
        try NodeGroup.withFolder { folder in
            let group = try NodeGroup(1, in: folder)
            let leader = try #require(group.leader())
            for number in 0..<20 { _ = try group.put("k\(number)", "v", at: leader).get() }
            for id in [RaftID(2), RaftID(3)] {
                let joined = try group.join(id, through: leader)
                _ = try group.put("last", "v", at: leader).get()
                let applied = leader.status.applied
                #expect(group.wait { joined.status.applied >= applied })
                #expect(joined.status.membership == leader.status.membership)
            }
            #expect(leader.status.membership == RaftMembership(voters: [1, 2, 3].map(RaftID.init)))
            group.stopAll()
        }
    }

    @Test("a founder that restarts before its first snapshot stays in the cluster of two")
    func founderReturns() throws {
        try NodeGroup.withFolder { folder in
            let group = try NodeGroup(1, in: folder)
            let founder = try #require(group.leader())
            _ = try group.put("first", "v", at: founder).get()
            let joined = try group.join(RaftID(2), through: founder)
            group.stop(RaftID(1))
            // Node 2 alone is no majority. If it led, it would be a separate cluster.
            #expect(group.wait { joined.status.leader == nil })
            let back = try group.startWithoutFounders(RaftID(1))
            let leader = try #require(group.leader())
            _ = try group.put("second", "v", at: leader).get()
            let applied = leader.status.applied
            #expect(group.wait { group.nodes.values.allSatisfy { $0.status.applied >= applied } })
            for node in [back, joined] {
                #expect(
                    node.status.membership == RaftMembership(voters: [RaftID(1), RaftID(2)])
                )
                #expect(try group.read(at: node).get().values.count == 2)
            }
            group.stopAll()
        }
    }

    @Test("a leader that loses its quorum answers the proposals that it has appended")
    func lostQuorum() throws {
        var error: RaftNodeError?
        // A leader that has already stepped down appends nothing, so such a round shows nothing.
        for _ in 1...5 {
            try NodeGroup.withFolder { folder in
                let group = try NodeGroup(3, in: folder)
                defer { group.stopAll() }
                let leader = try #require(group.leader())
                let leading = leader.status.leader
                for id in group.ids where id != leading { group.stop(id) }
                error = #expect(throws: RaftNodeError.self) {
                    try group.put("late", "v", at: leader).get()
                }
            }
            guard case .refused = error else { break }
        }
        #expect(error == .unknown)
    }

    @Test("a follower answers each proposal, with its result or once its leader is gone")
    func passesOn() throws {
        try NodeGroup.withFolder { folder in
            let group = try NodeGroup(3, in: folder)
            let leader = try #require(group.leader()?.status.leader)
            let follower = try #require(group.ids.first { $0 != leader })
            let node = try #require(group.nodes[follower])
            for number in 0..<200 {
                let result = try group.put("k\(number)", "v", at: node).get()
                #expect(!result.isEmpty)
            }
            // Each proposal gets some answer while the leader stops.
            let answers = (0..<300).map { number in
                let answer = NodeGroup.Answer<[UInt8]>()
                let command = KeyValueStore.put(Array("late\(number)".utf8), [1])
                node.propose(command) { answer.set($0) }
                if number == 150 { group.stop(leader) }
                return answer
            }
            #expect(answers.allSatisfy { $0.wait() != nil })
            group.stopAll()
        }
    }

    @Test("after a leadership transfer, clients of the new leader are served")
    func handsOver() throws {
        try NodeGroup.withFolder { folder in
            let group = try NodeGroup(3, in: folder)
            let leader = try #require(group.leader())
            let old = try #require(leader.status.leader)
            leader.transferLeadership()
            #expect(
                group.wait { group.nodes.values.allSatisfy { ($0.status.leader ?? old) != old } }
            )
            let next = try #require(group.leader())
            _ = try group.put("k", "v", at: next).get()
            group.stopAll()
        }
    }
}
