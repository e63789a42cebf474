import Base
import Gossip
import GossipWire
import Testing

private let front = NetworkID("front")
private let back = NetworkID("back")

@Suite("NetworkDB tables")
struct NetworkDBTests {
    static let bothRules: [NetworkDB.Extensions] = [.networkDB, .waggle]

    /// The creation of the first endpoint's entry by `owner`.
    private func ep1(_ owner: NodeName, at time: LamportTime, _ value: String) -> TableEvent {
        TableEvent(
            .create,
            VirtualTables.key("ep1"),
            in: front,
            owner: owner,
            at: time,
            value: Array(value.utf8)
        )
    }

    @Test(
        "an entry reaches all nodes on its network and no others",
        arguments: bothRules
    )
    func spreads(_ extensions: NetworkDB.Extensions) {
        var cluster = VirtualTables(4, extensions: extensions)
        for node in 0..<3 { cluster.attach(node, front) }
        cluster.run(milliseconds: 500)
        cluster.set(0, front, "ep1", "one")
        cluster.run(milliseconds: 3000)
        #expect(cluster.value(1, front, "ep1") == "one")
        #expect(cluster.value(2, front, "ep1") == "one")
        #expect(cluster.value(3, front, "ep1") == nil)
        let stranger = cluster.nodes[3].engine.entries(of: front)
        #expect(stranger.isEmpty)
        cluster.set(0, front, "ep1", "uno")
        cluster.run(milliseconds: 3000)
        #expect(cluster.value(2, front, "ep1") == "uno")
        cluster.set(0, front, "ep1", nil)
        cluster.run(milliseconds: 3000)
        #expect(cluster.value(1, front, "ep1") == nil)
        #expect(cluster.value(2, front, "ep1") == nil)
        let tombstone = cluster.nodes[2].entry(VirtualTables.key("ep1"), front)
        #expect(tombstone?.isDeleted == true)
    }

