import Base
import Gossip
import GossipWire
import Testing

private let front = NetworkID("front")
private let back = NetworkID("back")

/// Source: docs/internals/decisions.md, 0010.
@Suite("Tables when nodes leave and restart")
struct TableLeaveTests {
    /// Three nodes on one network, with entries of the first two.
    private func formed() -> VirtualTables {
        var cluster = VirtualTables(3)
        for node in 0..<3 { cluster.attach(node, front) }
        cluster.run(milliseconds: 1500)
        cluster.set(0, front, "ep1", "one")
        cluster.set(1, front, "ep2", "two")
        cluster.run(milliseconds: 100)
        return cluster
    }

    /// The other nodes declare the first one dead.
    private func giveUp(_ alive: Alive, in cluster: inout VirtualTables) {
        for other in 1..<3 {
            cluster.feed(other, .membership(.died(alive.node), alive: alive))
        }
    }

    // MARK: Leaving

    @Test(
        "a node that has left keeps its own entries and drops all others"
    )
    func dropsOnLeave() {
        var cluster = formed()
        #expect(cluster.value(0, front, "ep2") == "two")
        cluster.feed(0, .leave)
        cluster.run(milliseconds: 1000)
        #expect(cluster.nodes[0].hasLeft)
        cluster.feed(0, .membershipLeft)
        #expect(cluster.value(0, front, "ep2") == nil)
        #expect(cluster.nodes[0].entry(VirtualTables.key("ep2"), front) == nil)
        #expect(cluster.nodes[0].entry(VirtualTables.key("ep1"), front)?.isVisible == true)
        let others = cluster.nodes[0].engine.participants(of: front)
        #expect(others.isEmpty)
        // It ignores entries from nodes that do not know of its leave.
        cluster.set(1, front, "ep3", "three")
        cluster.run(milliseconds: 500)
        #expect(cluster.value(0, front, "ep3") == nil)
    }

