import LinuxSystem
import OpenSSL
import Raft
import SwarmCore
import Synchronization

/// TLS settings that threads share.
final class PortContext: Sendable {
    let tls: TLSContext
    /// The swarm's id, as certificates name it.
    let organization: String?

    init(_ identity: PortIdentity, allowsExpired: Bool) throws {
        tls = try identity.context(allowsExpired: allowsExpired)
        organization = try OpenSSL.Certificate(pem: identity.certificate).subject.organization
    }
}

/// A request or a result for the port's thread.
enum PortPost: Sendable {
    /// The swarm's state has changed; `takeState` gives it.
    case applied
    case confirmed(Dispatch.LinkID, isLeading: Bool)
    case proposed(UInt64, isApplied: Bool)
    case signed(Dispatch.LinkID, SignResult)
    case requestCall(CallID, CallRequest, CallPipe)
    case input(CallID, [UInt8])
    /// A part of a body, whose writer waits for room.
    case part(CallID, [UInt8])
    case dropCall(CallID)
    case resumeCall(CallID)
    case replace(PortContext)
    case stop
}

/// Requests to the port's thread, and the newest state.
final class PortInbox: Sendable {
    /// Calls that may wait to be asked for.
    private static let waitingMax = 4096

    struct News: Sendable {
        var state: ClusterState
        /// Changes since the previous state; nil if they are not known.
        var changes: [Change]?
        var isLeading: Bool
        var leader: RaftID?
    }

    private struct Latest: Sendable {
        var news: News?
        /// The version that the thread knows, or will know after the waiting news.
        var seen: Version?
    }

    private let posts: Inbox<PortPost>
    private let latest = Mutex(Latest())

    init() throws(SystemError) { posts = try Inbox() }

    var signal: WakeSignal { posts.signal }

    /// Keeps the state for the thread; only the newest one waits.
    ///
    /// It keeps no store, because its owner would have to copy the history with the next entry.
    func handle(_ store: ClusterStore, isLeading: Bool, leader: RaftID?) {
        let isFirst = latest.withLock { latest in
            var changes: [Change]? = latest.news.map { $0.changes } ?? []
            if let seen = latest.seen, case .changes(let more, _) = store.changes(after: seen),
                let known = changes?.count, known + more.count <= ClusterStore.historyMax
            {
                changes?.append(contentsOf: more)
            } else {
                changes = nil
            }
            let isFirst = latest.news == nil
            latest.seen = store.state.applied
            latest.news = News(
                state: store.state,
                changes: changes,
                isLeading: isLeading,
                leader: leader
            )
            return isFirst
        }
        if isFirst { post(.applied) }
    }

    func takeState() -> News? { latest.withLock { $0.news.take() } }

    /// Queues a request; false if a log has to be refused.
    @discardableResult
    func post(_ post: PortPost) -> Bool {
        let limit = if case .requestCall = post { Self.waitingMax } else { Int.max }
        return posts.post(post, limit: limit) == nil
    }

    func take() -> [PortPost] { posts.take() }

    /// Refuses further requests, and ends the calls among those that wait.
    func close() {
        for case .requestCall(_, _, let pipe) in posts.close() { pipe.end(.busy) }
    }
}
