import Base
import DequeModule
import LinuxSystem
import Raft
import RaftWire

/// The main thread of a manager's consensus: it receives messages, passes them to the engines and
/// executes their outputs.
///
/// `execute` handles outputs in order. Nothing here waits for a disk: the journal has its own
/// thread, and its results arrive through the inbox.
struct RaftLoop: ~Copyable {
    /// A client's command without a result so far.
    struct Pending {
        let reply: RaftReply<[UInt8]>
        var position: LogPosition?
    }

    /// A proposal that was forwarded to another leader, without a verdict so far.
    struct Passed {
        let tag: ProposalTag
        let term: Term
        let until: Moment
    }

    /// A read that another leader was asked about.
    struct Asked {
        let tag: ReadTag
        let leader: RaftID?
        let until: Moment
    }

    /// A read that may be answered once its index is applied.
    struct Reading {
        let index: LogIndex
        let until: Moment
        let reply: RaftReply<any StateMachine>
    }

    private(set) var settings: RaftNodeSettings
    let watch: RaftWatch<any StateMachine>?
    /// The standing that was last reported without an entry.
    var reportedStanding = RaftStanding()
    let inbox: RaftInbox
    let queue: JournalQueue
    var raft: Raft
    var transfers: SnapshotTransfers
    var machine: any StateMachine
    var status = RaftNodeStatus()

    private var connections: PeerConnections
    /// The proposals of this turn, which are appended together.
    private var batch: [RaftProposal] = []
    var pending: [ProposalTag: Pending] = [:]
    var changing: [ProposalTag: RaftReply<Void>] = [:]
    /// In the order in which they were forwarded.
    var passed: Deque<Passed> = []
    /// How long appended proposals still wait, once their leader is lost.
    var leaderWait: LeaderWait?
    /// Results of entries that a client here waits for, or may wait for, until the engine reports
    /// the outcome.
    var results: [LogIndex: [UInt8]] = [:]
    var awaited: Set<LogIndex> = []
    var readers: [ReadTag: RaftReply<any StateMachine>] = [:]
    /// In the order in which they were sent to another leader.
    var asked: Deque<Asked> = []
    var readings: [Reading] = []
    var lastTag: UInt64 = 0

    /// The states of completely received snapshots that wait to be installed.
    var arrived: [UInt64: any StateMachine] = [:]
    var sinceSnapshot = 0
    var bytesSinceSnapshot = 0
    var isTakingSnapshot = false
    /// The number of batches that the journal has not reported as durable.
    var unwritten = 0
    /// A state that needs no sync of its own and was not passed to the journal yet.
    var noted: HardState?
    /// Until when this leader may hand over before it stops.
    private var handsOverUntil: Moment?
    var isStopping = false
    var failure: RaftNodeError?

    init(
        _ settings: RaftNodeSettings,
        _ watch: RaftWatch<any StateMachine>?,
        _ inbox: RaftInbox,
        _ queue: JournalQueue,
        _ raft: consuming Raft,
        _ machine: any StateMachine,
        _ connections: consuming PeerConnections
    ) {
        self.settings = settings
        self.watch = watch
        self.inbox = inbox
        self.queue = queue
        self.raft = raft
        self.machine = machine
        self.connections = connections
        transfers = SnapshotTransfers(
            id: settings.id,
            cluster: settings.cluster,
            rules: settings.rules
        )
    }

    /// Runs until a `stop`, or until the node fails.
    consuming func run() {
        var events: [Poller.Event] = []
        var posts: [RaftPost] = []
        publish()
        // Without a leader nothing may be applied for long, and the owner needs what is known.
        watch?(machine, RaftStanding())
        while !isStopping {
            do throws(SystemError) {
                try connections.poller.wait(until: nextDeadline, into: &events)
            } catch {
                failure = .system(error)
                break
            }
            for event in events { connections.handle(event, at: Clock.now()) }
            takeNews(at: Clock.now())
            inbox.take(into: &posts)
            for post in posts { handle(post) }
            posts.removeAll(keepingCapacity: true)
            let now = Clock.now()
            // A follower's other connections are idle, so their measurements may be old.
            raft.distance = connections.distance(to: raft.role == .leader ? nil : raft.leader)
            raft.wakeIfDue(at: now)
            transfers.wakeIfDue(at: now)
            execute()
            reportStanding()
            giveUpPassed(at: now)
            giveUpAppended(at: now, reaching: connections.reachable)
            giveUpReads(at: now)
            endHandover(at: now)
            connections.send(at: now)
            takeNews(at: now)
            publish()
        }
        end()
    }

    /// The next deadline, or a second from now.
    private var nextDeadline: Moment {
        var due = raft.nextWake?.moment
        for other in [
            transfers.nextWake?.moment, passed.first?.until, asked.first?.until,
            readings.first?.until, handsOverUntil, connections.nextDial,
        ] {
            if let other { due = min(due ?? other, other) }
        }
        return due ?? Clock.now().advanced(milliseconds: 1000)
    }

    private mutating func end() {
        post(.stop)
        let error = failure ?? .stopped
        status.failure = error
        publish()
        watch?(machine, RaftStanding())
        for (_, waiting) in pending { waiting.reply(.failure(.unknown)) }
        for (_, reply) in changing { reply(.failure(.unknown)) }
        for (_, reply) in readers { reply(.failure(error)) }
        for reading in readings { reading.reply(.failure(error)) }
        inbox.close(error)
    }

