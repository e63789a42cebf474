import Base
import Gossip
import GossipWire
import Testing

@Suite("Events and queries of a serf cluster")
struct SerfTalkTests {
    private static func query(
        _ name: String,
        id: UInt32 = 7,
        time: UInt64 = 5,
        payload: [UInt8] = [],
        filters: [SerfFilter] = [],
        wantsAck: Bool = true,
        isQuiet: Bool = false,
        relayFactor: UInt8 = 0
    ) -> SerfQuery {
        SerfQuery(
            time: LamportTime(time),
            id: id,
            address: SerfNode.address(2),
            port: 7946,
            asker: NodeName("a"),
            name: Array(name.utf8),
            payload: payload,
            filters: filters.map(\.bytes),
            wantsAck: wantsAck,
            isQuiet: isQuiet,
            relayFactor: relayFactor,
            timeoutNanoseconds: 1_000_000_000
        )
    }

    private static func cluster(tags: SerfTags = SerfTags()) -> SerfNode {
        var serf = SerfNode(tags: tags)
        serf.join("a", host: 2)
        serf.join("b", host: 3)
        return serf
    }

    /// The query responses among the outputs, with their destinations.
    private static func answers(
        _ outputs: [Serf.Output]
    ) -> [(response: SerfQueryResponse, to: PeerAddress)] {
        outputs.compactMap { output in
            guard case .queryResponse(let response)? = output.message, let to = output.receiver
            else { return nil }
            return (response, to)
        }
    }

    // MARK: Events

    @Test("an event is accepted and forwarded once; another one at the same time is separate")
    func events() {
        var serf = Self.cluster()
        let event = SerfMessage.event("deploy", 3, payload: [1])
        guard case .userEvent(let reported) = event else { return }
        #expect(serf.receive(event) == [.event(reported), .broadcast(event.bytes)])
        #expect(serf.receive(event).isEmpty && serf.cluster.counts.repeatedEvents == 1)
        #expect(serf.receive(.event("deploy", 3, payload: [2])).count == 2)
        #expect(serf.receive(.event("deploy", 4, payload: [1])).count == 2)
        #expect(serf.cluster.times.events == LamportTime(5))
    }

    @Test("an event that is more than 512 times old is ignored")
    func oldEvents() {
        var serf = Self.cluster()
        serf.receive(.event("e", 1000))
        #expect(serf.receive(.event("e", 488)).isEmpty && serf.cluster.counts.oldEvents == 1)
        #expect(serf.receive(.event("e", 489)).count == 2)
    }

    @Test("the number of events per Lamport time is limited, also for forwarding")
    func boundedTime() {
        var serf = SerfNode { $0.itemsPerTimeMax = 3 }
        for index in 0..<5 { serf.receive(.event("e\(index)", 9)) }
        #expect(serf.cluster.counts.droppedEvents == 2)
        #expect(serf.cluster.state.events.compactMap { $0 }.first?.events.count == 3)
    }

    @Test("the memory of events is limited, and the oldest are dropped")
    func boundedMemory() {
        var serf = SerfNode { $0.eventMemoryMax = 10_000 }
        let payload = [UInt8](repeating: 0, count: 999)
        for time in 1...100 { serf.receive(.event("e", UInt64(time), payload: payload)) }
        #expect(serf.cluster.state.events.compactMap { $0 }.count == 10)
        #expect(serf.receive(.event("e", 90, payload: payload)).isEmpty)
        #expect(serf.receive(.event("e", 91, payload: payload)).isEmpty)
        #expect(serf.cluster.counts.oldEvents == 1 && serf.cluster.counts.repeatedEvents == 1)
    }

    @Test("the event buffer wraps around without growing")
    func roundAndRound() {
        var serf = SerfNode { $0.eventMemoryMax = 1 << 16 }
        let payload = [UInt8](repeating: 0, count: 99)
        var taken = 0
        for time in 1...3000 {
            taken += serf.receive(.event("e", UInt64(time), payload: payload)).count
        }
        #expect(taken == 6000)
        #expect(serf.cluster.state.events.compactMap { $0 }.count == 512)
    }

