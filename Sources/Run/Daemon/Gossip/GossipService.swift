import Node
import SwarmCore
import NodeRuntime
import Base
import Gossip
import GossipNode
import GossipWire
import HTTPAPI
import LinuxSystem
import Logging
import Names
import Synchronization
import Waiting

/// The gossip service of a daemon: its node, its files and its pending requests.
///
/// The gossip thread decides. This type converts its answers to documents and its events to log
/// lines.
final class GossipService: Sendable {
    /// Timeout of a `join` request; the node keeps trying afterwards.
    static let joinSeconds: Int64 = 12
    /// Maximum time for announcing a leave or restart before the daemon ends.
    static let farewellSeconds: Int64 = 6

    let node: GossipNode
    /// The name of this run of the node.
    let own: NodeName
    /// Whether it is the gossip of a swarm, which decides about members and keys.
    let isOfSwarm: Bool
    /// For the engine that reads the tables; nil without tables.
    let run: TableSync.Run?
    /// What this node announces about itself.
    let meta: Mutex<[UInt8]>
    /// The members of the previous run, which may be gone.
    private let earlierMembers: [SeedAddress]
    private let overdue = Overdue()
    private let clocks: TableClocks?
    private let logger: Logger

    /// This node's id, the same in all its runs; nil in a serf cluster.
    private let ownID: [UInt8]?
    private let joins = PendingJoins()
    private let state: Mutex<State>

    /// The node's thread sets it, and must not keep this service alive.
    private final class Overdue: Sendable {
        let flag = Atomic(false)
    }

    private struct State {
        var health: GossipHealth
        var passing: StartProblems
        let files: GossipFiles

        /// Names that members with different ids share; members with the same id are runs of one
        /// machine.
        var claims: [String] {
            var ids: [[UInt8]: Set<[UInt8]>] = [:]
            for meta in metas.values { ids[meta.name, default: []].insert(meta.id) }
            return ids.filter { $0.value.count > 1 }
                .map { String(decoding: $0.key, as: UTF8.self) }.sorted()
        }

        /// When members last answered only over TCP; each is logged once.
        var withoutDatagrams: [NodeName: Moment] = [:]

        /// The names of those that did so in one of the last rounds of probes.
        func deaf(at now: Moment) -> [String] {
            let limit = 30_000 + 3_000 * UInt64(metas.count)
            let recent = withoutDatagrams.filter { now.milliseconds(since: $0.value) < limit }
            return Set(recent.keys.map { names[$0] ?? "\($0)" }).sorted()
        }
        /// Names claimed by two nodes.
        var conflicts: Set<NodeName> = []
        /// Metadata of the present members.
        var metas: [NodeName: NodeMeta] = [:]
        /// Display names of members, until the cluster removes them.
        var names: [NodeName: String] = [:]
        var stops: [NodeName: Moment] = [:]
        var isIsolated = false
    }

    /// Starts gossip and joins the configured seeds.
    ///
    /// `onEvents` requests a call of `follow` on any thread except the node's, and returns whether
    /// that was accepted.
    init(
        _ plan: GossipPlan,
        files: GossipFiles,
        logger: Logger,
        onEvents: @escaping @Sendable () -> Bool
    ) throws {
        node = try GossipNode(plan.settings) { [overdue] in
            if !onEvents() { overdue.flag.store(true, ordering: .relaxed) }
        }

        own = plan.settings.name
        meta = Mutex(plan.settings.meta)
        isOfSwarm = plan.gossip.isOfSwarm
        run = plan.run
        earlierMembers = plan.gossip.earlierMembers
        clocks =
            plan.hasTables
            ? TableClocks(files, node, logger) : nil

        let told = plan.settings.advertised ?? node.endpoint
        let port = told.port == 0 ? node.endpoint.port : told.port
        let endpoint = SocketEndpoint(address: told.address, port: port)
        state = Mutex(
            State(
                health: GossipHealth(endpoint: endpoint, isOfSwarm: plan.gossip.isOfSwarm),
                passing: plan.passing,
                files: files
            )
        )
        self.logger = logger

        ownID = NodeMeta(plan.settings.meta.span)?.id
        node.join(plan.gossip.seeds + plan.gossip.earlierMembers)
    }

    /// Begins to save the tables' clocks and the addresses of some members.
    func save() { if let clocks { Task { await clocks.keep(isFinal: false) } } }