    @Test("a new entry arrives within milliseconds instead of at the next gossip interval")
    func isImmediate() {
        var cluster = VirtualTables(5)
        for node in 0..<5 { cluster.attach(node, front) }
        cluster.run(milliseconds: 2000)
        cluster.set(0, front, "ep1", "one")
        cluster.run(milliseconds: 6)
        for node in 1..<5 { #expect(cluster.value(node, front, "ep1") == "one") }
    }

    @Test("a node that attaches later gets the network's entries", arguments: bothRules)
    func syncsOnAttach(_ extensions: NetworkDB.Extensions) {
        var cluster = VirtualTables(3, extensions: extensions)
        cluster.attach(0, front)
        cluster.run(milliseconds: 300)
        for index in 0..<20 { cluster.set(0, front, "ep\(index)", "v\(index)") }
        cluster.run(milliseconds: 2000)
        cluster.attach(1, front)
        cluster.run(milliseconds: 300)
        #expect(cluster.value(1, front, "ep19") == "v19")
        #expect(cluster.nodes[1].isSynced(front))
        #expect(cluster.nodes[0].root(front) == cluster.nodes[1].root(front))
    }

    @Test("a node that attaches downloads the table from only one node")
    func downloadsOnce() {
        var cluster = VirtualTables(10)
        for node in 0..<9 { cluster.attach(node, front) }
        cluster.run(milliseconds: 1500)
        for index in 0..<200 {
            cluster.set(0, front, "ep\(index)", String(repeating: "v", count: 80))
        }
        cluster.run(milliseconds: 3000)
        let before = cluster.nodes.map(\.streamed)
        cluster.attach(9, front)
        cluster.run(milliseconds: 5000)
        #expect(cluster.nodes[9].seen[front]?.count == 200)
        let senders = cluster.nodes.indices.filter {
            $0 != 9 && cluster.nodes[$0].streamed > before[$0]
        }
        #expect(senders.count == 1)
    }

    @Test(
        "an entry written just before a node attaches reaches it even if unknown to the writer"
    )
    func welcomes() {
        var cluster = VirtualTables(3)
        cluster.attach(0, front)
        cluster.attach(1, front)
        cluster.run(milliseconds: 1500)
        // The writer learns of the new node after its own write.
        cluster.attach(2, front)
        cluster.set(0, front, "ep1", "one")
        cluster.run(milliseconds: 20)
        #expect(cluster.value(2, front, "ep1") == "one")
    }

    @Test("the later of two changes wins, in any order of arrival", arguments: bothRules)
    func laterWins(_ extensions: NetworkDB.Extensions) throws {
        var cluster = VirtualTables(2, extensions: extensions)
        cluster.attach(0, front)
        cluster.attach(1, front)
        cluster.run(milliseconds: 500)
        cluster.passes = { _, _, _ in false }
        cluster.set(0, front, "ep1", "one")
        cluster.set(0, front, "ep1", "two")
        cluster.run(milliseconds: 10)
        func event(_ value: String, _ time: UInt64) -> [UInt8] {
            let event = TableEvent(
                .update,
                VirtualTables.key("ep1"),
                in: front,
                owner: cluster.nodes[0].alive.node,
                at: LamportTime(time),
                value: Array(value.utf8)
            )
            return TableCodec.wire.broadcast(.table(event)).bytes
        }
        cluster.feed(1, .received(event("two", 9), from: nil, isStream: false))
        cluster.feed(1, .received(event("one", 8), from: nil, isStream: false))
        #expect(cluster.value(1, front, "ep1") == "two")
        #expect(cluster.nodes[1].counts.stale == 1)
        cluster.feed(1, .received(event("other", 9), from: nil, isStream: false))
        #expect(cluster.value(1, front, "ep1") == "two")
    }

    @Test("entries of a failed node are hidden and return with the node", arguments: bothRules)
    func hides(_ extensions: NetworkDB.Extensions) {
        var cluster = VirtualTables(3, extensions: extensions)
        for node in 0..<3 { cluster.attach(node, front) }
        cluster.run(milliseconds: 500)
        cluster.set(0, front, "ep1", "one")
        cluster.run(milliseconds: 3000)
        let alive = cluster.nodes[0].alive
        for node in 1..<3 {
            cluster.feed(node, .membership(.died(alive.node), alive: alive))
        }
        #expect(cluster.value(1, front, "ep1") == nil)
        #expect(cluster.nodes[1].entry(VirtualTables.key("ep1"), front)?.isHidden == true)
        for node in 1..<3 {
            cluster.feed(node, .membership(.joined(alive.node), alive: alive))
        }
        #expect(cluster.value(1, front, "ep1") == "one")
    }

    @Test("entries of a failed node are removed after half an hour")
    func reapsHidden() {
        var cluster = VirtualTables(2)
        cluster.attach(0, front)
        cluster.attach(1, front)
        cluster.run(milliseconds: 500)
        cluster.set(0, front, "ep1", "one")
        cluster.run(milliseconds: 50)
        cluster.nodes[0].isUp = false
        let alive = cluster.nodes[0].alive
        cluster.feed(1, .membership(.died(alive.node), alive: alive))
        cluster.skip(seconds: 1790)
        #expect(cluster.nodes[1].entry(VirtualTables.key("ep1"), front) != nil)
        cluster.skip(seconds: 30)
        #expect(cluster.nodes[1].entry(VirtualTables.key("ep1"), front) == nil)
    }

    @Test("entries of a leaving node are removed", arguments: bothRules)
    func leaves(_ extensions: NetworkDB.Extensions) {
        var cluster = VirtualTables(3, extensions: extensions)
        for node in 0..<3 { cluster.attach(node, front) }
        cluster.run(milliseconds: 500)
        cluster.set(0, front, "ep1", "one")
        cluster.run(milliseconds: 3000)
        cluster.feed(0, .leave)
        cluster.run(milliseconds: 1000)
        #expect(cluster.nodes[0].hasLeft)
        #expect(cluster.value(1, front, "ep1") == nil)
        #expect(cluster.nodes[1].entry(VirtualTables.key("ep1"), front) == nil)
    }

    @Test("a message from a node's next run before it joins does not hide the last run's entries")
    func earlyWord() {
        var cluster = VirtualTables(2)
        for node in 0..<2 { cluster.attach(node, front) }
        cluster.run(milliseconds: 1000)
        cluster.set(0, front, "ep1", "one")
        cluster.run(milliseconds: 200)
        #expect(cluster.value(1, front, "ep1") == "one")
        let next = VirtualTables.alive(0, boot: 2)
        let codec = TableCodec.wire
        let network = NetworkEvent(.join, next.node, front, at: LamportTime(900))
        let entry = TableEvent(
            .update,
            VirtualTables.key("ep1"),
            in: front,
            owner: next.node,
            at: LamportTime(900),
            value: Array("two".utf8)
        )
        for content in [TableBroadcast.Content.network(network), .table(entry)] {
            let bytes = codec.message(.broadcasts([codec.broadcast(content)]))
            cluster.feed(1, .received(bytes, from: nil, isStream: false))
        }
        #expect(cluster.value(1, front, "ep1") == "one")
        cluster.feed(1, .membership(.joined(next.node), alive: next))
        #expect(cluster.value(1, front, "ep1") == "two")
    }

    @Test("a node that has left and rejoined can leave again")
    func leavesAgain() {
        var cluster = VirtualTables(2)
        cluster.run(milliseconds: 500)
        for _ in 0..<2 {
            cluster.nodes[0].hasLeft = false
            cluster.feed(0, .leave)
            cluster.run(milliseconds: 1000)
            #expect(cluster.nodes[0].hasLeft)
        }
    }

    @Test("a node that detaches from a network loses its entries, and others lose that node's")
    func detaches() {
        var cluster = VirtualTables(3)
        for node in 0..<3 {
            cluster.attach(node, front)
            cluster.attach(node, back)
        }
        cluster.run(milliseconds: 1500)
        cluster.set(0, front, "ep1", "one")
        cluster.set(0, back, "ep2", "two")
        cluster.set(1, front, "ep3", "three")
        cluster.run(milliseconds: 100)
        cluster.feed(0, .detach(front))
        cluster.run(milliseconds: 100)
        #expect(cluster.value(0, front, "ep3") == nil)
        #expect(cluster.value(1, front, "ep1") == nil)
        #expect(cluster.value(1, back, "ep2") == "two")
        #expect(cluster.value(2, front, "ep3") == "three")
        // Its old entries do not return when it attaches again.
        cluster.attach(0, front)
        cluster.run(milliseconds: 3000)
        #expect(cluster.value(1, front, "ep1") == nil)
        #expect(cluster.value(0, front, "ep3") == "three")
    }

    @Test("an entry whose owner is not known to be attached is parked")
    func parks() {
        var cluster = VirtualTables(2)
        cluster.attach(1, front)
        cluster.run(milliseconds: 50)
        let owner = cluster.nodes[0].alive.node
        let event = ep1(owner, at: LamportTime(3), "one")
        cluster.feed(
            1,
            .received(TableCodec.wire.broadcast(.table(event)).bytes, from: nil, isStream: false)
        )
        #expect(cluster.value(1, front, "ep1") == nil)
        let join = NetworkEvent(.join, owner, front, at: LamportTime(2))
        cluster.feed(
            1,
            .received(TableCodec.wire.broadcast(.network(join)).bytes, from: nil, isStream: false)
        )
        #expect(cluster.value(1, front, "ep1") == "one")
        #expect(cluster.nodes[1].counts.parkedReplayed == 1)
    }

    @Test("nodes find missed entries through digests in acks and send only those")
    func repairs() {
        var cluster = VirtualTables(3)
        for node in 0..<3 { cluster.attach(node, front) }
        for index in 0..<300 {
            cluster.set(0, front, "ep\(index)", String(repeating: "x", count: 100))
        }
        cluster.run(milliseconds: 4000)
        cluster.passes = { _, to, _ in to != 2 }
        cluster.set(0, front, "late", "one")
        cluster.set(1, front, "other", "two")
        cluster.set(0, front, "ep7", nil)
        cluster.run(milliseconds: 300)
        #expect(cluster.value(2, front, "late") == nil)
        let streamed = cluster.nodes.reduce(0) { $0 + $1.streamed }
        cluster.passes = { _, _, _ in true }
        cluster.run(milliseconds: 4000)
        #expect(cluster.value(2, front, "late") == "one")
        #expect(cluster.value(2, front, "other") == "two")
        #expect(cluster.value(2, front, "ep7") == nil)
        #expect(cluster.nodes[2].root(front) == cluster.nodes[0].root(front))
        // The table has about 60,000 bytes, and two nodes would each have sent all of it.
        #expect(cluster.nodes.reduce(0) { $0 + $1.streamed } - streamed < 40_000)
    }

    @Test("a deleted entry that one node still has does not return permanently")
    func corrects() {
        var cluster = VirtualTables(3)
        for node in 0..<3 { cluster.attach(node, front) }
        cluster.run(milliseconds: 1500)
        cluster.set(0, front, "ep1", "one")
        cluster.run(milliseconds: 100)
        // One node is cut off for longer than tombstones are kept.
        cluster.passes = { from, to, _ in from != 2 && to != 2 }
        cluster.set(0, front, "ep1", nil)
        cluster.skip(seconds: 1900)
        #expect(cluster.nodes[0].entry(VirtualTables.key("ep1"), front) == nil)
        #expect(cluster.value(2, front, "ep1") == "one")
        cluster.passes = { _, _, _ in true }
        cluster.run(milliseconds: 5000)
        for node in 0..<3 { #expect(cluster.value(node, front, "ep1") == nil) }
    }

    @Test("a deletion that one node missed reaches it from another node")
    func agreesOnDeletions() {
        var cluster = VirtualTables(3)
        for node in 0..<3 { cluster.attach(node, front) }
        cluster.run(milliseconds: 1500)
        cluster.set(0, front, "ep1", "one")
        cluster.set(0, front, "ep2", "two")
        cluster.run(milliseconds: 500)
        // The owner deletes its newest entry while one node is cut off; then the owner is cut off.
        cluster.passes = { from, to, _ in from != 2 && to != 2 }
        cluster.set(0, front, "ep2", nil)
        cluster.run(milliseconds: 500)
        cluster.passes = { from, to, _ in from != 0 && to != 0 }
        #expect(cluster.value(1, front, "ep2") == nil)
        #expect(cluster.value(2, front, "ep2") == "two")
        cluster.run(milliseconds: 10_000)
        #expect(cluster.value(2, front, "ep2") == nil)
        #expect(cluster.value(1, front, "ep1") == "one" && cluster.value(2, front, "ep1") == "one")
        #expect(cluster.nodes[1].root(front) == cluster.nodes[2].root(front))
    }

    @Test("a node's new run takes over its entries without a gap")
    func succeeds() {
        var cluster = VirtualTables(3)
        for node in 0..<3 { cluster.attach(node, front) }
        cluster.run(milliseconds: 1500)
        cluster.set(0, front, "ep1", "one")
        cluster.set(0, front, "ep2", "two")
        cluster.run(milliseconds: 100)
        let old = cluster.nodes[0].alive
        cluster.nodes[0].isUp = false
        cluster.run(milliseconds: 500)
        let changesBefore = cluster.nodes[1].changes.count
        cluster.add(0, boot: 2)
        for other in 1..<3 {
            cluster.introduce(0, to: other)
            cluster.introduce(other, to: 0)
            cluster.pushPullStates(0, other, isJoin: true)
        }
        // Other nodes still consider the last run alive.
        cluster.feed(0, .membership(.joined(old.node), alive: old))
        cluster.pushPullStates(0, 1)
        cluster.attach(0, front)
        // Only one of the two endpoints still exists.
        cluster.set(0, front, "ep1", "one")
        cluster.run(milliseconds: 100)
        for other in 1..<3 {
            cluster.feed(other, .membership(.died(old.node), alive: old))
        }
        #expect(cluster.value(1, front, "ep1") == "one")
        #expect(cluster.value(2, front, "ep1") == "one")
        cluster.run(milliseconds: 5000)
        #expect(cluster.value(1, front, "ep1") == "one")
        #expect(cluster.value(1, front, "ep2") == nil)
        #expect(
            cluster.nodes[1].entry(VirtualTables.key("ep1"), front)?.owner
                == cluster.nodes[0].alive.node
        )
        let gone = cluster.nodes[1].changes[changesBefore...].filter {
            $0.entry == VirtualTables.key("ep1") && $0.value == nil
        }
        #expect(gone.isEmpty)
    }

    @Test("a node with the address of another replaces it", arguments: bothRules)
    func replaces(_ extensions: NetworkDB.Extensions) {
        var cluster = VirtualTables(2, extensions: extensions)
        cluster.attach(0, front)
        cluster.attach(1, front)
        cluster.run(milliseconds: 500)
        cluster.set(0, front, "ep1", "one")
        cluster.run(milliseconds: 3000)
        let stranger = VirtualTables.alive(
            7,
            name: "other",
            isCapable: false,
            at: VirtualTables.address(0)
        )
        cluster.feed(1, .membership(.joined(stranger.node), alive: stranger))
        #expect(cluster.value(1, front, "ep1") == nil)
        #expect(cluster.nodes[1].engine.participants(of: front).isEmpty)
    }

    @Test("a thousand entries at once are sent over streams and arrive soon")
    func bursts() {
        var cluster = VirtualTables(5)
        for node in 0..<5 { cluster.attach(node, front) }
        cluster.run(milliseconds: 1500)
        let changes = (0..<1000).map { index in
            NetworkDB.OwnChange(
                front,
                VirtualTables.key("ep\(index)"),
                [UInt8](repeating: 120, count: 120)
            )
        }
        cluster.feed(0, .change(changes))
        cluster.run(milliseconds: 20)
        for node in 1..<5 { #expect(cluster.nodes[node].seen[front]?.count == 1000) }
        // Nodes that got them from the writer do not send them to each other.
        for node in 1..<5 { #expect(cluster.nodes[node].streamed < 20_000) }
    }

    @Test("a node that has missed a member's note exchanges tables until it has it")
    func comparesNotes() {
        var cluster = VirtualTables(3)
        func announce(_ note: [UInt8], to nodes: [Int]) {
            var alive = cluster.nodes[0].alive
            alive.meta += note
            for node in nodes {
                cluster.feed(node, .membership(.updated(alive.node), alive: alive))
            }
        }
        func agree() -> Bool {
            cluster.run(milliseconds: 1000)
            for node in cluster.nodes { node.pushPulls = [] }
            cluster.run(milliseconds: 12_000)
            return cluster.nodes.allSatisfy { $0.pushPulls.isEmpty }
        }
        for note: [UInt8] in [[0, 0, 2], [0, 0, 3], []] {
            announce(note, to: [0, 1])
            #expect(!agree())
            #expect(!cluster.nodes[2].pushPulls.isEmpty)
            announce(note, to: [2])
            #expect(agree())
        }
        // A member that dies and returns takes its note out of the digest, and brings a new one.
        announce([0, 0, 2], to: [0, 1, 2])
        var alive = cluster.nodes[0].alive
        cluster.feed(2, .membership(.died(alive.node), alive: alive))
        announce([0, 0, 3], to: [0, 1])
        alive.meta += [0, 0, 3]
        cluster.feed(2, .membership(.joined(alive.node), alive: alive))
        #expect(agree())
    }

    @Test("nodes compare digests of their members and exchange tables only if they differ")
    func comparesMembers() {
        var cluster = VirtualTables(3)
        for node in 0..<3 { cluster.attach(node, front) }
        cluster.run(milliseconds: 6000)
        for node in 0..<3 { #expect(cluster.nodes[node].agreements > 0) }
        #expect(cluster.nodes.allSatisfy { $0.pushPulls.isEmpty })
        cluster.passes = { _, to, _ in to != 2 }
        cluster.attach(0, back)
        cluster.run(milliseconds: 500)
        cluster.passes = { _, _, _ in true }
        cluster.run(milliseconds: 8000)
        #expect(cluster.nodes.contains { !$0.pushPulls.isEmpty })
    }

    @Test("an entry that cannot be announced is refused with its reason")
    func refuses() {
        var cluster = VirtualTables(1)
        cluster.set(0, front, "ep1", "one")
        cluster.attach(0, front)
        cluster.set(0, front, "a/b", "one")
        cluster.set(0, front, "ep1", String(repeating: "x", count: 9000))
        #expect(cluster.nodes[0].refusals == [.notAttached, .tooLong, .tooLong])
        #expect(cluster.nodes[0].counts.ownRefused == 3)
    }

    @Test("Lamport times near the maximum are refused and counted")
    func refusesHostileTimes() {
        var cluster = VirtualTables(2)
        cluster.attach(0, front)
        cluster.attach(1, front)
        cluster.run(milliseconds: 100)
        let event = ep1(cluster.nodes[0].alive.node, at: LamportTime(.max), "")
        cluster.feed(
            1,
            .received(TableCodec.wire.broadcast(.table(event)).bytes, from: nil, isStream: false)
        )
        #expect(cluster.nodes[1].counts.hostileTimes == 1)
        cluster.set(1, front, "ep2", "two")
        cluster.run(milliseconds: 50)
        #expect(cluster.value(0, front, "ep2") == "two")
    }

    @Test("an unreadable broadcast is counted, and the others of the message are processed")
    func countsMalformed() {
        var cluster = VirtualTables(2)
        cluster.attach(0, front)
        cluster.attach(1, front)
        cluster.run(milliseconds: 100)
        let event = ep1(cluster.nodes[0].alive.node, at: LamportTime(40), "one")
        let whole = TableCodec.wire.broadcast(.table(event))
        let broken = TableBroadcast(whole.content, bytes: Array(whole.bytes.dropLast(3)))
        let bytes = TableCodec.wire.message(.broadcasts([broken, whole]))
        cluster.feed(1, .received(bytes, from: nil, isStream: false))
        #expect(cluster.value(1, front, "ep1") == "one")
        #expect(cluster.nodes[1].counts.unreadable == 1)
        cluster.feed(1, .received([0xf7, 9], from: nil, isStream: false))
        #expect(cluster.nodes[1].counts.unreadable == 2)
    }

    @Test("tombstones do not count toward a node's limit of entries, but have a limit of their own")
    func deletionsAside() {
        var cluster = VirtualTables(2) { rules in
            rules.ownerEntriesMax = 4
            rules.ownerKeptMax = 12
        }
        for node in 0..<2 { cluster.attach(node, front) }
        cluster.run(milliseconds: 500)
        for number in 0..<8 {
            cluster.set(0, front, "gone\(number)", "v")
            cluster.set(0, front, "gone\(number)", nil)
        }
        for number in 0..<5 { cluster.set(0, front, "here\(number)", "v") }
        cluster.run(milliseconds: 1000)
        for number in 0..<4 { #expect(cluster.value(1, front, "here\(number)") == "v") }
        #expect(cluster.value(1, front, "here4") == nil)
        #expect(cluster.nodes[0].counts.ownRefused == 1)
        #expect(cluster.nodes[1].counts.refusedBound == 0)
        // All twelve places are in use, and a deletion needs one for its tombstone.
        cluster.set(0, front, "here0", nil)
        cluster.set(0, front, "here4", "v")
        cluster.run(milliseconds: 1000)
        #expect(cluster.value(1, front, "here4") == nil)
        #expect(cluster.nodes[0].counts.ownRefused == 2)
    }

    @Test("plain NetworkDB nodes and nodes with extensions work together")
    func mixes() {
        var cluster = VirtualTables(0)
        cluster.add(0, extensions: .waggle)
        cluster.add(1, extensions: .networkDB)
        cluster.add(2, extensions: .waggle)
        for one in 0..<3 {
            for other in 0..<3 where other != one { cluster.introduce(other, to: one) }
        }
        for node in 0..<3 { cluster.attach(node, front) }
        cluster.run(milliseconds: 1000)
        cluster.set(0, front, "ep0", "zero")
        cluster.set(1, front, "ep1", "one")
        cluster.run(milliseconds: 4000)
        for node in [1, 2] { #expect(cluster.value(node, front, "ep0") == "zero") }
        for node in [0, 2] { #expect(cluster.value(node, front, "ep1") == "one") }
        // A node without digests gets whole tables.
        cluster.run(milliseconds: 31_000)
        #expect(cluster.nodes[1].root(front) == cluster.nodes[0].root(front))
        #expect(cluster.nodes[1].counts.bulkTimeouts == 0)
    }
}