    @Test("after a leave and a new join all nodes have each other's entries again")
    func joinsAgain() {
        var cluster = formed()
        cluster.feed(0, .leave)
        cluster.run(milliseconds: 1000)
        cluster.feed(0, .membershipLeft)
        for other in 1..<3 {
            cluster.feed(
                other,
                .membership(.left(cluster.nodes[0].alive.node), alive: cluster.nodes[0].alive)
            )
        }
        cluster.run(milliseconds: 3000)
        #expect(cluster.value(1, front, "ep1") == nil)
        for other in 1..<3 {
            cluster.introduce(other, to: 0)
            cluster.introduce(0, to: other)
            cluster.pushPullStates(0, other, isJoin: true)
        }
        cluster.feed(
            0,
            .membership(.joinSucceeded(.address(VirtualTables.address(1))), alive: nil)
        )
        // The table arrives at once, not only after a digest shows a difference.
        cluster.run(milliseconds: 50)
        #expect(cluster.value(0, front, "ep2") == "two")
        for other in 1..<3 { #expect(cluster.value(other, front, "ep1") == "one") }
    }

    @Test(
        "a node attached before it joined downloads the table after the join"
    )
    func asksOnceItHasJoined() {
        var cluster = VirtualTables(0)
        for node in 0..<3 { cluster.add(node) }
        cluster.attach(2, front)
        #expect(cluster.nodes[2].isSynced(front))
        for one in 0..<2 { cluster.introduce(1 - one, to: one) }
        cluster.pushPullStates(1, 0, isJoin: true)
        for node in 0..<2 { cluster.attach(node, front) }
        cluster.run(milliseconds: 1500)
        for number in 0..<200 { cluster.set(0, front, "ep\(number)", "one") }
        cluster.run(milliseconds: 500)
        for other in 0..<2 {
            cluster.introduce(other, to: 2)
            cluster.introduce(2, to: other)
            cluster.pushPullStates(2, other, isJoin: true)
        }
        let before = (0..<2).map { cluster.nodes[$0].streamed }
        cluster.feed(
            2,
            .membership(.joinSucceeded(.address(VirtualTables.address(0))), alive: nil)
        )
        #expect(!cluster.nodes[2].isSynced(front))
        cluster.run(milliseconds: 50)
        #expect(cluster.nodes[2].isSynced(front))
        #expect(cluster.nodes[2].root(front) == cluster.nodes[0].root(front))
        // Only one of the two nodes sent it.
        let given = (0..<2).map { cluster.nodes[$0].streamed - before[$0] }
        #expect(given.contains(0) && given.contains { $0 > 0 }, "\(given)")
    }

    // MARK: Bounds

    @Test("an attachment above the limit is refused, counted and not forwarded")
    func refusesAttachments() {
        var cluster = VirtualTables(3) { $0.attachmentsMax = 2 }
        cluster.passes = { from, to, _ in from != 0 || to == 1 }
        cluster.feed(
            0,
            .membership(.joinSucceeded(.address(VirtualTables.address(1))), alive: nil)
        )
        let owner = cluster.nodes[0].alive.node
        for number in 0..<4 {
            let event = NetworkEvent(
                .join,
                owner,
                NetworkID("net\(number)"),
                at: LamportTime(UInt64(10 + number))
            )
            let bytes = TableCodec.wire.broadcast(.network(event)).bytes
            cluster.feed(
                1,
                .received(bytes, from: VirtualTables.address(0), isStream: false)
            )
        }
        #expect(cluster.nodes[1].counts.refusedBound == 2)
        cluster.run(milliseconds: 500)
        // The third node got two attachments and refused none, so no more were forwarded.
        #expect(cluster.nodes[2].counts.refusedBound == 0)
        #expect(cluster.nodes[2].counts.broadcasts >= 2)
    }

    // MARK: Restarts

    @Test("entries of a node that announced a restart stay visible until its next run is there")
    func restarts() {
        var cluster = formed()
        let old = cluster.nodes[0].alive
        cluster.feed(0, .restart)
        cluster.run(milliseconds: 300)
        #expect(!cluster.nodes[0].isUp)
        for other in 1..<3 {
            #expect(cluster.nodes[other].restarts == [old.node])
            cluster.feed(other, .membership(.died(old.node), alive: old))
        }
        cluster.run(milliseconds: 20_000)
        let changes = cluster.nodes[1].changes.count
        #expect(cluster.value(1, front, "ep1") == "one")
        cluster.add(0, boot: 2)
        for other in 1..<3 {
            cluster.introduce(0, to: other)
            cluster.introduce(other, to: 0)
            cluster.pushPullStates(0, other, isJoin: true)
        }
        cluster.attach(0, front)
        cluster.set(0, front, "ep1", "one")
        cluster.run(milliseconds: 40_000)
        #expect(cluster.value(1, front, "ep1") == "one")
        let gone = cluster.nodes[1].changes[changes...].filter { $0.value == nil }
        #expect(gone.isEmpty)
        let owner = cluster.nodes[1].entry(VirtualTables.key("ep1"), front)?.owner
        #expect(owner == cluster.nodes[0].alive.node)
    }

    @Test("containers' addresses outlast a slow restart, and end with the earlier run")
    func keepsAddresses() {
        var cluster = formed()
        let key = EntryKey(.peers, Array("task".utf8))
        cluster.feed(0, .change([NetworkDB.OwnChange(front, key, [1])]))
        cluster.run(milliseconds: 500)
        cluster.feed(0, .restart)
        cluster.run(milliseconds: 300)
        cluster.add(0, boot: 2)
        for other in 1..<3 {
            cluster.introduce(0, to: other)
            cluster.introduce(other, to: 0)
            cluster.pushPullStates(0, other, isJoin: true)
        }
        cluster.attach(0, front)
        cluster.run(milliseconds: 20_000)
        #expect(cluster.nodes[1].seen[front]?[key] == [1])
        cluster.run(milliseconds: 20_000)
        #expect(cluster.nodes[1].seen[front]?[key] == nil)
    }

    @Test("a late message about an earlier run does not affect the current run's entries")
    func hearsRunsOutOfOrder() {
        var cluster = formed()
        let runs = (2...4).map { VirtualTables.alive(0, boot: UInt64($0)) }
        cluster.add(0, boot: 4, times: (LamportTime(50), LamportTime(50)))
        for other in 1..<3 {
            cluster.introduce(0, to: other)
            cluster.introduce(other, to: 0)
            cluster.pushPullStates(0, other, isJoin: true)
        }
        cluster.attach(0, front)
        cluster.set(0, front, "ep1", "again")
        cluster.run(milliseconds: 200)
        // These runs had ended before slow nodes reported them.
        for run in runs.dropLast().reversed() {
            cluster.feed(1, .membership(.joined(run.node), alive: run))
            cluster.feed(1, .membership(.updated(run.node), alive: run))
        }
        cluster.run(milliseconds: 40_000)
        for run in runs.dropLast() {
            cluster.feed(1, .membership(.died(run.node), alive: run))
        }
        cluster.run(milliseconds: 2000)
        #expect(cluster.value(1, front, "ep1") == "again")
        #expect(cluster.nodes[1].engine.participants(of: front).count == 2)
        cluster.set(0, front, "ep3", "three")
        cluster.run(milliseconds: 500)
        #expect(cluster.value(1, front, "ep3") == "three")
        // The next run still follows the latest of them.
        let next = VirtualTables.alive(0, boot: 5)
        cluster.feed(1, .membership(.joined(next.node), alive: next))
        let superseded = cluster.nodes[1].counts.superseded
        #expect(superseded == 4)
        #expect(Set(cluster.nodes[1].superseded).count == 4)
        #expect(cluster.value(1, front, "ep1") == "again")
    }

    /// The third node learns about runs of the first only from the test.
    private func apart() -> VirtualTables {
        var cluster = formed()
        cluster.passes = { from, to, _ in from != 0 && to != 0 }
        return cluster
    }

    private func publish(
        _ value: String,
        by run: Alive,
        at time: UInt64,
        to node: Int,
        in cluster: inout VirtualTables
    ) {
        let (entry, time) = (VirtualTables.key("ep1"), LamportTime(time))
        let join = NetworkEvent(.join, run.node, front, at: time)
        let event = TableEvent(
            .create,
            entry,
            in: front,
            owner: run.node,
            at: time,
            value: Array(value.utf8)
        )
        for broadcast in [
            TableCodec.wire.broadcast(.network(join)), TableCodec.wire.broadcast(.table(event)),
        ] {
            cluster.feed(node, .received(broadcast.bytes, from: nil, isStream: false))
        }
    }

    @Test("of two runs of a node the later one wins, even with lower Lamport times")
    func runsBeforeTimes() {
        var cluster = apart()
        let runs = (2...3).map { VirtualTables.alive(0, boot: UInt64($0)) }
        for run in runs { cluster.feed(2, .membership(.joined(run.node), alive: run)) }
        publish("third", by: runs[1], at: 5, to: 2, in: &cluster)
        #expect(cluster.value(2, front, "ep1") == "third")
        publish("second", by: runs[0], at: 500, to: 2, in: &cluster)
        #expect(cluster.value(2, front, "ep1") == "third")
    }

    @Test("an unknown run does not hide the entries of a present one")
    func unknownRunWaits() {
        var cluster = apart()
        let runs = (2...3).map { VirtualTables.alive(0, boot: UInt64($0)) }
        cluster.feed(
            2,
            .membership(.left(cluster.nodes[0].alive.node), alive: cluster.nodes[0].alive)
        )
        publish("unseen", by: runs[0], at: 500, to: 2, in: &cluster)
        #expect(cluster.value(2, front, "ep1") == nil)
        cluster.feed(2, .membership(.joined(runs[1].node), alive: runs[1]))
        publish("seen", by: runs[1], at: 500, to: 2, in: &cluster)
        #expect(cluster.value(2, front, "ep1") == "seen")
        // If the unknown run turns out to be older, nothing changes.
        cluster.feed(2, .membership(.joined(runs[0].node), alive: runs[0]))
        #expect(cluster.value(2, front, "ep1") == "seen")
    }

    @Test("late messages of a run are told from a reset boot counter by the incarnation")
    func countsAnew() {
        var cluster = apart()
        cluster.feed(
            2,
            .membership(.left(cluster.nodes[0].alive.node), alive: cluster.nodes[0].alive)
        )
        let last = VirtualTables.alive(0, boot: 9, incarnation: 50)
        cluster.feed(2, .membership(.joined(last.node), alive: last))
        cluster.feed(2, .membership(.died(last.node), alive: last))
        let late = VirtualTables.alive(0, boot: 8, incarnation: 49)
        cluster.feed(2, .membership(.joined(late.node), alive: late))
        publish("late", by: late, at: 500, to: 2, in: &cluster)
        #expect(cluster.value(2, front, "ep1") == nil)
        let anew = VirtualTables.alive(0, boot: 2, incarnation: 60)
        cluster.feed(2, .membership(.joined(anew.node), alive: anew))
        publish("anew", by: anew, at: 600, to: 2, in: &cluster)
        #expect(cluster.value(2, front, "ep1") == "anew")
    }

    @Test("a node asked by an unknown one answers once it knows the sender")
    func answersStrangers() {
        var cluster = VirtualTables(3)
        for node in 0..<2 { cluster.attach(node, front) }
        cluster.run(milliseconds: 1500)
        cluster.set(0, front, "ep1", "one")
        cluster.run(milliseconds: 100)
        cluster.add(3)
        // It joined through the third node; the first two do not know it yet.
        for other in 0..<3 { cluster.introduce(other, to: 3) }
        cluster.introduce(3, to: 2)
        cluster.pushPullStates(3, 2, isJoin: true)
        cluster.attach(3, front)
        cluster.run(milliseconds: 300)
        #expect(cluster.value(3, front, "ep1") == nil)
        for other in 0..<2 { cluster.introduce(3, to: other) }
        cluster.run(milliseconds: 50)
        #expect(cluster.value(3, front, "ep1") == "one")
        #expect(cluster.nodes[3].counts.bulkTimeouts == 0)
    }

    @Test("a node that joins during another's restart sees the restarting node's entries")
    func comesMeanwhile() {
        var cluster = formed()
        let old = cluster.nodes[0].alive
        cluster.feed(0, .restart)
        cluster.run(milliseconds: 300)
        giveUp(old, in: &cluster)
        cluster.add(3)
        for other in 1..<3 {
            cluster.introduce(3, to: other)
            cluster.introduce(other, to: 3)
            cluster.pushPullStates(3, other, isJoin: true)
        }
        cluster.attach(3, front)
        cluster.run(milliseconds: 200)
        #expect(cluster.value(3, front, "ep2") == "two")
        #expect(cluster.value(3, front, "ep1") == "one")
        #expect(cluster.nodes[3].restarts == [old.node])
        cluster.run(milliseconds: 31_000)
        #expect(cluster.value(3, front, "ep1") == nil)
    }

    @Test("entries of a node that does not return from its announced restart are hidden after 30 s")
    func doesNotComeBack() {
        var cluster = formed()
        let old = cluster.nodes[0].alive
        cluster.feed(0, .restart)
        cluster.run(milliseconds: 300)
        giveUp(old, in: &cluster)
        cluster.run(milliseconds: 29_000)
        #expect(cluster.value(1, front, "ep1") == "one")
        cluster.run(milliseconds: 1500)
        #expect(cluster.value(1, front, "ep1") == nil)
        #expect(cluster.value(2, front, "ep1") == nil)
        #expect(cluster.nodes[1].entry(VirtualTables.key("ep1"), front)?.isHidden == true)
    }

    @Test("an announced restart keeps entries visible for at most 30 s, however long it claims")
    func boundsWord() {
        var cluster = formed()
        let old = cluster.nodes[0].alive
        let event = NodeEvent(.join, old.node, at: LamportTime(500), backSeconds: .max)
        let bytes = TableCodec.wire.broadcast(.node(event)).bytes
        cluster.feed(1, .received(bytes, from: nil, isStream: false))
        cluster.nodes[0].isUp = false
        cluster.feed(1, .membership(.died(old.node), alive: old))
        cluster.run(milliseconds: 29_500)
        #expect(cluster.value(1, front, "ep1") == "one")
        cluster.run(milliseconds: 1000)
        #expect(cluster.value(1, front, "ep1") == nil)
        // The announcement was forwarded.
        #expect(cluster.nodes[2].restarts == [old.node])
    }

    @Test("a restart announcement that arrives long after the death has no effect")
    func comesTooLate() {
        var cluster = formed()
        let old = cluster.nodes[0].alive
        cluster.nodes[0].isUp = false
        cluster.feed(1, .membership(.died(old.node), alive: old))
        func alive(_ time: UInt64) -> NetworkDB.Input {
            let event = NodeEvent(.join, old.node, at: LamportTime(time), backSeconds: 30)
            return .received(
                TableCodec.wire.broadcast(.node(event)).bytes,
                from: nil,
                isStream: false
            )
        }
        cluster.feed(1, alive(500))
        #expect(cluster.value(1, front, "ep1") == "one")
        cluster.run(milliseconds: 30_500)
        #expect(cluster.value(1, front, "ep1") == nil)
        cluster.skip(seconds: 31)
        cluster.feed(1, alive(501))
        #expect(cluster.value(1, front, "ep1") == nil)
        #expect(cluster.nodes[1].counts.restarts == 1)
    }

    @Test("entries of a node that crashes without an announcement are hidden at once")
    func crashes() {
        var cluster = formed()
        cluster.nodes[0].isUp = false
        cluster.feed(
            1,
            .membership(.died(cluster.nodes[0].alive.node), alive: cluster.nodes[0].alive)
        )
        #expect(cluster.value(1, front, "ep1") == nil)
        #expect(cluster.nodes[1].counts.restarts == 0)
    }
}