    @Test("an own event is handled like others unless it is too long")
    func ownEvents() {
        var serf = Self.cluster()
        serf.receive(.event("other", 8))
        let own = Serf.Input.event(name: Array("go".utf8), payload: [5], coalesces: true)
        let reported = SerfEvent(
            time: LamportTime(9),
            name: Array("go".utf8),
            payload: [5],
            coalesces: true
        )
        let bytes = SerfMessage.userEvent(reported).bytes
        #expect(serf.take(own) == [.event(reported), .broadcast(bytes)])
        #expect(serf.receive(.userEvent(reported)).isEmpty)
        let long = [UInt8](repeating: 0, count: 511)
        let refused = serf.take(.event(name: [65, 66], payload: long, coalesces: false))
        guard case .eventRefused? = refused.first else {
            Issue.record("\(refused)")
            return
        }
        #expect(refused.count == 1 && serf.cluster.times.events == LamportTime(10))
    }

    @Test("an event too long for a datagram is accepted but not forwarded")
    func tooLong() {
        var serf = Self.cluster()
        let payload = [UInt8](repeating: 0, count: 4000)
        let outputs = serf.receive(.event("long", 3, payload: payload))
        #expect(outputs.count == 1 && serf.cluster.counts.tooLong == 1)
    }

    @Test("push/pull brings missed events; a joining node ignores events before its join")
    func mergedEvents() {
        var old = Self.cluster()
        for time in 1...5 { old.receive(.event("e\(time)", UInt64(time))) }
        let state = old.cluster.state
        #expect(state.events.count == 512)

        var missed = Self.cluster()
        missed.receive(.event("e2", 2))
        let outputs = missed.take(.merged(state, isJoin: true))
        #expect(outputs.count == 4 && !outputs.contains { $0.isBroadcast })
        #expect(missed.take(.merged(state, isJoin: false)).isEmpty)

        var newcomer = SerfNode("new")
        #expect(newcomer.take(.merged(state, isJoin: true)).isEmpty)
        #expect(newcomer.cluster.counts.oldEvents == 5)
        #expect(newcomer.receive(.event("e6", 6)).count == 2)
        #expect(SerfNode("quiet").cluster.state.events.isEmpty)
    }

    // MARK: Queries

