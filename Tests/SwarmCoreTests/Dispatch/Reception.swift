import Base
import Raft
import SwarmCore
import Testing

/// A manager's sessions with nodes, in front of a test cluster.
///
/// Certificates are issued and proposals applied at once, unless a test holds these back.
struct Reception: ~Copyable {
    static let workerToken = "SWMTKN-1-digest-worker"
    static let managerToken = "SWMTKN-1-digest-manager"
    static let log = ClusterIdentity(high: 1, low: 2, epoch: 1)

    var cluster: TestCluster
    var dispatch = Dispatch(log: Self.log, seed: 1)
    private(set) var now = Moment(nanoseconds: 1_000_000_000)
    private(set) var sent: [Dispatch.LinkID: [DispatchMessage]] = [:]
    private(set) var closed: Set<Dispatch.LinkID> = []
    /// What the driver was asked for beside messages.
    private(set) var orders: [Dispatch.Output] = []
    /// Proposals whose outcome the test decides.
    var held: [(number: UInt64, commands: [Command])] = []
    var holdsProposals = false
    var isLeading: Bool
    /// The manager that leads, if another one does.
    var leader: RaftID?
    /// Whether certificates of connections are newer than those in the state.
    var hasNewer = false
    /// Whether another manager leads, without this one's knowledge.
    var isDeposed = false
    private var links: UInt64 = 0
    private var seen = Version.zero

    init(isLeading: Bool = true) throws {
        var cluster = try TestCluster()
        var keys = ClusterKeys(version: try #require(cluster.state.cluster).value.meta.version)
        var root = RootCA()
        root.certificate = Array("root".utf8)
        root.workerToken = Self.workerToken
        root.managerToken = Self.managerToken
        keys.rootCA = root
        try cluster.apply(.setKeys(keys))
        self.cluster = cluster
        self.isLeading = isLeading
    }

    // MARK: Nodes

    mutating func connect(
        _ node: NodeID? = nil,
        as role: NodeRole = .worker,
        expiredFor: Duration? = nil
    ) throws -> Dispatch.LinkID {
        links += 1
        let link = Dispatch.LinkID(links)
        var peer = node.map { Dispatch.Peer(node: $0, role: role) }
        peer?.expiredFor = expiredFor
        dispatch.handle(.opened(link, peer, address: "10.0.0.\(links)"), at: now)
        try settle()
        return link
    }

    /// Sends a message and returns the answers.
    @discardableResult
    mutating func say(
        _ message: NodeMessage,
        on link: Dispatch.LinkID
    ) throws -> [DispatchMessage] {
        let before = sent[link]?.count ?? 0
        dispatch.handle(.received(link, message), at: now)
        try settle()
        return Array((sent[link] ?? []).dropFirst(before))
    }

    /// Opens the session of a node that is in the state.
    mutating func begin(
        _ node: NodeID,
        as role: NodeRole = .worker
    ) throws -> Dispatch.LinkID {
        let link = try connect(node, as: role)
        try say(.hello(Hello()), on: link)
        return link
    }

    /// Sets a node's status, and passes on the state.
    mutating func mark(_ node: NodeID, as state: Node.State) throws {
        var status = Node.Status()
        status.state = state
        try cluster.apply(.setNodeStatus(node, status))
        try settle()
    }

    /// A service's task that waits on the node, with an address on the network.
    mutating func makeTask(
        _ name: String,
        on node: NodeID,
        _ change: (inout ServiceSpec) -> Void = { _ in }
    ) throws -> TaskID {
        let service = try cluster.makeService(name, change)
        let id = try #require(TaskID("task-" + name))
        let version = try #require(cluster.state.service(service)).specVersion
        var task = NewTask(id: id, service: service, specVersion: version)
        task.slot = 1
        try cluster.apply(.createTask(task))
        try cluster.allocate()
        try cluster.apply(.assign(id, node, []))
        return id
    }

    // MARK: Time

    mutating func wait(milliseconds: UInt64) throws {
        let end = now.advanced(milliseconds: milliseconds)
        while let wake = dispatch.nextWake?.moment, wake <= end {
            now = max(now, wake)
            dispatch.wake(at: now)
            try settle()
        }
        now = end
    }

    /// Passes on the state, and does what the engine asks for.
    mutating func settle() throws {
        tell()
        while let output = dispatch.next() {
            switch output {
            case .send(let link, let message): sent[link, default: []].append(message)
            case .close(let link): closed.insert(link)
            case .sign(let link, let request, let node, _, _):
                orders.append(output)
                let certificate = Array("\(node) ".utf8) + request
                dispatch.handle(.signed(link, .success(certificate)), at: now)
            case .confirm(let link):
                dispatch.handle(.confirmed(link, isLeading: !isDeposed), at: now)
            case .compare(let link, _):
                orders.append(output)
                dispatch.handle(.compared(link, isNewer: hasNewer), at: now)
            case .propose(let number, let commands):
                held.append((number, commands))
                if !holdsProposals { try apply() }
            default: orders.append(output)
            }
        }
    }

    /// Applies the held proposals.
    mutating func apply() throws {
        for (number, commands) in held {
            _ = try cluster.run(commands)
            tell()
            dispatch.handle(.proposed(number, isApplied: true), at: now)
        }
        held = []
    }

    private mutating func tell() {
        if seen == cluster.state.applied { return }
        var changes: [Change]?
        if case .changes(let all, _) = cluster.store.changes(after: seen) { changes = all }
        seen = cluster.state.applied
        dispatch.handle(
            .applied(cluster.state, changes, isLeading: isLeading, leader: leader),
            at: now
        )
    }
}

extension DispatchMessage {
    var refusal: SessionRefusal? { if case .refused(let refusal) = self { refusal } else { nil } }
    var assignment: AssignmentChange? { if case .assign(let change) = self { change } else { nil } }
    var grant: JoinGrant? { if case .joined(let grant) = self { grant } else { nil } }
}

extension Reception {
    /// What readers of logs got, in order.
    var logLines: [String] {
        orders.compactMap { order in
            switch order {
            case .answer(_, let frame): String(decoding: frame.text, as: UTF8.self)
            case .endCall(_, let failure): "end: \(failure?.description ?? "")"
            default: nil
            }
        }
    }
}

extension JoinRequest {
    init(_ request: String, _ token: String = Reception.workerToken) {
        self.init()
        self.request = Array(request.utf8)
        self.token = token
    }
}
