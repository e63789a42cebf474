public import Base

/// Transfers the bytes of snapshots between managers.
///
/// A snapshot is sent in chunks, with a window of them in flight. The transfer resumes after the
/// loss of a connection, a leader or a process, because the snapshot's id identifies its bytes,
/// whichever node sends them. Raft receives a single message, once the snapshot is complete and
/// verified. A node receives one snapshot at a time. The engine does no I/O.
///
///     sender     offer ----------> chunk chunk chunk ... ----------------->
///     receiver          <--- 0                  <--- next ...  <--- all, whole
///
/// A sender that gets no answer repeats its offer, and continues from the reply.
public struct SnapshotTransfers: ~Copyable, Engine, Sendable {
    /// An event for the engine.
    public enum Input: Sendable {
        /// Send the snapshot in this message of Raft.
        case send(RaftMessage)
        /// Stop sending to this node; nil: to all nodes.
        case stop(RaftID?)
        case received(SnapshotMessage)
        /// The result of `read`; nil if the bytes cannot be read.
        case read(to: RaftID, SnapshotChunk?)
        /// All bytes before `next` are written.
        case written(id: UInt64, next: UInt64)
        /// The snapshot cannot be written.
        case unwritable(id: UInt64)
        /// The snapshot is written; `isWhole`: its bytes match its id. Raft's next batch makes it
        /// durable.
        case verified(id: UInt64, isWhole: Bool)
        /// Raft accepted the delivered snapshot and waits until it is durable. It may not be
        /// replaced before `passed`.
        case installing(id: UInt64)
        /// Snapshots up to this index are no longer needed.
        case passed(LogIndex)
    }

    /// An action that the engine requests, in order.
    public enum Output: Hashable, Sendable {
        case send(SnapshotMessage)
        /// Read this part of a snapshot, to send it to a node.
        case read(to: RaftID, SnapshotMark, offset: UInt64, count: Int)
        /// Begin to store a new snapshot.
        case create(SnapshotMark)
        case write(SnapshotChunk)
        /// All of it is written: check whether its bytes match its id.
        case verify(SnapshotMark)
        /// Discard the received part, unless the snapshot was installed.
        case discard(SnapshotMark)
        /// The snapshot is complete: pass this message to Raft. If Raft accepts it, `installing`
        /// has to follow at once.
        case deliver(RaftMessage)
        /// Pass `snapshotMoves` to Raft.
        case moves(RaftID)
        /// Pass `snapshotSent` to Raft.
        case ended(RaftID, isThere: Bool)
    }

    /// Why the engine asks to be woken.
    public enum WakeReason: Hashable, Sendable, CaseIterable {
        case retry
    }

    /// Counters since the start.
    package struct Counts: Hashable, Sendable {
        package var chunksSent = 0
        package var chunksTaken = 0
        /// Chunks that arrived twice, out of order, or beyond the window.
        package var chunksDropped = 0
        /// Chunks and offers that no member could send.
        package var malformed = 0
        package var misdelivered = 0
        package var offersRefused = 0
        /// Offers of another snapshot while one was being installed.
        package var offersPutOff = 0
        package var damaged = 0
        package var retries = 0
    }

    /// A snapshot that is being sent to a node.
    struct Sending: Sendable {
        var message: RaftMessage
        var mark: SnapshotMark
        /// The receiver has all bytes before this; nil while that is unknown.
        var acknowledged: UInt64?
        /// All bytes before this were requested from the disk.
        var asked: UInt64 = 0
        /// The offset to which the sender returned for a lost chunk.
        var wentBackTo: UInt64?
        var retryAt: Moment
        var retryWait: UInt64
    }

    /// A snapshot that is being received.
    struct Receiving: Sendable {
        var mark: SnapshotMark
        /// The message for Raft; nil after a restart, until the snapshot is offered again.
        var message: RaftMessage?
        /// All bytes before this were handed out to be written.
        var taken: UInt64
        /// All bytes before this are written.
        var written: UInt64
        var isVerifying = false
        var isWhole = false
        var isInstalling = false
    }

    /// This node's number.
    public private(set) var id: RaftID
    /// Messages of other clusters are ignored.
    public private(set) var cluster: ClusterIdentity
    /// The rules that the engine was created with.
    public private(set) var rules: RaftRules
    package internal(set) var counts = Counts()
    /// Sorted by number.
    var sendings: [(peer: RaftID, sending: Sending)] = []
    var receiving: Receiving?
    private var outputs = OutputQueue<Output>()

    /// `found`: a partly received snapshot, whose bytes before `next` are on disk.
    public init(
        id: RaftID,
        cluster: ClusterIdentity,
        rules: RaftRules,
        found: (mark: SnapshotMark, next: UInt64)? = nil
    ) {
        self.id = id
        self.cluster = cluster
        self.rules = rules
        if let found, found.next <= found.mark.bytes {
            receiving = Receiving(
                mark: found.mark,
                message: nil,
                taken: found.next,
                written: found.next
            )
            verifyIfComplete()
        }
    }

    /// Handles one input that happened at `now`; outputs may follow.
    public mutating func handle(_ input: consuming Input, at now: Moment) {
        switch input {
        case .send(let message): begin(message, at: now)
        case .stop(let peer): sendings.removeAll { peer == nil || $0.peer == peer }
        case .received(let message): receive(message, at: now)
        case .read(let peer, let chunk): didRead(chunk, to: peer)
        case .written(let id, let next): didWrite(id, next: next)
        case .unwritable(let id): discard(id, why: .noRoom)
        case .verified(let id, let isWhole): didVerify(id, isWhole: isWhole)
        case .installing(let id):
            if receiving?.mark.id == id, receiving?.isWhole == true {
                receiving?.isInstalling = true
            }
        case .passed(let index):
            guard let receiving, receiving.mark.position.index <= index else { return }
            emit(.discard(receiving.mark))
            self.receiving = nil
        }
    }

    /// Handles everything that is due at `now`; outputs may follow.
    public mutating func wake(at now: Moment) {
        for place in sendings.indices where sendings[place].sending.retryAt <= now {
            retry(at: place, at: now)
        }
    }

    /// When the engine has to be woken next, and why; nil while it sends nothing.
    public var nextWake: (moment: Moment, reason: WakeReason)? {
        sendings.map { $0.sending.retryAt }.min().map { ($0, .retry) }
    }

    /// The oldest output not yet taken; the driver executes outputs in order.
    public mutating func next() -> Output? { outputs.next() }

    /// The snapshot that is being received, and the number of bytes written.
    package var incoming: (mark: SnapshotMark, written: UInt64)? {
        receiving.map { ($0.mark, $0.written) }
    }

    /// The number of nodes to which a snapshot is being sent.
    package var outgoing: Int { sendings.count }

    private mutating func receive(_ message: SnapshotMessage, at now: Moment) {
        guard message.cluster == cluster, message.to == id else {
            counts.misdelivered += 1
            return
        }
        switch message.body {
        case .offer(let offer): receiveOffer(offer, from: message.from)
        case .chunk(let chunk): take(chunk, from: message.from)
        case .acknowledged(let id, let next):
            learnOf(id, next: next, from: message.from, at: now)
        case .refused(let id, let refusal):
            receiveRefusal(of: id, refusal, from: message.from, at: now)
        }
    }

    mutating func emit(_ output: Output) { outputs.append(output) }

    mutating func send(_ body: SnapshotMessage.Body, to peer: RaftID) {
        emit(.send(SnapshotMessage(cluster: cluster, from: id, to: peer, body: body)))
    }
}
