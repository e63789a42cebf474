package import Base
import LinuxSystem
package import OpenSSL
package import Raft
package import SwarmCore

/// A new certificate, as PEM text, or why there is none.
package typealias SignResult = Result<[UInt8], SessionRefusal>
package typealias SignEnd = @Sendable (SignResult) -> Void

/// A manager's port for nodes, usually 2377: it lets nodes join, and tells them what to run.
///
/// One thread serves all connections. The engine `Dispatch` decides.
package final class ManagerPort: Sendable {
    /// What the port needs from its manager; called on the port's thread, which they must not
    /// block.
    package struct Hooks: Sendable {
        /// Proposes commands to the cluster's log.
        ///
        /// Call `end` once, after `handle` had the state with their effects: with false if nothing
        /// is known of them.
        package var propose:
            @Sendable ([Command], _ end: @escaping @Sendable (Bool) -> Void) -> Void
        /// Issues a certificate, as PEM text, for a request in PEM text.
        ///
        /// Returns nil if that takes longer; then call `end` once, on any thread.
        package var sign:
            @Sendable (_ request: [UInt8], NodeID, NodeRole, _ end: @escaping SignEnd) ->
                SignResult?
        /// A node is alive.
        package var received: @Sendable (NodeID) -> Void
        /// A node has opened a session; the text is its address.
        package var registered: @Sendable (NodeID, String) -> Void
        /// A node's session ended, and it has opened no other one.
        package var lost: @Sendable (NodeID) -> Void
        /// A node has left the swarm.
        package var left: @Sendable (NodeID) -> Void
        /// Asks the other managers whether this one still leads.
        ///
        /// Call `end` once, after `handle` had a state that is as new.
        package var confirm: @Sendable (_ end: @escaping @Sendable (Bool) -> Void) -> Void
        /// Another manager's connection carries messages about the managers' log from now on.
        ///
        /// The status says which member of the log it is, and where that one is reached.
        package var adopt: @Sendable (consuming TLSConnection, ManagerStatus, NodeID) -> Void
        /// Ask the leader to pass a call on, on this node's own session.
        package var requestCall: @Sendable (CallID, CallRequest) -> Void

        /// A manager without others needs no `confirm`, no `adopt` and no `requestCall`.
        package init(
            propose:
                @escaping @Sendable (
                    [Command], _ end: @escaping @Sendable (Bool) -> Void
                ) -> Void,
            sign:
                @escaping @Sendable (
                    _ request: [UInt8], NodeID, NodeRole, _ end: @escaping SignEnd
                ) -> SignResult?,
            received: @escaping @Sendable (NodeID) -> Void,
            registered: @escaping @Sendable (NodeID, String) -> Void,
            lost: @escaping @Sendable (NodeID) -> Void = { _ in },
            left: @escaping @Sendable (NodeID) -> Void,
            confirm: @escaping @Sendable (@escaping @Sendable (Bool) -> Void) -> Void = { end in
                end(true)
            },
            adopt: @escaping @Sendable (consuming TLSConnection, ManagerStatus, NodeID) -> Void =
                { connection, _, _ in _ = consume connection },
            requestCall: @escaping @Sendable (CallID, CallRequest) -> Void = { _, _ in }
        ) {
            self.propose = propose
            self.sign = sign
            self.received = received
            self.registered = registered
            self.lost = lost
            self.left = left
            self.confirm = confirm
            self.adopt = adopt
            self.requestCall = requestCall
        }
    }

    /// Where the port listens.
    package let endpoint: SocketEndpoint
    package let counters = PortCounters()
    private let inbox: PortInbox
    private let thread: PinnedThread

    /// Opens the port; nodes are asked to come again until `handle` gave it a state.
    ///
    /// `log`: the identity of the manager's log, which new managers get.
    ///
    /// Throws: `SystemError` if the port cannot be opened, and faults of an identity whose texts do
    /// not belong together.
    package init(
        listen: SocketEndpoint,
        identity: PortIdentity,
        log: ClusterIdentity? = nil,
        limits: PortLimits = PortLimits(),
        hooks: Hooks
    ) throws {
        let context = try PortContext(identity, allowsExpired: true)
        let inbox = try PortInbox()
        let sockets = try PortSockets(listen, inbox.signal)
        self.inbox = inbox
        endpoint = sockets.endpoint
        thread = try PinnedThread(name: "waggle-port") { [counters] in
            let dispatch = Dispatch(log: log, seed: KernelRandom.uint64())
            var loop = PortLoop(sockets, context, limits, hooks, inbox, counters, dispatch)
            loop.run()
        }
    }

    deinit { inbox.post(.stop) }

    /// Takes the state after an applied entry; call it for each, and for each change of the leader,
    /// from one thread at a time.
    ///
    /// `leader`: nodes are sent there while this manager does not lead; nil if it is not known.
    package func handle(_ store: ClusterStore, isLeading: Bool, leader: RaftID? = nil) {
        inbox.handle(store, isLeading: isLeading, leader: leader)
    }

    /// Calls a node.
    package func call(_ request: CallRequest) -> NodeCall {
        let id = CallID(high: KernelRandom.uint64(), low: KernelRandom.uint64())
        let pipe = if case .log = request { CallPipe(isLog: true) } else { CallPipe() }
        if !inbox.post(.requestCall(id, request, pipe)) {
            counters.add(.refusedLogs)
            pipe.end(.busy)
        }
        return NodeCall(id, pipe, inbox)
    }

    /// Uses another certificate for new connections.
    ///
    /// Throws: as `init`.
    package func replace(_ identity: PortIdentity) throws {
        inbox.post(.replace(try PortContext(identity, allowsExpired: true)))
    }

    /// Closes the port and all connections.
    package func stop() {
        inbox.post(.stop)
        thread.join()
    }
}

/// The port's sockets, which open before its thread starts, so that its creator gets the errors.
final class PortSockets: Sendable {
    static let inboxToken = UInt64.max
    static let listenerToken = UInt64.max - 1

    let listener: Descriptor
    let poller: Poller
    let endpoint: SocketEndpoint

    init(_ wanted: SocketEndpoint, _ signal: WakeSignal) throws(SystemError) {
        let poller = try Poller()
        let listener = try Sockets.listener(boundTo: wanted, shared: false)
        endpoint = try Sockets.localEndpoint(of: listener.raw)
        try poller.add(signal.raw, token: Self.inboxToken, for: .read)
        try poller.add(listener.raw, token: Self.listenerToken, for: .read)
        self.listener = listener
        self.poller = poller
    }
}
