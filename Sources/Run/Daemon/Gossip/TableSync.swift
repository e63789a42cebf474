import Base
import Gossip
import GossipNode
import GossipWire
import LinuxSystem
import Logging
import Names

/// Exchanges endpoints with the gossip cluster's tables: this node's are announced, those of others go to
/// the registry.
///
/// An audit compares both every minute.
struct TableSync {
    /// The time between two audits.
    private static let auditMilliseconds: UInt64 = 60_000
    /// The time to the first one after a start in a swarm.
    ///
    /// It ends the wait for nodes that do not answer, whose tasks are still backends in the kernel.
    private static let firstAuditMilliseconds: UInt64 = 10_000
    /// Maximum table changes per turn of the control thread.
    private static let newsPerTurn = 8192

    let plane: GossipService
    private let logger: Logger
    /// The registry's networks, by their ids in the tables.
    var networks: [NetworkID: DomainName] = [:]
    /// Networks to which this node is attached in the gossip tables.
    var attached: Set<NetworkID> = []
    var swarm = SwarmTables()
    var peers: PeerTable
    /// Attached networks whose table was requested from all members, also if there were none.
    private var asked: Set<NetworkID> = []
    /// Networks that cannot be announced.
    private var unspeakable: Set<DomainName> = []
    /// Table changes for the next turns.
    private var backlog: ArraySlice<TableNews> = []
    private(set) var auditAt: Moment
    private var audit: TableAudit?
    /// Whether the gossip has run long enough to know all tables, even if it found no node.
    private(set) var hasAudited = false
    private var auditWaiters: [@Sendable (Int?) -> Void] = []
    /// Own endpoints whose entries another node also claims.
    private var contested: Set<OwnEndpoint> = []
    /// Networks and endpoints whose entries the tables have refused.
    private var refused: Set<String> = []

    init(_ plane: GossipService, board: Watched<Peers?>, logger: Logger, at now: Moment) {
        self.plane = plane
        peers = PeerTable(board: board)
        self.logger = logger
        auditAt = now.advanced(
            milliseconds: plane.isReturning ? Self.firstAuditMilliseconds : Self.auditMilliseconds
        )
    }

    var hasBacklog: Bool { !backlog.isEmpty }

    /// Whether the registry has what other nodes have announced in a network.
    func hasNames(of id: NetworkID) -> Bool { asked.contains(id) && audit?.isCounted != false }

    /// Whether the registry has all that the present members know, also if there are none.
    var hasAllNames: Bool { attached.allSatisfy(hasNames) }

    /// Whether other members have answered for all networks, or the wait for them is over.
    var hasAllTables: Bool { hasAudited || hasAllNames && attached.allSatisfy(peers.isComplete) }

    /// Requests the tables that this node has found empty because it was alone.
    ///
    /// NetworkDB does that by itself only on the node that joins, not on the one that is joined.
    func noteNewMember() {
        if !attached.allSatisfy(peers.isComplete) { plane.node.change([.syncWhereAlone]) }
    }

    /// Problems with announcements, one sentence each.
    var problems: [String] {
        unspeakable.sorted().map {
            "network \($0): its name has a '/', so it is not announced to other nodes"
        }
            + refused.sorted()
            + contested.sorted { $0.id < $1.id }.map {
                "endpoint \($0.id) of network \($0.network): another node has one of that id; "
                    + "change one of the ids"
            }
    }

    // MARK: Announcing

    /// Announces all networks and endpoints of this node.
    mutating func announceAll(of registry: borrowing Registry) {
        let endpoints = registry.endpoints().map { OwnEndpoint(network: $0.network, id: $0.id) }
        announce(Set(registry.networks.keys), endpoints, [], registry)
    }

    /// Announces the effect of a change.
    mutating func announce(_ effect: Effect, _ registry: borrowing Registry) {
        if effect.networks.isEmpty, effect.ownEndpoints.isEmpty { return }
        announce(effect.networks, effect.ownEndpoints, effect.detachedNetworks, registry)
    }

