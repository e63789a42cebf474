import Base
package import Gossip
import LinuxSystem
import Synchronization

/// The reason why a node refused a request.
package enum GossipNodeError: Error, Hashable, Sendable {
    /// Too many commands are waiting.
    case busy(limit: Int)
    /// The node was stopped.
    case stopped
    case keys(KeyRingFault)
    case unknownMember(NodeName)
}

/// Receives an answer on the node's thread, which it must not block.
package typealias GossipReply<Value> = @Sendable (Result<Value, GossipNodeError>) -> Void

/// A request to a node's thread.
enum NodeCommand: Sendable {
    case members(GossipReply<[MemberReport]>)
    case counts(GossipReply<NodeCounts>)
    case join([SeedAddress])
    /// The addresses of a host that the node's thread asked to resolve.
    case resolved(SeedAddress, [IPAddress])
    case update(meta: [UInt8])
    case leave(GossipReply<Void>)
    case restart(GossipReply<Void>)
    case forget(NodeName, isPrune: Bool, GossipReply<Void>)
    case queueBroadcast(UserEvent)
    case tags(SerfTags)
    case keys(KeyChange?, GossipReply<[KeyReport]>)
    /// The result of a delegate's keyring operation.
    case keysAnswered(Serf.KeyQuestion, SerfKeyOutcome)
    case tables([NetworkDB.Input])
    case stop

    /// Answers a waiting caller with an error.
    func refuse(_ error: GossipNodeError) {
        switch self {
        case .members(let reply): reply(.failure(error))
        case .counts(let reply): reply(.failure(error))
        case .leave(let reply), .restart(let reply), .forget(_, _, let reply):
            reply(.failure(error))
        case .keys(_, let reply): reply(.failure(error))
        case .join, .resolved, .update, .queueBroadcast, .tags, .keysAnswered, .tables, .stop:
            break
        }
    }
}

/// Requests to a node's thread, and its replies.
///
/// Bounded: beyond `commandsMax` waiting commands, further ones are refused, except `stop`,
/// resolved addresses and the node's own entries. Beyond the limits of events, the oldest are dropped.
final class NodeInbox: Sendable {
    private struct State {
        var events: [GossipEvent] = []
        var eventsDropped: UInt64 = 0
        var userEvents: [SerfEvent] = []
        var tableNews: [TableNews] = []
        var hasLostNews = false
    }

    private let commands: Inbox<NodeCommand>
    let counters = GossipCounters()
    private let limits: GossipLimits
    private let state = Mutex(State())
    private let onEvents: @Sendable () -> Void

    init(limits: GossipLimits, onEvents: @escaping @Sendable () -> Void) throws(SystemError) {
        commands = try Inbox()
        self.limits = limits
        self.onEvents = onEvents
    }

    var signal: WakeSignal { commands.signal }

    /// Queues a command; answers it at once if it is refused.
    func post(_ command: NodeCommand) {
        let limit =
            switch command {
            // The engine waits for this answer, and there is at most one per seed.
            case .stop, .resolved: Int.max
            // Nobody would repeat these, and they follow from changes that the node has made.
            case .tables: Int.max
            default: limits.commandsMax
            }
        guard let refusal = commands.post(command, limit: limit) else { return }
        counters.addShared(.commandsRefused)
        command.refuse(refusal == .closed ? .stopped : .busy(limit: limit))
    }

    func take() -> [NodeCommand] {
        signal.clear()
        return commands.take()
    }

    /// Closes the inbox and refuses the waiting commands.
    func close() {
        for command in commands.close() { command.refuse(.stopped) }
    }

    /// Keeps an event until it is taken; calls `onEvents` only if no other is waiting.
    func note(_ event: GossipEvent) {
        let (isFirst, isDropped) = state.withLock { state -> (Bool, Bool) in
            state.events.append(event)
            // Drops many at a time, so that a full list is not moved for each event.
            guard state.events.count > 2 * limits.eventsMax else {
                return (state.events.count == 1, state.events.count > limits.eventsMax)
            }
            let surplus = state.events.count - limits.eventsMax
            state.events.removeFirst(surplus)
            state.eventsDropped += UInt64(surplus)
            return (false, true)
        }
        if isDropped { counters.add(.eventsDropped) }
        if isFirst { onEvents() }
    }

    /// Keeps a user event; beyond the limit, drops the oldest.
    func note(_ event: SerfEvent) {
        let (isFirst, isDropped) = state.withLock { state in
            state.userEvents.append(event)
            let surplus = state.userEvents.count - limits.userEventsMax
            if surplus > 0 { state.userEvents.removeFirst(surplus) }
            state.eventsDropped += UInt64(max(0, surplus))
            return (state.events.isEmpty && state.userEvents.count == 1, surplus > 0)
        }
        if isDropped { counters.add(.eventsDropped) }
        if isFirst { onEvents() }
    }

    /// Keeps a table event.
    ///
    /// Beyond the limit, drops all of them, because the rest would be misleading.
    func note(_ news: TableNews) {
        let (isFirst, isLost) = state.withLock { state in
            let isFirst = state.tableNews.isEmpty && !state.hasLostNews
            if state.tableNews.count >= limits.tableNewsMax {
                state.tableNews = []
                state.hasLostNews = true
                return (false, true)
            }
            // Changes are useless until the next listing, because earlier ones are missing.
            if state.hasLostNews, case .change = news { return (false, false) }
            state.tableNews.append(news)
            return (isFirst, false)
        }
        if isLost { counters.add(.eventsDropped) }
        if isFirst { onEvents() }
    }

    /// Table events since the last call, oldest first; `isLost`: some were dropped, so listings
    /// are needed.
    func takeTableNews() -> (news: [TableNews], isLost: Bool) {
        state.withLock { state in
            defer {
                state.tableNews = []
                state.hasLostNews = false
            }
            return (state.tableNews, state.hasLostNews)
        }
    }

    /// The events since the last call, oldest first.
    func takeEvents() -> GossipEvents {
        state.withLock { state in
            defer {
                state.events = []
                state.userEvents = []
                state.eventsDropped = 0
            }
            let surplus = max(0, state.events.count - limits.eventsMax)
            return GossipEvents(
                dropped: state.eventsDropped + UInt64(surplus),
                events: Array(state.events.dropFirst(surplus)),
                userEvents: state.userEvents
            )
        }
    }
}
