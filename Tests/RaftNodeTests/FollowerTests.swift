import Dispatch
import InProcess
import KeyValue
import Raft
import RaftNode
import Synchronization
import Testing

/// What the clients of followers, and of a leader that stops, get.
@Suite("Managers that do not lead", .serialized, .ownThread)
struct FollowerTests {
    @Test("the leader checks and changes the commands that another manager forwards")
    func admits() throws {
        let admit: @Sendable ([UInt8]) -> [UInt8]? = { command in
            command == KeyValueStore.put(Array("no".utf8), Array("v".utf8))
                ? nil : KeyValueStore.put(Array("changed".utf8), [1])
        }
        try withGroup {
            $0.admit = admit
        } _: { group, leader, follower in
            _ = try group.put("own", "v", at: leader).get()
            _ = try group.put("yes", "v", at: follower).get()
            #expect(group.put("no", "v", at: follower) == .failure(.refused(.inadmissible)))
            let keys = Set(try group.read(at: follower).get().keys)
            #expect(keys == [Array("own".utf8), Array("changed".utf8)])
        }
    }

    @Test(
        "a read fails when the leader does not answer in time, or is replaced",
        arguments: [(UInt64(100), ReadVerdict.noLeader), (60_000, .leadershipLost)]
    )
    func reads(wait: UInt64, verdict: ReadVerdict) throws {
        try withGroup {
            $0.readWait = wait
        } _: { group, leader, follower in
            // The leader's thread hangs in this reply.
            let isAsked = DispatchSemaphore(value: 0)
            let goesOn = DispatchSemaphore(value: 0)
            defer { goesOn.signal() }
            leader.propose(KeyValueStore.put([1], [1])) { _ in
                isAsked.signal()
                goesOn.wait()
            }
            isAsked.wait()
            let answer = group.read(at: follower)
            #expect(answer.map(\.applied) == .failure(.unreadable(verdict)))
        }
    }

    @Test("each manager reports who leads, and that it has stopped")
    func standings() throws {
        try withGroup { group, leader, _ in
            let id = try #require(leader.status.leader)
            func known() -> [RaftID: RaftStanding] { group.standings.known.withLock { $0 } }
            #expect(group.wait { known().values.allSatisfy { $0.leader == id } })
            #expect(group.wait { known()[id]?.leaderTerm == leader.status.term })
            #expect(known().values.count { $0.leaderTerm != nil } == 1)
            group.stop(id)
            #expect(known()[id] == RaftStanding())
        }
    }

    @Test("a leader that is stopped hands over, and answers all commands that it took")
    func handsOver() throws {
        try withGroup {
            $0.handoverWait = 20_000
        } _: { group, leader, _ in
            let answers = (0..<300).map { number in
                let answer = NodeGroup.Answer<[UInt8]>()
                leader.propose(KeyValueStore.put(Array("k\(number)".utf8), [1])) { answer.set($0) }
                return answer
            }
            let old = try #require(leader.status.leader)
            group.stop(old)
            // It has heard its successor before it stopped, so nobody waited for a timeout. The
            // successor publishes its own status only after it has sent that message.
            let successor = try #require(leader.status.leader)
            #expect(successor != old)
            for answer in answers { _ = try #require(answer.wait()).get() }
            let next = try #require(group.leader())
            #expect(try group.read(at: next).get().values.count == 300)
        }
    }

    /// Runs `body` with three managers: the leader and one of its followers.
    private func withGroup(
        configure: @escaping (inout RaftNodeSettings) -> Void = { _ in },
        _ body: (NodeGroup, NodeGroup.Node, NodeGroup.Node) throws -> Void
    ) throws {
        try NodeGroup.withFolder { folder in
            let group = try NodeGroup(3, in: folder, configure: configure)
            defer { group.stopAll() }
            let leader = try #require(group.leader())
            let id = try #require(group.ids.first { $0 != leader.status.leader })
            try body(group, leader, try #require(group.nodes[id]))
        }
    }
}