    mutating func announce(
        _ touched: Set<DomainName>,
        _ endpoints: [OwnEndpoint],
        _ detached: Set<DomainName>,
        _ registry: borrowing Registry
    ) {
        var inputs: [NetworkDB.Input] = []
        var lacksTable = false
        for network in touched.sorted() {
            let isOn = registry.networks[network] != nil
            guard let id = swarm.id(of: network) else {
                if isOn { noteUnspeakable(network) } else { unspeakable.remove(network) }
                continue
            }
            let wasOn = networks[id] != nil
            // A container's address may have attached the node before the network had names here.
            let hasMissed = wasOn ? detached.contains(network) : attached.contains(id)
            if isOn, hasMissed { lacksTable = true }
            networks[id] = isOn ? network : nil
            if !isOn, wasOn { audit?.skip(id) }
            attach(id, &inputs)
        }
        var changes: [NetworkDB.OwnChange] = []
        var seen: Set<OwnEndpoint> = []
        for endpoint in endpoints where seen.insert(endpoint).inserted {
            let known = registry.endpoints[endpoint.id]
            let isHere = known?.network == endpoint.network
            if let change = change(endpoint, isHere ? known : nil) { changes.append(change) }
            audit?.touch(endpoint)
            if known == nil { contested.remove(endpoint) }
        }
        if !changes.isEmpty { inputs.append(.change(changes)) }
        if !inputs.isEmpty { plane.node.change(inputs) }
        if lacksTable { beginAudit(isCounted: false) }
    }

    /// Attaches the node to a network while it has names or containers there.
    mutating func attach(_ id: NetworkID, _ inputs: inout [NetworkDB.Input]) {
        if networks[id] != nil || swarm.peers[id] != nil {
            if attached.insert(id).inserted { inputs.append(.attach(id)) }
        } else if attached.remove(id) != nil {
            inputs.append(.detach(id))
            asked.remove(id)
            peers.remove(id)
        }
    }

    private mutating func noteUnspeakable(_ network: DomainName) {
        guard unspeakable.insert(network).inserted else { return }
        logger.warning(
            "a network is not announced to other nodes: its name has a '/'",
            metadata: ["network": "\(network)"]
        )
    }

    /// The table entry of an own endpoint; nil for a removed one, or without such a network.
    func change(_ subject: OwnEndpoint, _ endpoint: Endpoint?) -> NetworkDB.OwnChange? {
        guard let id = swarm.id(of: subject.network), attached.contains(id) else { return nil }
        let (key, isID) = Endpoint.entryKey(subject.id)
        if !isID {
            logger.warning(
                "an endpoint's id cannot be a key; others know it by another one",
                metadata: [
                    "id": "\(subject.id)", "key": "\(String(decoding: key, as: UTF8.self))",
                ]
            )
        }
        var record = endpoint.map { EndpointRecord($0) }
        if swarm.isIsolated, swarm.names[subject.network] != nil { record?.isDisabled = true }
        return NetworkDB.OwnChange(id, EntryKey(.endpoints, key), record?.bytes)
    }

    // MARK: Receiving

    /// Takes the news of the gossip thread.
    mutating func takeNews(_ registry: inout Registry) -> Effect {
        let (news, isLost) = plane.node.takeTableNews()
        if isLost {
            logger.warning("gossip: table changes were lost; reading all tables again")
            backlog = []
            beginAudit(isCounted: false)
        }
        backlog += news
        return continueNews(&registry)
    }

    /// Continues with table changes that exceeded the limit of a turn.
    mutating func continueNews(_ registry: inout Registry) -> Effect {
        let now = Clock.now()
        var effect = Effect()
        let news = backlog.prefix(Self.newsPerTurn)
        backlog.removeFirst(news.count)
        var changes: [RemoteChange] = []
        for item in news {
            switch item {
            case .change(let change) where change.entry.table == .peers:
                if attached.contains(change.network) { peers.take(change) }
            case .change(let change):
                if let change = remote(change, at: now) { changes.append(change) }
            case .synced(let network, let isAlone):
                logger.debug(
                    "a network's table is synchronised",
                    metadata: ["network": "\(network)"]
                )
                guard attached.contains(network) else { continue }
                asked.insert(network)
                // A node that has started again may not have found the others yet.
                if !isAlone || !plane.isReturning { peers.complete(network) }
            case .refused(let change, let refusal): note(change, refusal)
            case .snapshot(let id, let entries):
                // The changes before the snapshot are in it.
                if !changes.isEmpty { effect.merge(registry.take(changes, at: now)) }
                changes = []
                // The news of the first answer may have been lost.
                if hasAudited, attached.contains(id) { asked.insert(id) }
                comparePeers(entries, of: id)
                effect.merge(compare(entries, of: id, &registry, at: now))
            }
        }
        publishPeers()
        if !changes.isEmpty { effect.merge(registry.take(changes, at: now)) }
        return effect
    }

