import Base
import DNSWire
import LinuxSystem
package import Names
import Synchronization

/// A sandbox's view, at the slot of its sockets.
package final class PublishedView: Sendable {
    let view: View
    /// The slot of the sandbox's sockets.
    let slot: Int
    /// The header flags of a local answer, without those repeated from the query.
    let replyBits: UInt16
    /// Maximum size of a UDP reply in bytes, even if the client accepts more.
    let datagramMax: Int
    /// The same for a reply from an upstream.
    let forwardedDatagramMax: Int
    /// Whether answers have OPT records and negative answers SOA records; false in the docker
    /// profile only.
    let isModern: Bool

    /// The names of a view that does not use the node's.
    let ownTables: NameTables?
    /// Whole UDP replies per second for a client network, from each worker; 0 for any number.
    let rateLimit: UInt32

    /// Shared by the workers, since a client's next query may reach another one.
    private let emptyAnswers = Mutex(EmptyAnswers())
    private let hasEmptyAnswers = Atomic(false)

    package init(view: View, slot: Int, ownTables: NameTables? = nil, rateLimit: UInt32 = 0) {
        (self.ownTables, self.rateLimit) = (ownTables, rateLimit)
        self.view = view
        self.slot = slot
        isModern = view.profile != .docker
        forwardedDatagramMax = view.isInContainer ? datagramBytesMax : MessageSize.datagramMax
        // dockerd sends as much as the client accepts.
        datagramMax = max(forwardedDatagramMax, isModern ? 0 : dockerListenerBytesMax)
        var bits: HeaderFlags = [.response]
        if isModern { bits.insert(.authoritative) }
        if !view.isInternal || !isModern { bits.insert(.recursionAvailable) }
        replyBits = bits.rawValue
    }

    /// Notes that a client has got no address for a name of its networks.
    @inline(never)
    func noteEmpty(_ key: borrowing NameKey, to client: IPAddress) {
        if view.search.isEmpty { return }
        let name = key.name
        emptyAnswers.withLock {
            $0.note(name, to: client, at: Clock.now())
            hasEmptyAnswers.store(true, ordering: .releasing)
        }
    }

    /// Whether a query is for such a name under a search domain.
    @inline(__always)
    func hides(_ key: borrowing NameKey, from client: IPAddress) -> Bool {
        guard hasEmptyAnswers.load(ordering: .acquiring) else { return false }
        return emptyAnswers.withLock { answers in
            defer { hasEmptyAnswers.store(!answers.isEmpty, ordering: .releasing) }
            return answers.hides(key, from: client, in: view, at: Clock.now())
        }
    }

    /// The upstream groups that the view refers to.
    package var groups: [UInt64] { [view.upstreams.id] + view.domains.map { $0.upstreams.id } }
}

/// All views and names at one moment.
///
/// It is immutable; a worker reads it once per batch.
final class Snapshot: Sendable {
    /// No sandbox has this slot.
    static let zoneSlot = Int.max

    let views: [PublishedView?]
    let tables: NameTables
    /// The zone for clients outside.
    let zone: PublishedView?

    init(views: [PublishedView?], tables: NameTables, zone: PublishedView? = nil) {
        self.zone = zone
        self.views = views
        self.tables = tables
    }

    /// The view of the sandbox in this slot; nil without one.
    @inline(__always)
    func view(at slot: Int) -> PublishedView? {
        slot < views.count ? views[slot] : slot == Self.zoneSlot ? zone : nil
    }
}

/// Passes snapshots from the publisher to the workers.
///
/// Workers mark when they start and stop reading. The publisher keeps every snapshot that a worker
/// may still hold, so a worker never drops the last reference, and freeing a large table never
/// delays an answer.
final class SnapshotBoard: Sendable {
    private struct State {
        /// Nil before the first publication.
        var current: Snapshot?
        var epoch: UInt64 = 1
        var retired: [(epoch: UInt64, snapshot: Snapshot?)] = []
    }

    private static let idle = UInt64.max
    private let state: Mutex<State>
    private let readers: [ReaderEpoch]

    private final class ReaderEpoch: Sendable {
        let value = Atomic<UInt64>(UInt64.max)
    }

    init(readerCount: Int) {
        state = Mutex(State())
        readers = (0..<readerCount).map { _ in ReaderEpoch() }
    }

    /// Returns the current snapshot; the reader must call `done` before it takes the next one.
    func read(reader: Int) -> Snapshot? {
        state.withLock { state in
            readers[reader].value.store(state.epoch, ordering: .relaxed)
            return state.current
        }
    }

    /// For the publisher.
    var current: Snapshot? { state.withLock { $0.current } }

    /// Marks that the reader holds no snapshot.
    func done(reader: Int) {
        readers[reader].value.store(Self.idle, ordering: .releasing)
    }

    /// Publishes a snapshot and frees those without readers; only the publisher may call it.
    func publish(_ snapshot: Snapshot) {
        let free = state.withLock { state in
            state.retired.append((state.epoch, state.current))
            state.current = snapshot
            state.epoch += 1
            return takeUnread(&state)
        }
        // Free them outside the lock.
        _ = free.count
    }

    private func takeUnread(_ state: inout State) -> [Snapshot?] {
        let oldest = readers.map { $0.value.load(ordering: .acquiring) }.min() ?? Self.idle
        let free = state.retired.filter { $0.epoch < oldest }.map { $0.snapshot }
        state.retired.removeAll { $0.epoch < oldest }
        return free
    }
}

/// The largest local UDP reply of a listener with Docker's profile, in bytes.
private let dockerListenerBytesMax = 4096
