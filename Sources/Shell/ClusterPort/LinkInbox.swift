import Base
import LinuxSystem
import SwarmCore
import Synchronization

typealias LinkReply<Value> = @Sendable (Result<Value, ManagerLink.Failure>) -> Void

/// A request for the link's thread.
enum LinkPost: Sendable {
    case openCall(CallID, CallPipe, LinkReply<UInt64>)
    /// Encoded frames for a call.
    case write(UInt64, [UInt8], LinkReply<Void>)
    case endCall(UInt64, String)
    case dropCall(UInt64)
    /// The reader of a call has room again.
    case resumeCall(UInt64)
    /// The addresses of the manager that was looked up last.
    case resolved(UInt64, [IPAddress], port: UInt16)

    /// Answers a caller who waits.
    func refuse(_ failure: ManagerLink.Failure) {
        switch self {
        case .write(_, _, let reply): reply(.failure(failure))
        case .openCall(_, _, let reply): reply(.failure(failure))
        case .endCall, .dropCall, .resumeCall, .resolved: break
        }
    }
}

/// Requests for the link's thread; each comes from a task that waits, so there are not many.
final class LinkInbox: Sendable {
    private let posts: Inbox<LinkPost>

    init() throws(SystemError) { posts = try Inbox() }

    var signal: WakeSignal { posts.signal }

    func post(_ post: LinkPost) { if posts.post(post) != nil { post.refuse(.stopped) } }

    func take() -> [LinkPost] { posts.take() }

    func close() { for post in posts.close() { post.refuse(.stopped) } }
}

/// A value that one thread passes to another, which takes it once.
final class Handed<Value: ~Copyable>: Sendable {
    private let value: Mutex<Value?>

    init(_ value: consuming sending Value) { self.value = Mutex(value) }

    func take() -> Value? { value.withLock { $0.take() } }
}