    /// Stops gossip.
    ///
    /// First announces that the node leaves (`isLeaving`) or that it will return, for at most
    /// `farewellSeconds`.
    func end(isLeaving: Bool) async {
        let outcome = Watched<Bool?>(nil)
        if isLeaving {
            node.leave { _ in outcome.publish(true) }
        } else {
            node.announceRestart { _ in outcome.publish(true) }
        }
        // A task of its own: a caller that was cancelled has to wait too.
        let waiting = Task { await outcome.first(within: .seconds(Self.farewellSeconds)) { $0 } }
        if await waiting.value == nil {
            let what = isLeaving ? "has left" : "will be back"
            logger.warning("the gossip cluster may not know that this node \(what)")
        }
        await clocks?.keep(isFinal: true)
        node.stop()
    }

    /// Leaves the cluster; the node then runs alone.
    ///
    /// The waiting task can be cancelled.
    func leave() async throws(GossipNodeError) {
        let outcome = Watched<Result<Void, GossipNodeError>?>(nil)
        node.leave { outcome.publish($0) }
        for await case let result? in outcome.values() { return try result.get() }
        throw .stopped
    }

    /// Current counters; nil when the node has stopped.
    func reading() async -> GossipReading? {
        guard let counts = try? await GossipNode.answer({ self.node.counts($0) }) else {
            return nil
        }
        return GossipReading(counts: counts, counters: node.counters)
    }

    // MARK: Events

    /// Whether events are pending that the control thread could not accept.
    var isOverdue: Bool { overdue.flag.load(ordering: .relaxed) }

    /// Logs the pending events and returns them; `isLost`: some before them were dropped.
    func follow() -> (news: [MemberNews], isLost: Bool) {
        overdue.flag.store(false, ordering: .relaxed)
        let news = node.takeEvents()
        if news.dropped > 0 {
            logger.warning("gossip: events were lost", metadata: ["count": "\(news.dropped)"])
        }
        for event in news.events { follow(event) }
        let all = news.events.map { event in
            var news = MemberNews(event.event, meta: event.member?.meta ?? [], at: event.moment)
            news.lacksLeader = isOfSwarm && Self.note(in: news.meta)?.lacksLeader == true
            return news
        }
        return (all, news.dropped > 0)
    }

    /// The address announced to other nodes; it may change until the first member is found.
    var endpoint: SocketEndpoint { state.withLock { $0.health.endpoint } }

    /// When members have announced a restart, and whether this node hears none.
    var silences: ([NodeName: Moment], Bool) { state.withLock { ($0.stops, $0.isIsolated) } }

    /// A member's display name.
    func name(of node: NodeName) -> String {
        state.withLock { $0.names[node] } ?? "\(node)"
    }

    private func follow(_ event: GossipEvent) {
        // Events about this node are no news for its operator.
        if let member = event.member, member.isOwn {
            logger.debug("own event", metadata: ["event": "\(event.event)"])
            if let address = member.address { state.withLock { $0.health.move(to: address) } }
            return
        }
        note(event)
        judge(event)
        func about(_ node: NodeName) -> Logger.Metadata {
            ["member": "\(node)", "address": "\(event.member?.address.map { "\($0)" } ?? "-")"]
        }
        switch event.event {
        case .joined(let node):
            logger.info("member joined", metadata: about(node))
            // The first node of a cluster knows no other way back to its members.
            if state.withLock({ $0.metas.count }) == 1 { save() }
        case .died(let node):
            logger.warning("member died", metadata: about(node))
            state.withLock { $0.withoutDatagrams[node] = nil }
        case .left(let node):
            logger.info("member left", metadata: about(node))
            state.withLock { $0.withoutDatagrams[node] = nil }
        case .conflict(let node, let address):
            let isNews = state.withLock { $0.conflicts.insert(node).inserted }
            guard isNews else { return }
            logger.error(
                "two nodes claim one name; keeping the first one",
                metadata: ["member": "\(node)", "other": "\(address.map { "\($0)" } ?? "-")"]
            )
        case .incompatible(let peer):
            logger.warning(
                "ignored a peer with an incompatible protocol version",
                metadata: ["address": "\(peer.map { "\($0)" } ?? "-")"]
            )
        case .otherKeys(let peer, let isCalled):
            guard
                state.withLock({
                    $0.health.noteOtherKeys(at: peer.address, isCalled: isCalled, event.moment)
                })
            else { return }
            logger.warning(
                "gossip: a node most likely has another key than this one",
                metadata: ["address": "\(peer.address)"]
            )
        case .datagramsLost(let node):
            let isNews = state.withLock {
                $0.withoutDatagrams.updateValue(event.moment, forKey: node) == nil
            }
            guard isNews else { return }
            logger.warning(
                "member answers over TCP and not over UDP; open the UDP port in both directions",
                metadata: about(node)
            )
        case .joinSucceeded(let address):
            logger.info("joined", metadata: ["address": "\(address)"])
            joins.settle(address, .joined)
        case .joinFailed(let address, let isResolved, let milliseconds):
            logger.log(
                level: earlierMembers.contains(address) ? .debug : .warning,
                isResolved
                    ? "no answer from a node to join" : "cannot resolve the name of a node to join",
                metadata: ["address": "\(address)", "retryIn": "\(milliseconds) ms"]
            )
            joins.settle(address, .silent)
        case .joinRefused(let address):
            logger.warning(
                "an address to join was ignored; the list is full",
                metadata: ["address": "\(address)", "limit": "\(Membership.seedsMax)"]
            )
            joins.settle(address, .refused)
        case .isolated:
            logger.error("no member answers; check this node and its network")
        case .reconnected: logger.info("members answer again")
        case .restarting(let node):
            logger.info("member is restarting", metadata: about(node))
        case .stalled(let milliseconds):
            // Short pauses are normal on a busy machine; a metric counts them.
            logger.log(
                level: milliseconds < 2000 ? .debug : .warning,
                "this node was paused or overloaded",
                metadata: ["milliseconds": "\(milliseconds)"]
            )
        case .suspected, .cleared, .degraded, .recovered, .updated, .reaped:
            logger.debug("member", metadata: ["event": "\(event.event)"])
        }
    }

