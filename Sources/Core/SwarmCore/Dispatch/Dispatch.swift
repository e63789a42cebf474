package import Base
import DequeModule
package import Raft

/// A manager's sessions with nodes: who may join, what each node has to run, and what it reports.
///
///     join, renew ─ sign ─┐
///     reports ────────────┼─> ProposalQueue ─> log ─> state ─> changes of each node's assignment
///     descriptions ───────┘        └─> answers
///
/// A node knows what the state said when changes were last sent, so the engine remembers that state
/// and nothing for each node. Everything that a node sends may be repeated.
package struct Dispatch: ~Copyable, Engine {
    private let layout = PassedByAddress()
    var state = ClusterState()
    private(set) var isLeading = false
    var leader = KnownLeader()
    private(set) var welcome = Welcome()
    private var news = News()
    var links: [LinkID: Link] = [:]
    private var sessions: [NodeID: LinkID] = [:]
    /// Connections that are neither a session nor a call; nil is for nodes without a certificate.
    private var idleLinks: [NodeID?: Int] = [:]
    /// When each node opened its latest sessions.
    private var hellos: [NodeID: [Moment]] = [:]
    var calls = Calls()
    var queue = ProposalQueue()
    var round = RenewalRound()
    var idGenerator: IDGenerator
    /// No limit is before this time.
    private var nextLook = Moment.distantFuture
    private var outputs = Deque<Output>()

    /// Begins without sessions.
    ///
    /// `log`: the identity of this manager's log; nil if no other manager will join it. `seed`: a
    /// random number for new ids.
    package init(log: ClusterIdentity?, seed: UInt64) {
        leader.log = log
        idGenerator = IDGenerator(seed: seed)
    }

    // MARK: Engine

    package mutating func handle(_ input: consuming Input, at now: Moment) {
        switch input {
        case .applied(let state, let changes, let isLeading, let leader):
            self.leader.id = leader
            apply(state, changes, isLeading: isLeading)
        case .opened(let id, let peer, let address): open(id, peer, address, at: now)
        case .received(let id, let message):
            receive(message, on: id, at: now)
            if case .beat = message { renewAskedNames(at: now) }
        case .closed(let id): drop(id, "the connection was closed")
        case .signed(let id, let result): finish(result, on: id)
        case .compared(let id, let isNewer): meet(isNewer: isNewer, on: id)
        case .confirmed(let id, let isLeading): confirm(id, isLeading: isLeading, at: now)
        case .proposed(let number, let isApplied):
            for item in queue.settle(number, isApplied: isApplied, at: now) { answer(item) }
        case .requestCall(let id, let request): want(id, request, at: now)
        case .input(let id, let bytes):
            if let link = calls.own[id]?.link { put(.send(link, .input(bytes))) }
        case .dropCall(let id):
            if let link = calls.own.removeValue(forKey: id)?.link { close(link, "") }
        }
        settle(at: now)
    }

    package mutating func wake(at now: Moment) {
        if nextLook <= now { look(at: now) }
        settle(at: now)
    }

    package var nextWake: (moment: Moment, reason: WakeReason)? {
        let deadline = min(nextLook, queue.nextWake ?? .distantFuture)
        if !news.isEmpty, news.due <= deadline { return (news.due, .changes) }
        return deadline == .distantFuture ? nil : (deadline, .deadline)
    }

    package mutating func next() -> Output? { outputs.popFirst() }

    mutating func put(_ output: Output) { outputs.append(output) }

    private mutating func settle(at now: Moment) {
        continueRound()
        if !news.isEmpty, news.due <= now { sendChanges(at: now) }
        if let (number, commands) = queue.next(at: now) { put(.propose(number, commands)) }
    }

    // MARK: The state

    private mutating func apply(_ new: ClusterState, _ changes: [Change]?, isLeading: Bool) {
        state = new
        guard isLeading else {
            if self.isLeading { stepDown() }
            return
        }
        if !self.isLeading {
            self.isLeading = true
            news.sent = new
            welcome = Welcome(new)
        }
        reviewWaitingCalls()
        let root = new.cluster?.value.rootCA.rotation?.crossSigned ?? []
        if root != round.root { round = RenewalRound(root: root, waiting: sessions.keys.sorted()) }
        guard let changes else {
            renewWelcome()
            news.hasPeers = true
            news.changedServices.formUnion(
                news.sent.publishers.map(\.key) + new.publishers.map(\.key)
            )
            news.renamedServices.formUnion(news.sent.services.map(\.key) + new.services.map(\.key))
            for node in sessions.keys.sorted() {
                if new.find(node) == nil { expel(node) } else { news.changedNodes.insert(node) }
                compareRole(of: node)
            }
            return
        }
        for change in changes { note(change) }
        if changes.contains(where: new.mayChangeProjects) { renewWelcome() }
    }

    private mutating func note(_ change: Change) {
        switch change.content {
        case .cluster: renewWelcome()
        case .node(let step):
            if step.new == nil, let old = step.old { expel(old.value.id) }
            if let new = step.new?.value, new.role != step.old?.value.role {
                compareRole(of: new.id)
            }
            if step.new?.value.manager != step.old?.value.manager { renewWelcome() }
            let described = [step.old, step.new].map { $0?.value.description }
            let isKeyNew =
                described[0]?.wireGuard?.key != described[1]?.wireGuard?.key
                || described[0]?.carriesEncrypted != described[1]?.carriesEncrypted
            if described.contains(where: { $0?.dataPathAddress != nil }) { news.hasPeers = true }
            if let new = step.new?.value, sessions[new.id] != nil,
                isKeyNew || new.attachments != step.old?.value.attachments
            {
                news.changedNodes.insert(new.id)
            }
        case .task(let step):
            if let task = (step.new ?? step.old)?.value, task.observed >= .running,
                let id = task.service, state.find(id)?.value.drainMax ?? .zero > .zero
            {
                news.drainedServices.insert(id)
            }
            guard let node = (step.new ?? step.old)?.value.node, let link = sessions[node] else {
                return
            }
            if let refusal = step.new?.value.refusal {
                var change = AssignmentChange()
                change.tasks = [refusal]
                return put(.send(link, .assign(change)))
            }
            if let old = step.old, let new = step.new, !new.value.isNews(after: old.value) {
                return
            }
            news.changedNodes.insert(node)
        case .network(let step):
            if (step.new ?? step.old)?.value.spec.isEncrypted == true { news.hasPeers = true }
            guard let old = step.old, step.new != nil else { return }
            for task in state.tasks(on: old.value.id) {
                if let node = task.node, sessions[node] != nil { news.changedNodes.insert(node) }
            }
        case .service(let step):
            if let old = step.old?.value, old.drainMax > .zero {
                news.drainedServices.insert(old.id)
            }
            if step.old?.value.volumeSources ?? [] != step.new?.value.volumeSources ?? [] {
                renewWelcome()
            }
            if let id = (step.new ?? step.old)?.value.id,
                step.old?.value.names ?? [:] != step.new?.value.names ?? [:]
            {
                news.renamedServices.insert(id)
            }
            let old = step.old.map { ServiceAddresses(of: $0.value) }
            let new = step.new.map { ServiceAddresses(of: $0.value) }
            guard let id = (new ?? old)?.id, old != new else { return }
            if (old?.hasIngressPort ?? false) || (new?.hasIngressPort ?? false) {
                news.changedServices.insert(id)
                return
            }
            for task in state.tasks(of: id) {
                if let node = task.node, sessions[node] != nil { news.changedNodes.insert(node) }
            }
        case .secret, .config, .home, .volume: break
        }
    }

    private mutating func renewWelcome(askedNames: [String]? = nil) {
        let new = Welcome(state, askedNames: askedNames ?? welcome.askedNames)
        if new == welcome { return }
        welcome = new
        for (_, link) in sessions.sorted(by: { $0.key < $1.key }) {
            put(.send(link, .welcome(new)))
        }
    }

    /// At most every 15 s, since each new service would cost a message to all nodes.
    private mutating func renewAskedNames(at now: Moment) {
        guard isLeading, news.asked.due <= now, news.asked.version != state.applied else { return }
        news.asked = (state.applied, now.advanced(milliseconds: 15_000))
        if case let names = state.askedNames, names != welcome.askedNames {
            renewWelcome(askedNames: names)
        }
    }

    private mutating func sendChanges(at now: Moment) {
        for task in news.drainedServices.sorted().flatMap(state.sharedTasks(of:))
        where task.value.isDraining {
            if let node = task.value.node { news.changedNodes.insert(node) }
        }
        // Made once for all nodes: there may be thousands of services.
        let ports = state.republished(since: news.sent, among: news.changedServices)
        var names = NameNews(from: news.sent, to: state, renamed: news.renamedServices)
        let nodes = news.changedNodes.union(names.byNode.keys)
        let peers = news.hasPeers ? state.peers(after: news.sent.peers) : []
        for node in ports.isEmpty && peers.isEmpty ? nodes.sorted() : sessions.keys.sorted() {
            guard let link = sessions[node] else { continue }
            var change = AssignmentChange()
            if news.changedNodes.contains(node) {
                let old = Assignment(
                    of: node,
                    in: news.sent,
                    beside: SortedMap(),
                    comparedWith: state
                )
                let new = Assignment(
                    of: node,
                    in: state,
                    beside: SortedMap(),
                    comparedWith: news.sent
                )
                change = AssignmentChange(from: old, to: new)
                change.names = names.names(for: new, after: news.sent.sharedTasks(on: node))
                change.services.removeAll { state.publishers[$0.id] != nil }
                change.files = TaskFiles(of: change.tasks, in: state)
            }
            change.services += ports
            change.peers = peers
            change.names += names.byNode[node] ?? []
            if !change.isEmpty { put(.send(link, .assign(change))) }
        }
        news = News(asked: news.asked)
        news.sent = state
        news.due = now.advanced(milliseconds: Rules.gatherMilliseconds)
    }

    private mutating func stepDown() {
        isLeading = false
        for id in links.keys.sorted() {
            // This manager's calls go on, whichever one leads.
            if case .call? = links[id]?.use { continue }
            sendOn(id)
        }
        handOverWaitingCalls()
        news = News()
        hellos = [:]
        queue.reset()
    }

    // MARK: Connections

    private mutating func open(_ id: LinkID, _ peer: Peer?, _ address: String, at now: Moment) {
        let limit = now.advanced(milliseconds: Rules.greetingMilliseconds)
        links[id] = Link(peer: peer, address: address, limit: limit)
        noteLimit(limit)
        idleLinks[peer?.node, default: 0] += 1
        let max = peer == nil ? Rules.strangersMax : Rules.idleLinksMax
        if idleLinks[peer?.node, default: 0] > max {
            refuse(id, .later, "too many connections at once; try again")
        }
    }

    /// Gives a connection its purpose.
    mutating func use(_ id: LinkID, as use: Link.Use, until limit: Moment) {
        guard let link = links[id] else { return }
        if case .other = link.use { release(link) }
        links[id]?.use = use
        links[id]?.limit = limit
        noteLimit(limit)
    }

    /// Keeps a connection open while its request is stored; a session has its own limit.
    mutating func waitForDisks(on id: LinkID) {
        guard let link = links[id], case .other = link.use, !link.waitsForDisks else { return }
        links[id]?.waitsForDisks = true
        links[id]?.limit = link.limit.advanced(milliseconds: Rules.storingMilliseconds)
    }

    mutating func noteLimit(_ limit: Moment) { nextLook = min(nextLook, limit) }

    private mutating func release(_ link: Link) {
        let count = idleLinks[link.peer?.node, default: 1] - 1
        idleLinks[link.peer?.node] = count == 0 ? nil : count
    }

    /// `reason`: for the reader of the connection's call.
    mutating func close(_ id: LinkID, _ reason: String) {
        if links[id] == nil { return }
        put(.close(id))
        drop(id, reason)
    }

    mutating func drop(_ id: LinkID, _ reason: String) {
        guard let link = links.removeValue(forKey: id) else { return }
        switch link.use {
        case .other: release(link)
        case .session:
            guard let node = link.peer?.node, sessions[node] == id else { return }
            sessions[node] = nil
            put(.lost(node))
        case .call(let call): endCall(call, .lost(reason))
        }
    }

    /// Says why a node does not get what it asked for, and closes its connection.
    mutating func refuse(
        _ id: LinkID,
        _ kind: SessionRefusal.Kind,
        _ reason: String,
        leader: String = ""
    ) {
        guard links[id] != nil else { return }
        put(
            .send(
                id,
                .refused(
                    SessionRefusal(kind, reason.clipped(to: Reason.textBytesMax), leader: leader)
                )
            )
        )
        close(id, reason)
    }

    /// Closes all connections of a node.
    private mutating func refuse(all node: NodeID, _ kind: SessionRefusal.Kind, _ reason: String) {
        for id in links.keys.sorted() where links[id]?.peer?.node == node {
            refuse(id, kind, reason)
        }
    }

    private mutating func expel(_ node: NodeID) {
        hellos[node] = nil
        refuse(all: node, .removed, Self.removal)
    }

    /// Closes connections and ends calls whose time is over.
    private mutating func look(at now: Moment) {
        for id in links.keys.sorted() {
            guard let link = links[id], link.limit <= now else { continue }
            let reason = "connection timed out"
            if let node = link.peer?.node, sessions[node] == id {
                refuse(all: node, .later, reason)
            } else {
                refuse(id, .later, reason)
            }
        }
        for id in calls.own.keys.sorted() {
            guard let call = calls.own[id], call.link == nil, call.limit <= now else { continue }
            endCall(id, .noAnswer)
        }
        calls.waiting.expire(at: now)
        hellos = hellos.filter { _, times in
            times.contains { now < $0.advanced(milliseconds: Rules.helloMilliseconds) }
        }
        let link = links.values.lazy.map(\.limit).min() ?? .distantFuture
        nextLook = min(link, calls.nextLimit)
    }

    // MARK: Sessions

    /// Asks whether this manager still leads, before a node with a valid certificate gets its tasks.
    ///
    /// A leader that was cut off does not know that there is another one, and its outdated tasks
    /// would end newer ones.
    mutating func greet(_ hello: Hello, on id: LinkID, _ node: NodeID) {
        guard links[id]?.request == nil else { return refuse(id, .invalid, Self.isMisplaced) }
        links[id]?.request = .session(hello, node)
        put(.confirm(id))
    }

    private mutating func confirm(_ id: LinkID, isLeading: Bool, at now: Moment) {
        guard case .session(let hello, let node)? = links[id]?.request else { return }
        links[id]?.request = nil
        guard isLeading, self.isLeading else { return sendOn(id) }
        greet(hello, on: id, node, at: now)
    }

    /// Opens the session of a node.
    private mutating func greet(_ hello: Hello, on id: LinkID, _ node: NodeID, at now: Moment) {
        var times = hellos[node, default: []]
        times.removeAll { $0.advanced(milliseconds: Rules.helloMilliseconds) <= now }
        guard times.count < Rules.hellosMax else {
            return refuse(id, .later, "the node opened \(times.count) sessions within seconds")
        }
        hellos[node] = times + [now]
        if let old = sessions[node], old != id {
            refuse(old, .later, "another connection with this node's certificate is newer")
        }
        // All nodes with a session know the same state.
        sendChanges(at: now)
        sessions[node] = id
        use(id, as: .session, until: sessionLimit(at: now))
        let isAddress = IPAddress(hello.address) != nil
        let address = isAddress ? hello.address : links[id]?.address ?? ""
        put(.registered(node, address: address))
        if let description = hello.description { describe(node, description, on: id) }
        put(.send(id, .welcome(welcome)))
        let assignment = Assignment(of: node, in: state)
        var names = NameNews(from: state, to: state, renamed: [])
        var all = AssignmentChange(from: Assignment(), to: assignment)
        all.names = names.names(for: assignment, after: [])
        all.peers = state.peers(after: [:])
        all.isComplete = true
        all.files = TaskFiles(of: all.tasks, in: state)
        put(.send(id, .assign(all)))
        sendWaitingCalls(to: node)
        compareRole(of: node)
        if !round.root.isEmpty { round.waiting.append(node) }
    }

    /// A session is over after as many missed beats as let a node count as down.
    func sessionLimit(at now: Moment) -> Moment {
        now.advanced(by: welcome.period * NodeWatch.periodsMax)
    }

    func session(of node: NodeID) -> LinkID? { sessions[node] }
}
