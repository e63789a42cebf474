package import Base
import DequeModule
import Gossip

/// The life of a node's gossip: where it listens, with which keys, and whom it seeks.
///
///     starting ─ begin ─> outside <─ leave ─┐      outside:  closed ─ join, keys add ─> with keys
///        │                   │ enter        │                  ^  └── join --insecure ─> insecure
///        └───── enter ───> swarm ───────────┘                  └────────── leave ───────────┘
///
/// A node without keys is closed: it runs gossip for its own names, but with a key that nobody has.
///
/// Commands take turns. Each begins with a look at the files and the machine. It changes what is
/// stored, and the steps from the gossip that runs to the one that `GossipFacts` then ask for follow.
/// The daemon and the simulator carry out one step at a time, and add no rules of their own.
package struct GossipLifecycle: Engine {
    /// No event says when a port in use is free, so one timer checks the machine's addresses too.
    private static let reviewMilliseconds: UInt64 = 3_000

    package internal(set) var phase = Phase.starting
    /// The gossip that runs; nil without any.
    package private(set) var run: GossipRun?
    /// Whether `waggle leave` keeps the node from the configuration's seeds.
    var hasLeft = false
    /// The advertised address, when the machine last had it.
    var advertised: IPAddress?
    /// What was stored before the last join that brought a token or gave up keys.
    var beforeJoin: GossipFacts.Stored?
    var status = Status()
    var turn: Turn?
    var isReviewed = false
    private var shown = Status()
    private var nextReview: Moment?
    private var commands = Deque<(id: UInt64?, command: Command)>()
    private var outputs = Deque<Output>()

    /// A command from its first step to its answer.
    struct Turn {
        let id: UInt64?
        let command: Command
        /// As they were before the command.
        var facts = GossipFacts()
        var steps: Deque<Step> = []
        var running: Step?
        var answer = Answer.done
        /// Whether the steps undo the command.
        var hasFailed = false
    }

    /// A node whose gossip has not begun.
    package init() {}
    /// Whether no command has its turn.
    package var isIdle: Bool { turn == nil }

    // MARK: Engine

    package mutating func handle(_ input: consuming Input, at now: Moment) {
        switch input {
        case .command(let id, let command): commands.append((id, command))
        case .ended(let result):
            guard let step = turn?.running.take() else { return }
            finish(step, result)
        }
        advance(at: now)
    }

    package mutating func wake(at now: Moment) {
        guard let due = nextReview, due <= now else { return }
        nextReview = nil
        commands.append((nil, .review))
        advance(at: now)
    }

    package var nextWake: (moment: Moment, reason: Void)? { nextReview.map { ($0, ()) } }

    package mutating func next() -> Output? { outputs.popFirst() }

    // MARK: Turns

    private mutating func advance(at now: Moment) {
        while turn?.running == nil {
            if turn == nil {
                guard let (id, command) = commands.popFirst() else { return }
                turn = Turn(id: id, command: command)
                if !followInPlace(command) { add(.look) }
            }
            if turn?.steps.isEmpty == true, status != shown {
                shown = status
                add(.show(status))
            }
            if let step = turn?.steps.popFirst() {
                turn?.running = step
                outputs.append(.step(step))
            } else if let ended = turn.take() {
                if let id = ended.id { outputs.append(.answer(id, ended.answer)) }
                let isDue = isReviewed && phase == .outside
                nextReview = isDue ? now.advanced(milliseconds: Self.reviewMilliseconds) : nil
            }
        }
    }

    mutating func add(_ steps: Step...) { turn?.steps += steps }

    private mutating func finish(_ step: Step, _ result: StepResult) {
        guard let command = turn?.command else { return }
        switch (step, result) {
        case (_, .failed(let fault)): recover(from: fault, in: step)
        case (_, .facts(let facts)):
            turn?.facts = facts
            do { try decide(command, facts) } catch { turn?.answer = .refused(error) }
        case (.start(let new), .started(let address)):
            run = new
            advertised = turn?.facts.has(address) == true ? address : nil
        case (.stop, _): run = nil
        case (.leave, _): run?.seeds = []
        case (.rekey(let keys), _): run?.keys = keys
        case (.seek(let seeds), _):
            let known = run?.seeds ?? []
            run?.seeds += seeds.filter { !known.contains($0) }
        default: break
        }
    }
}
