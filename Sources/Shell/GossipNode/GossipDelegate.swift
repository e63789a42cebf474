import Base
package import Gossip
import GossipWire

/// The protocol on top of a cluster's membership.
package enum DelegateChoice: Sendable {
    /// None: messages for a delegate are counted and dropped.
    case none
    /// Serf's intents, events and queries; the settings need serf's versions and meta, too.
    case serf(Serf.Rules)
    /// NetworkDB's tables. `times`: readings of both clocks, at or after all times of an earlier
    /// run.
    case tables(NetworkDB.Rules, times: (networks: LamportTime, tables: LamportTime))
}

/// An output of one of the delegates.
enum DelegateOutput {
    case serf(Serf.Output)
    case tables(NetworkDB.Output)
}

/// The delegate of one node: its engine, if there is one, with its encoding.
struct GossipDelegate: ~Copyable {
    private var serf: Serf?
    private var tables: NetworkDB?

    init(_ choice: DelegateChoice, own: Alive, seed: UInt64, at now: Moment) {
        switch choice {
        case .none:
            serf = nil
            tables = nil
        case .serf(let rules):
            serf = Serf(own: own, rules: rules, codec: .wire, seed: seed, at: now)
            tables = nil
        case .tables(let rules, let times):
            serf = nil
            tables = NetworkDB(
                own: own,
                rules: rules,
                codec: .wire,
                seed: seed,
                times: times,
                at: now
            )
        }
    }

    /// The delegate's part of a push/pull that is sent.
    mutating func state(isJoin: Bool, isBrief: Bool = false) -> [UInt8] {
        if let state = tables?.state(isJoin: isJoin, isBrief: isBrief) { return state }
        return look { $0.state.bytes } ?? []
    }

    /// Handles a user message; false without a delegate, or if the message is unreadable.
    mutating func receive(
        _ bytes: [UInt8],
        from source: PeerAddress?,
        isStream: Bool,
        at now: Moment
    ) -> Bool {
        if tables != nil {
            tables?.handle(.received(bytes, from: source, isStream: isStream), at: now)
            return true
        }
        guard serf != nil, let message = try? SerfMessage(bytes.span) else { return false }
        serf?.handle(.received(message, bytes: bytes), at: now)
        return true
    }

    /// Merges the delegate's part of a received push/pull; false as for `receive`.
    mutating func merge(_ bytes: [UInt8], isJoin: Bool, at now: Moment) -> Bool {
        if tables != nil {
            tables?.handle(.merged(bytes), at: now)
            return true
        }
        guard serf != nil, let state = try? SerfState(bytes.span) else { return false }
        serf?.handle(.merged(state, isJoin: isJoin), at: now)
        return true
    }

    /// Handles a membership event, with the member's latest alive message.
    mutating func follow(_ event: MembershipEvent, _ alive: Alive?, at now: Moment) {
        serf?.handle(.membership(event, alive: alive), at: now)
        tables?.handle(.membership(event, alive: alive), at: now)
    }

    /// Handles the payload of an ack.
    mutating func receiveAck(_ bytes: [UInt8], from node: NodeName, at now: Moment) {
        tables?.handle(.acked(bytes, from: node), at: now)
    }

    /// Passes an input to NetworkDB; ignored without tables.
    mutating func handle(_ input: NetworkDB.Input, at now: Moment) {
        tables?.handle(input, at: now)
    }

    /// Begins to leave; false if membership should leave at once.
    mutating func leave(at now: Moment) -> Bool {
        if serf == nil, tables == nil { return false }
        serf?.handle(.leave, at: now)
        tables?.handle(.leave, at: now)
        return true
    }

    mutating func hasLeft(at now: Moment) {
        serf?.handle(.membershipLeft, at: now)
        tables?.handle(.membershipLeft, at: now)
    }

    /// Announces that this node restarts; false if the delegate cannot announce it.
    mutating func sendRestart(at now: Moment) -> Bool {
        guard tables != nil else { return false }
        tables?.handle(.restart, at: now)
        return true
    }

    mutating func forget(_ member: NodeName, isPrune: Bool, at now: Moment) {
        serf?.handle(.forget(member, isPrune: isPrune), at: now)
    }

    mutating func queueBroadcast(_ event: UserEvent, at now: Moment) {
        serf?.handle(
            .event(name: event.name, payload: event.payload, coalesces: event.coalesces),
            at: now
        )
    }

    /// Changes this node's tags; ignored without serf.
    mutating func publish(_ tags: SerfTags, at now: Moment) {
        serf?.handle(.tags(tags), at: now)
    }

    mutating func answer(
        _ question: Serf.KeyQuestion,
        _ outcome: SerfKeyOutcome,
        at now: Moment
    ) {
        serf?.handle(.keysAnswered(question, outcome), at: now)
    }

    mutating func wake(at now: Moment) {
        serf?.wake(at: now)
        tables?.wake(at: now)
    }

    var nextWake: Moment? {
        look { $0.nextWake?.moment } ?? lookAtTables { $0.nextWake?.moment } ?? nil
    }

    mutating func next() -> DelegateOutput? {
        if let output = serf?.next() { return .serf(output) }
        return tables?.next().map { .tables($0) }
    }

    // MARK: State

    /// The delegate's status of a member; nil if it knows no more than membership.
    func status(of member: NodeName) -> SerfMember.Status? { look { $0[member]?.status } ?? nil }

    /// Members that the delegate remembers.
    var names: [NodeName] { look { $0.names } ?? [] }

    func alive(of member: NodeName) -> Alive? { look { $0[member]?.alive } ?? nil }

    func since(_ member: NodeName) -> Moment? { look { $0[member]?.goneSince } ?? nil }

    var counts: Serf.Counts? { look { $0.counts } }

    /// The counters and contents of the tables; nil without tables.
    var tableReport: TableReport? {
        lookAtTables { tables in
            TableReport(
                counts: tables.counts,
                networkTime: tables.times.networks,
                tableTime: tables.times.tables,
                networks: tables.attached.map { id in
                    TableReport.Network(
                        id: id,
                        isSynced: tables.isSynced(id),
                        participants: tables.participants(of: id),
                        liveEntries: tables.liveCount(of: id)
                    )
                },
                queueDepth: tables.queueDepth,
                parked: tables.parkedCount
            )
        }
    }

    private func lookAtTables<Result>(_ body: (borrowing NetworkDB) -> Result) -> Result? {
        switch tables {
        case .some(let tables): body(tables)
        case .none: nil
        }
    }

    private func look<Result>(_ body: (borrowing Serf) -> Result) -> Result? {
        switch serf {
        case .some(let keyring): body(keyring)
        case .none: nil
        }
    }
}