    private func judge(_ event: GossipEvent) {
        let meta = event.member.flatMap { NodeMeta($0.meta.span) }
        let isEarlierRun = meta != nil && meta?.id == ownID
        let name = meta.map { String(decoding: $0.name, as: UTF8.self) }
        state.withLock {
            $0.health.note(
                event.event,
                at: event.member?.address,
                name: name ?? event.member.map { "\($0.name)" } ?? "",
                isEarlierRun: isEarlierRun
            )
        }
    }

    /// Stores members' metadata and logs when two machines share a name.
    private func note(_ event: GossipEvent) {
        switch event.event {
        case .joined(let node), .updated(let node):
            guard let meta = event.member.flatMap({ NodeMeta($0.meta.span) }) else { return }
            let isNews = state.withLock { state in
                let before = state.claims
                state.metas[node] = meta
                state.names[node] = String(decoding: meta.name, as: UTF8.self)
                return state.claims.count > before.count
            }
            guard isNews else { return }
            logger.error(
                "two machines have one name; rename one of them",
                metadata: ["name": "\(String(decoding: meta.name, as: UTF8.self))"]
            )
        case .died(let node), .left(let node):
            state.withLock { state in
                state.metas[node] = nil
                state.conflicts.remove(node)
            }
        case .reaped(let node):
            state.withLock { state in
                state.metas[node] = nil
                state.names[node] = nil
                state.stops[node] = nil
            }
        case .restarting(let node): state.withLock { $0.stops[node] = event.moment }
        case .isolated, .reconnected: state.withLock { $0.isIsolated = event.event == .isolated }
        default: break
        }
    }

    /// Current problems, one sentence each; a write that has failed is tried again first.
    var problems: [Problem] {
        let (conflicts, claims, health) = state.withLock {
            ($0.conflicts.sorted(), $0.claims, $0.health)
        }
        let silence = health.problem { OwnAddress.innerInterface(of: $0) }
        let passing = state.withLock { state in
            state.passing.review(state.files)
            return state.passing.complaints
        }
        var all = passing + health.strangers(at: Clock.now())
        all += conflicts.map { "gossip: two nodes claim the name \($0)" }
        all += claims.map {
            Complaint("gossip: two machines have the name \($0)", fix: "rename one of them")
        }
        if case let deaf = state.withLock({ $0.deaf(at: Clock.now()) }), !deaf.isEmpty {
            all.append(
                Complaint(
                    "gossip: no UDP passes between this node and \(deaf.prefix(3).joined(separator: ", ")), so names take up to 40 s",
                    fix: "open UDP port \(health.endpoint.port) in both directions"
                )
            )
        }
        return all.map { Problem(.gossip, $0) } + [silence].compactMap(\.self)
    }

    /// Changes the keys from the next message on.
    func use(_ keys: GossipRun.Keys) async throws(GossipNodeError) {
        _ = try await GossipNode.answer { self.node.keys(.replace(KeyRing(keys)), $0) }
        state.withLock { $0.health.forgetStrangers() }
    }

    /// Whether a stream from or to that address could not be read with this node's keys.
    func hasOtherKeys(_ address: IPAddress, since start: Moment) -> Bool {
        state.withLock { $0.health.otherKeys[address] ?? .zero } >= start
    }

    // MARK: Joining

    /// Joins without waiting for an answer.
    func seek(_ addresses: [SeedAddress]) {
        node.join(addresses)
    }

    /// Joins and waits for the first of `addresses` that answers.
    func join(_ addresses: [SeedAddress]) async -> PendingJoins.Answer {
        await joins.wait(for: addresses, seconds: Self.joinSeconds) { node.join(addresses) }
    }
}