    private mutating func publish() {
        status.role = raft.role
        status.leader = raft.leader
        status.leaderLoss = raft.leaderLoss
        status.term = raft.term
        status.committed = raft.log.committed
        status.applied = raft.log.applied
        status.last = raft.log.lastIndex
        if status.membership != raft.membership {
            status.membership = raft.membership
            connections.follow(raft.membership.members)
        }
        status.reachable = connections.reachable
        status.notReplicating = raft.notReplicating
        status.faults = connections.faults
        status.isRepairing = raft.isRepairing
        inbox.publish(status)
    }

    // MARK: - Inputs

    private mutating func handle(_ post: RaftPost) {
        if handsOverUntil != nil, post.isDemand { return post.refuse(.stopped) }
        let now = Clock.now()
        switch post {
        case .propose(let command, let reply):
            let tag = newTag()
            pending[tag] = Pending(reply: reply)
            batch.append(RaftProposal(tag: tag, content: .command(command)))
        case .change(let change, let insists, let reply):
            let tag = newTag()
            changing[tag] = reply
            let content = LogEntry.Content.membership(change)
            batch.append(RaftProposal(tag: tag, content: content, insists: insists))
        case .read(let reply):
            let tag = ReadTag(newTag().raw)
            readers[tag] = reply
            if raft.role != .leader {
                let until = now.advanced(milliseconds: readWait)
                asked.append(Asked(tag: tag, leader: raft.leader, until: until))
            }
            raft.handle(.read(tag), at: now)
        case .transfer(let target): raft.handle(.transfer(to: target), at: now)
        case .address(let id, let address): connections.addresses[id] = address
        case .secure(let security): connections.secure(security)
        case .adopt(let connection, let id): connections.adopt(connection.take(), from: id)
        case .hangUp(let id): connections.hangUp(on: id, at: now)
        case .snapshots(let entries, let kept, let older):
            settings.snapshotEntries = entries
            settings.entriesKept = kept
            self.post(.keep(snapshots: 1 + max(1, older)))
        case .journal(let news): handle(news, at: now)
        case .stop: handOver(at: now)
        }
    }

    /// Hands the leadership over, if there is a voter to take it, and stops.
    private mutating func handOver(at now: Moment) {
        if handsOverUntil != nil { return }
        if raft.role == .leader, settings.handoverWait > 0 {
            proposeBatch()
            raft.handle(.transfer(to: nil), at: now)
        }
        handsOverUntil = now.advanced(
            milliseconds: settings.handoverWait + 5 * raft.distance.milliseconds
        )
        isStopping = raft.transferee.map { !connections.reachable.contains($0) } ?? true
    }

    /// Stops once another node leads and this one's commands are answered, or after the timeout.
    private mutating func endHandover(at now: Moment) {
        guard let until = handsOverUntil else { return }
        let isDone = raft.role != .leader && raft.leader != nil && pending.isEmpty
        if isDone || until <= now { isStopping = true }
    }

    private mutating func newTag() -> ProposalTag {
        lastTag += 1
        return ProposalTag(lastTag)
    }

    // MARK: - Connections

    /// Passes on what the connections brought.
    private mutating func takeNews(at now: Moment) {
        for news in connections.takeNews() {
            switch news {
            case .received(.raft(let message)):
                status.counts.messagesTaken += 1
                status.note(message, to: settings.id, of: settings.cluster)
                raft.handle(.received(admitted(message)), at: now)
            case .received(.snapshot(let message)):
                status.counts.messagesTaken += 1
                transfers.handle(.received(message), at: now)
            case .unreachable(let peer): raft.handle(.unreachable(peer), at: now)
            case .gone(let peer): raft.handle(.gone(peer), at: now)
            case .refused: status.counts.streamsRefused += 1
            }
        }
    }

    /// The message with the command that the leader admits, if it forwards one.
    private func admitted(_ message: RaftMessage) -> RaftMessage {
        guard case .propose(var proposal) = message.body, raft.role == .leader,
            case .command(let command) = proposal.content, let admit = settings.admit
        else { return message }
        if let admitted = admit(command) {
            proposal.content = .command(admitted)
        } else {
            proposal.isAdmitted = false
        }
        var message = message
        message.body = .propose(proposal)
        return message
    }

    mutating func send(_ message: ManagerMessage, to peer: RaftID) {
        if connections.send(message, to: peer) {
            status.counts.messagesSent += 1
            return
        }
        status.counts.messagesDropped += 1
        if case .raft = message { raft.handle(.unreachable(peer), at: Clock.now()) }
    }

    /// Passes the proposals of this turn to Raft, as one input.
    mutating func proposeBatch() {
        if batch.isEmpty { return }
        let now = Clock.now()
        if raft.role != .leader {
            let until = now.advanced(
                milliseconds: settings.verdictWait + raft.distance.stallMilliseconds
            )
            for proposal in batch {
                passed.append(Passed(tag: proposal.tag, term: raft.term, until: until))
            }
        }
        raft.handle(.propose(batch), at: now)
        batch.removeAll(keepingCapacity: true)
    }
}