    @Test("a query is acknowledged and forwarded once; with no-broadcast it is not forwarded")
    func queries() {
        var serf = Self.cluster()
        let query = SerfMessage.query(Self.query("load"))
        let outputs = serf.receive(query)
        let answers = Self.answers(outputs)
        #expect(answers.count == 1 && answers.first?.to == SerfNode.peer(2))
        #expect(
            answers.first?.response
                == SerfQueryResponse(
                    time: LamportTime(5),
                    id: 7,
                    from: NodeName("me"),
                    isAck: true
                )
        )
        #expect(outputs.last == .broadcast(query.bytes) && outputs.count == 2)
        #expect(serf.receive(query).isEmpty && serf.cluster.counts.repeatedQueries == 1)
        let quiet = SerfMessage.query(Self.query("load", id: 8, wantsAck: false, isQuiet: true))
        #expect(serf.receive(quiet).isEmpty)
        #expect(serf.cluster.times.queries == LamportTime(6) && serf.cluster.counts.acks == 1)
        serf.receive(.query(Self.query("load", id: 9, time: 600)))
        #expect(serf.receive(.query(Self.query("load", id: 10, time: 88))).isEmpty)
        #expect(serf.cluster.counts.oldQueries == 1)
    }

    @Test("filters select the nodes that answer; all nodes forward the query")
    func filters() {
        func role(_ expression: String) -> SerfFilter {
            .tag(Array("role".utf8), expression: Array(expression.utf8))
        }
        let rows: [([SerfFilter], isMeant: Bool)] = [
            ([], true), ([.nodes([NodeName("me")])], true), ([.nodes([NodeName("x")])], false),
            ([.nodes([])], false), ([role("web")], true), ([role("^we.$")], true),
            ([role("db")], false), ([role("(")], false),
            ([.nodes([NodeName("me")]), role("db")], false),
            ([.tag(Array("none".utf8), expression: Array("x".utf8))], false),
            ([.tag(Array("none".utf8), expression: Array("^$".utf8))], true),
        ]
        var serf = Self.cluster(tags: SerfNode.tags(("zone", "1"), ("role", "web")))
        for (index, row) in rows.enumerated() {
            let query = Self.query("load", id: UInt32(100 + index), filters: row.0)
            let outputs = serf.receive(.query(query))
            #expect(Self.answers(outputs).count == (row.isMeant ? 1 : 0), "row \(index)")
            #expect(outputs.last?.isBroadcast == true, "row \(index)")
        }
        #expect(
            serf.cluster.counts.filteredQueries == 6 && serf.cluster.counts.unreadableFilters == 1
        )
    }

    @Test("all nodes except the affected one answer a query about a name conflict")
    func votes() throws {
        var serf = Self.cluster()
        let tags = SerfNode.tags(("v", "1"))
        let alive = SerfNode.alive("c", host: 9, tags: tags)
        serf.take(.membership(.joined(NodeName("c")), alive: alive))
        func vote(_ name: String, id: UInt32) -> [Serf.Output] {
            let payload = Array(name.utf8)
            let query = Self.query("_serf_conflict", id: id, payload: payload, wantsAck: false)
            return serf.receive(.query(query))
        }
        let answer = try #require(Self.answers(vote("c", id: 1)).first)
        #expect(answer.to == SerfNode.peer(2) && !answer.response.isAck)
        let member = try SerfMember.read(conflictAnswer: answer.response.payload.span)
        #expect(
            member
                == SerfMember(
                    node: NodeName("c"),
                    address: SerfNode.address(9),
                    port: 7946,
                    tags: tags,
                    status: .alive,
                    versions: .serf
                )
        )
        let unknown = try #require(Self.answers(vote("x", id: 2)).first)
        #expect(unknown.response.payload == [6, 0xc0])
        #expect(Self.answers(vote("me", id: 3)).isEmpty)
        #expect(serf.cluster.counts.conflictVotes == 2)
    }

    @Test("key queries are executed by the key store, and the result goes to the sender")
    func keys() throws {
        var serf = Self.cluster()
        let key = [UInt8](repeating: 9, count: 16)
        let request = SerfKeyAnswer.request(key: key)
        let rows: [(String, SerfKeyRequest, SerfKeyOutcome, SerfKeyAnswer)] = [
            (
                "list-keys", .list, .keys([key, [1, 2]]),
                SerfKeyAnswer(
                    isSuccess: true,
                    message: [],
                    keys: [key, [1, 2]],
                    primaryKey: key
                )
            ),
            (
                "install-key", .install(key), .done,
                SerfKeyAnswer(isSuccess: true, message: [], keys: [], primaryKey: [])
            ),
            (
                "use-key", .use(key), .failed(.unknown),
                SerfKeyAnswer(
                    isSuccess: false,
                    message: Array("that key is not installed".utf8),
                    keys: [],
                    primaryKey: []
                )
            ),
            (
                "remove-key", .remove(key), .failed(.inUse),
                SerfKeyAnswer(
                    isSuccess: false,
                    message: Array("the key in use cannot be removed".utf8),
                    keys: [],
                    primaryKey: []
                )
            ),
        ]
        for (index, (name, wanted, outcome, expected)) in rows.enumerated() {
            let query = Self.query(
                "_serf_\(name)",
                id: UInt32(index),
                payload: request,
                wantsAck: false
            )
            let outputs = serf.receive(.query(query))
            guard case .keys(let asked, let question)? = outputs.first else {
                Issue.record("\(name): \(outputs)")
                return
            }
            #expect(asked == wanted)
            let answers = Self.answers(serf.take(.keysAnswered(question, outcome)))
            let payload = try #require(answers.first).response.payload
            let answer = try SerfKeyAnswer(payload.span)
            #expect(answer == expected)
            #expect(serf.take(.keysAnswered(question, outcome)).isEmpty)
        }
        let broken = Self.query("_serf_use-key", id: 50, payload: [1, 2], wantsAck: false)
        #expect(serf.receive(.query(broken)).map(\.isBroadcast) == [true])
    }

    @Test("a key list that is too long reports how many keys it omits")
    func manyKeys() throws {
        var serf = Self.cluster()
        let outputs = serf.receive(.query(Self.query("_serf_list-keys", wantsAck: false)))
        guard case .keys(.list, let question)? = outputs.first else { return }
        let keys = (0..<40).map { [UInt8](repeating: $0, count: 32) }
        let sent = serf.take(.keysAnswered(question, .keys(keys)))
        guard case .send(let bytes, to: _)? = sent.first else { return }
        #expect(bytes.count <= 1024 && bytes.count > 900)
        let payload = try #require(Self.answers(sent).first).response.payload
        let answer = try SerfKeyAnswer(payload.span)
        let message = String(decoding: answer.message, as: UTF8.self)
        #expect(message == "the first \(answer.keys.count) of 40 keys" && answer.isSuccess)
    }

    // MARK: Relays and limits

    @Test("a response is relayed through the requested number of members, never its receiver")
    func relayed() {
        var serf = Self.cluster()
        for host: UInt8 in 4...6 { serf.join("n\(host)", host: host) }
        serf.die("n6")
        let outputs = serf.receive(.query(Self.query("load", relayFactor: 2)))
        let relays = outputs.compactMap { output -> (SerfRelay, PeerAddress)? in
            guard case .relay(let relay)? = output.message, let to = output.receiver else {
                return nil
            }
            return (relay, to)
        }
        let able: Set = [SerfNode.peer(3), SerfNode.peer(4), SerfNode.peer(5)]
        let through = Set(relays.map(\.1))
        #expect(relays.count == 2 && through.count == 2 && through.isSubset(of: able))
        guard case .send(let direct, to: _)? = outputs.first else { return }
        #expect(relays.allSatisfy { $0.0.inner == direct && $0.0.node == NodeName("a") })
        let all = serf.receive(.query(Self.query("load", id: 9, relayFactor: 200)))
        #expect(all.count { $0.receiver != nil } == 4)
    }

    @Test("only responses are relayed, and only to members")
    func relaying() {
        var serf = Self.cluster()
        let answer = SerfMessage.queryResponse(
            SerfQueryResponse(time: LamportTime(1), id: 1, from: NodeName("b"), isAck: true)
        ).bytes
        func relay(_ host: UInt8, _ port: UInt16, _ inner: [UInt8]) -> [Serf.Output] {
            serf.receive(
                .relay(
                    SerfRelay(
                        address: SerfNode.address(host),
                        port: port,
                        node: NodeName("a"),
                        inner: inner
                    )
                )
            )
        }
        #expect(relay(2, 7946, answer) == [.send(answer, to: SerfNode.peer(2))])
        #expect(relay(2, 53, answer).isEmpty && relay(77, 7946, answer).isEmpty)
        #expect(relay(2, 7946, SerfMessage.leaves("b", 9).bytes).isEmpty)
        #expect(relay(2, 7946, []).isEmpty)
        let counts = (serf.cluster.counts.relays, serf.cluster.counts.refusedRelays)
        #expect(counts == (1, 4))
    }

    @Test("the number of responses per second is limited, and others are counted")
    func boundedAnswers() {
        var serf = SerfNode { $0.answersMax = 5 }
        func ask(_ ids: Range<UInt32>) -> Int {
            ids.reduce(0) { $0 + Self.answers(serf.receive(.query(Self.query("q", id: $1)))).count }
        }
        #expect(ask(0..<20) == 5 && serf.cluster.counts.droppedAnswers == 15)
        serf.pass(milliseconds: 1000)
        #expect(ask(20..<40) == 5)
        #expect(serf.cluster.counts.acks == 10)
    }

    @Test("the number of pending key queries is limited")
    func boundedKeyQuestions() {
        var serf = SerfNode { $0.keyQuestionsMax = 2 }
        var asked = 0
        for id: UInt32 in 0..<5 {
            let query = Self.query("_serf_list-keys", id: id, wantsAck: false, isQuiet: true)
            asked += serf.receive(.query(query)).count
        }
        #expect(asked == 2 && serf.cluster.counts.droppedAnswers == 3)
    }

    @Test("responses to unknown queries and relays to unknown nodes are counted")
    func strays() {
        var serf = Self.cluster()
        let answer = SerfQueryResponse(
            time: LamportTime(1),
            id: 1,
            from: NodeName("b"),
            isAck: false
        )
        #expect(
            serf.receive(.queryResponse(answer)).isEmpty && serf.cluster.counts.strayAnswers == 1
        )
        var query = Self.query("load", isQuiet: true)
        query.port = 0
        #expect(serf.receive(.query(query)).isEmpty)
        query.id = 8
        query.port = 7946
        query.address = .none
        #expect(serf.receive(.query(query)).isEmpty && serf.cluster.counts.impossibleAnswers == 2)
    }

    @Test("new tags are announced in the node's metadata")
    func tags() {
        var serf = Self.cluster()
        let tags = SerfNode.tags(("role", "db"))
        #expect(serf.take(.tags(tags)) == [.meta(tags.meta)])
        let filter = SerfFilter.tag(Array("role".utf8), expression: Array("db".utf8))
        #expect(Self.answers(serf.receive(.query(Self.query("q", filters: [filter])))).count == 1)
        let long = SerfNode.tags(("role", String(repeating: "x", count: 600)))
        #expect(serf.take(.tags(long)) == [.tagsRefused(bytes: 610)])
    }
}
