package import Base
package import Gossip
import LinuxSystem

/// A node of a gossip cluster: its thread, and its interface for other threads.
///
/// Requests wait in a bounded inbox. The node's thread answers through a closure; `answer` turns
/// that into an `await`. This type makes no protocol decisions.
package final class GossipNode: Sendable {
    private let inbox: NodeInbox
    private let thread: PinnedThread
    /// The address of its datagrams and streams.
    package let endpoint: SocketEndpoint

    /// Binds the sockets and starts to gossip, alone until it joins a node or a node joins it.
    ///
    /// `onEvents`: called on the node's thread when events arrive and none were waiting.
    /// Throws: `SystemError` if a socket or another resource cannot be opened.
    package init(
        _ settings: GossipSettings,
        onEvents: @escaping @Sendable () -> Void = {}
    ) throws {
        let inbox = try NodeInbox(limits: settings.limits, onEvents: onEvents)
        let sockets = try NodeSockets(boundTo: settings.bind, signal: inbox.signal)
        let seed = KernelRandom.uint64()
        endpoint = sockets.endpoint
        self.inbox = inbox
        thread = try PinnedThread(name: "waggle-gossip") {
            do throws(SystemError) {
                var loop = try GossipLoop(settings, sockets: sockets, inbox: inbox, seed: seed)
                loop.run()
            } catch {
                // Only memory for the buffers can be missing, and a node without them receives
                // nothing.
                preconditionFailure("\(error)")
            }
        }
    }

    deinit { inbox.post(.stop) }

    /// Written by the node's thread; any thread may read them at any time.
    package var counters: GossipCounters { inbox.counters }

    /// Every member, in the order of joining.
    package func members(_ reply: @escaping GossipReply<[MemberReport]>) {
        inbox.post(.members(reply))
    }

    package func counts(_ reply: @escaping GossipReply<NodeCounts>) {
        inbox.post(.counts(reply))
    }

    /// Joins the cluster through one of these peers, and keeps them to find it again.
    package func join(_ peers: [PeerAddress]) {
        join(peers.map { .address($0) })
    }

    /// The same for seeds that may be host names, which are resolved at each attempt.
    package func join(_ seeds: [SeedAddress]) {
        inbox.post(.join(seeds))
    }

    /// Changes this node's meta: `Alive.metaBytesMax` bytes at most.
    package func update(meta: [UInt8]) {
        precondition(meta.count <= Alive.metaBytesMax, "a meta of \(meta.count) bytes")
        inbox.post(.update(meta: meta))
    }

    /// Leaves the cluster; answered after the leave was broadcast, or after a timeout.
    package func leave(_ reply: @escaping GossipReply<Void>) {
        inbox.post(.leave(reply))
    }

    /// Announces that this node restarts; answered after the broadcast, at once if it is not
    /// possible.
    package func announceRestart(_ reply: @escaping GossipReply<Void>) {
        inbox.post(.restart(reply))
    }

    /// Removes a dead member from the member list of every node.
    ///
    /// `isPrune`: the delegate removes it, too, if it supports that.
    package func forget(
        _ member: NodeName,
        isPrune: Bool = false,
        _ reply: @escaping GossipReply<Void>
    ) {
        inbox.post(.forget(member, isPrune: isPrune, reply))
    }

    /// Broadcasts a user event, if the delegate is serf.
    package func queueBroadcast(_ event: UserEvent) {
        inbox.post(.queueBroadcast(event))
    }

    /// Changes this node's tags, if the delegate is serf.
    package func update(tags: SerfTags) {
        inbox.post(.tags(tags))
    }

    /// Changes the keys, if a change is given, and lists them; the first one encrypts.
    package func keys(
        _ change: KeyChange? = nil,
        _ reply: @escaping GossipReply<[KeyReport]>
    ) {
        inbox.post(.keys(change, reply))
    }

    /// Attaches to and detaches from networks and changes own entries, in this order; ignored
    /// without tables.
    package func change(_ inputs: [NetworkDB.Input]) {
        inbox.post(.tables(inputs))
    }

    /// Table events since the last call, oldest first.
    ///
    /// `isLost`: some were dropped, so that the caller has to ask for listings.
    package func takeTableNews() -> (news: [TableNews], isLost: Bool) { inbox.takeTableNews() }

    /// The events since the last call, oldest first.
    package func takeEvents() -> GossipEvents { inbox.takeEvents() }

    /// Stops without leaving: other nodes see this one as dead until it starts again.
    ///
    /// The sockets are closed when this returns. Must not be called on the node's thread.
    package func stop() {
        inbox.post(.stop)
        thread.join()
    }

    /// Awaits the answer to a request.
    package static func answer<Value: Sendable>(
        _ ask: (@escaping GossipReply<Value>) -> Void
    ) async throws(GossipNodeError) -> Value {
        let result = await withCheckedContinuation { continuation in
            ask { continuation.resume(returning: $0) }
        }
        return try result.get()
    }
}
