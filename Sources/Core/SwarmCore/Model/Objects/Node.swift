package import Raft

/// A machine of the cluster: its spec, its own description and its last known status.
package struct Node: Hashable, TreeValue {
    package enum State: UInt8, Hashable, Sendable {
        case unknown = 0
        case down = 1
        case ready = 2
        case disconnected = 3
    }

    package struct Status: Hashable, Sendable {
        package var state = State.unknown
        package var message = ""
        /// The node's address as managers see it.
        package var address = ""

        package init() {}
    }

    package var id: NodeID
    package var meta: Meta
    package var spec: NodeSpec
    package var description: NodeDescription?
    package var status = Status()
    /// When the node entered its current state.
    package var stateSince = Timestamp.zero
    /// The role that the node's certificates are issued for.
    package var role = NodeRole.worker
    package var certificate = Certificate()
    /// Nil unless the node takes part in the managers' consensus.
    package var manager: ManagerStatus?
    /// A load balancer address on each overlay network that the node has live tasks on, and on the
    /// ingress network.
    package var attachments: [TaskAttachment] = []
    package var vxlanPort: UInt32 = 0
    package var reason: Reason?
    /// Its id in the swarm that this one was imported from; constraints may name either.
    package var formerID: NodeID?
    /// Stored from rules 7 on; see `awaySince`.
    package var leftAt: Timestamp?

    package init(id: NodeID, meta: Meta, spec: NodeSpec) {
        self.id = id
        self.meta = meta
        self.spec = spec
    }

    package var hostname: String { description?.hostname ?? "" }

    /// Whether new tasks may be placed on the node.
    var takesTasks: Bool {
        status.state == .ready && spec.availability == .active && description?.problem == nil
    }

    /// Whether it would take new tasks if it were not paused.
    var isOnlyPaused: Bool {
        status.state == .ready && spec.availability == .pause && description?.problem == nil
    }

    /// Since when it has been down or unable to run tasks; nil if it is neither.
    var awaySince: Timestamp? {
        if status.state == .down { return leftAt ?? stateSince }
        return description?.problem == nil ? nil : leftAt ?? meta.updatedAt
    }
}

/// A manager's part in the consensus.
package struct ManagerStatus: Hashable, Sendable {
    package var raftID: RaftID
    /// Where other managers and joining nodes reach it, such as `10.0.0.1:2377`.
    package var address: String
    /// The newest rules that its build knows.
    package var rules: RulesVersion

    package init(raftID: RaftID, address: String, rules: RulesVersion = .newest) {
        self.raftID = raftID
        self.address = address
        self.rules = rules
    }
}

/// A node's description of itself.
package struct NodeDescription: Hashable, Sendable {
    package struct Plugin: Hashable, Sendable {
        package var kind = ""
        package var name = ""

        package init() {}
    }

    package struct Engine: Hashable, Sendable {
        package var version = ""
        package var labels = Labels()
        package var plugins: [Plugin] = []

        package init() {}
    }

    package struct TLS: Hashable, Sendable {
        package var trustRoot: [UInt8] = []
        package var issuerSubject: [UInt8] = []
        package var issuerPublicKey: [UInt8] = []

        package init() {}
    }

    package var hostname = ""
    package var platform: Platform?
    package var resources: Resources?
    package var engine: Engine?
    package var tls: TLS?
    package var isFIPS = false
    /// Nil if the node or the rules are too old, or it has not looked yet.
    package var problems: ProblemList?

    package init() {}

    /// Why the node cannot run tasks; nil if it can.
    ///
    /// It is kept as an engine label, because managers of every version can store that.
    package var problem: String? {
        get { self[.problem] }
        set {
            if newValue != nil, engine == nil { engine = Engine() }
            self[.problem] = newValue
        }
    }
}

package struct Certificate: Hashable, Sendable {
    package enum State: UInt8, Hashable, Sendable {
        case unknown = 0
        case renew = 1
        case pending = 2
        case issued = 3
        case failed = 4
        case rotate = 5
    }

    package var role = NodeRole.worker
    package var request: [UInt8] = []
    package var state = State.unknown
    package var error = ""
    package var certificate: [UInt8] = []
    package var commonName = ""

    package init() {}
}