    private func remote(_ change: NetworkDB.Change, at now: Moment) -> RemoteChange? {
        guard change.entry.table == .endpoints, let network = networks[change.network] else {
            return nil
        }
        return RemoteChange(
            network: network,
            key: change.entry.key,
            owner: change.owner,
            path: change.path,
            since: now,
            change.value.map { Self.value($0) } ?? .gone
        )
    }

    private static func value(_ bytes: [UInt8]) -> RemoteChange.Value {
        (try? EndpointRecord(bytes.span)).map { .record($0) } ?? .unreadable
    }

    private mutating func note(_ change: NetworkDB.OwnChange, _ refusal: NetworkDB.Refusal) {
        let key = String(decoding: change.entry.key, as: UTF8.self)
        switch refusal {
        // The node has left the network meanwhile.
        case .notAttached: return
        case .tooLong:
            refused.insert(
                "endpoint \(key) of network \(change.network): its record is too large to announce; "
                    + "give it fewer aliases or ports"
            )
        case .tooMany:
            refused.insert(
                "network \(change.network): this node has more endpoints than it can announce; "
                    + "they do not know all of them"
            )
        }
    }

    // MARK: Audits

    /// Asks for all tables, to compare them with the registry.
    ///
    /// `done`: receives the number of differences; nil when another audit takes the place of this one.
    mutating func beginAudit(
        isCounted: Bool = true,
        isComplete: Bool = false,
        done: (@Sendable (Int?) -> Void)? = nil
    ) {
        endWaiting(nil)
        if isCounted {
            hasAudited = true
            auditAt = Clock.now().advanced(milliseconds: Self.auditMilliseconds)
        }
        if let done { auditWaiters = [done] }
        audit = TableAudit(
            isCounted: isCounted,
            isComplete: isComplete,
            networks: Set(networks.keys)
        )
        refused = []
        plane.node.askForSnapshots()
        // Without a network there is nothing to wait for.
        if audit?.isDone == true { endAudit() }
    }

    /// Answers the commands that wait for an audit.
    mutating func endWaiting(_ differences: Int?) {
        for waiter in auditWaiters { waiter(differences) }
        auditWaiters = []
    }

    private mutating func compare(
        _ entries: [TableEntry],
        of id: NetworkID,
        _ registry: inout Registry,
        at now: Moment
    ) -> Effect {
        guard let network = networks[id] else { return Effect() }
        let visible = entries.filter { $0.isVisible && $0.entry.table == .endpoints }
        let others = visible.filter { $0.owner != plane.own }.map { entry in
            RemoteChange(
                network: network,
                key: entry.entry.key,
                owner: entry.owner,
                path: entry.path,
                since: entry.since,
                Self.value(entry.value)
            )
        }
        // A table that came too late for its audit corrects what it can.
        var audit = audit ?? TableAudit(isCounted: false, isComplete: false, networks: [])
        let sync = self
        let (effect, corrections) = audit.compare(
            .init(id: id, network: network, entries: visible, others: others),
            with: &registry,
            own: plane.own,
            contested: &contested,
            at: now
        ) { sync.change(OwnEndpoint(network: network, id: $0.id), $0) }
        if !corrections.isEmpty { plane.node.change([.change(corrections)]) }
        guard self.audit != nil else { return effect }
        self.audit = audit
        if audit.isDone {
            endAudit()
            if audit.isCounted, audit.differences > 0 { registry.note(drift: audit.differences) }
        }
        return effect
    }

    private mutating func endAudit() {
        guard let audit = audit.take() else { return }
        if audit.isCounted, audit.differences > 0 {
            logger.warning(
                "an audit repaired names or entries",
                metadata: ["count": "\(audit.differences)"]
            )
        }
        endWaiting(audit.differences)
    }
}
