package import Base
import DequeModule

/// The steps of `waggle volume move`, on the manager that the operator has asked.
///
///     check both ends → begin → wait for the tasks to stop → check again → copy and compare each
///     volume → install → confirm that the source is unchanged → finish → wait for the tasks
///
/// The state decides what runs where. If this engine ends at any point, the move is either
/// finished or cancelled by the leader.
package struct Mover: Engine, Sendable {
    /// The state, and the results of outputs.
    package enum Input: Sendable {
        case state(ClusterState)
        /// The reply to `ask`, or those of source and target to `copy`.
        case replied([MoveEnd.Reply])
        /// Without the nodes that have not answered.
        case inspected([NodeID: DataInspection.Answer])
        /// A call has failed at this node.
        case failed(NodeID, String)
        /// This many more bytes of a copy have passed.
        case progressed(UInt64)
        case proposed(VolumeChange.Step, Result)
        /// The operator has ended the command.
        case interrupted
    }

    /// What has become of a proposal.
    package enum Result: Hashable, Sendable {
        case applied
        case rejected(String)
        case unknown(String)
    }

    /// `ask`, `inspect`, `copy` and `propose` need their results as inputs.
    package enum Output: Hashable, Sendable {
        case ask(NodeID, MoveEnd.Request)
        case inspect([NodeID: DataInspection])
        /// Let one end send a volume and the other one receive it.
        case copy(String, from: NodeID, to: NodeID)
        case propose(VolumeChange)
        /// End the calls to both nodes.
        case hangUp
        case say(String)
        /// The last output; before the first `say`, an error means that nothing has changed.
        case done(error: String?)
    }

    /// It wakes to renew the move, and at the limit of a step.
    package enum WakeReason: Hashable, Sendable { case due }

    private enum Step: Hashable {
        case offer, prepare, stop, compare, install, confirm, start
        case copy(String)
        case log(VolumeChange.Step)
    }

    /// A step ends after this time without progress, and a second more for each 4 MiB of the move.
    private static let stall = Duration.seconds(600)
    private static let hintPause = Duration.seconds(5)

    private var state: ClusterState
    private var move: VolumeMove
    private let replaces: Bool
    private var order: MoveEnd.Order?
    private var offer = MoveEnd.Offer()
    /// The current step and those after it.
    private var steps: Deque<Step>
    private var limit = Moment.distantFuture
    /// When to renew the move; nil unless the log has it.
    private var renewal: Moment?
    private var copied: UInt64 = 0
    private var failure = ""
    /// When to say why the task does not start, and what was said last.
    private var hint = (due: Moment.distantFuture, text: "")
    /// The slots that ran before, and their tasks that say nothing about the new node.
    private var awaited: (slots: [ServiceSlot], ended: [TaskID])
    private var outputs = Deque<Output>()

    /// Begins a move for `begin`, or only the change of the record for `choose`.
    ///
    /// Throws: why the move is not possible.
    package init(
        _ change: VolumeChange,
        replaces: Bool,
        in state: ClusterState,
        at now: Moment
    ) throws(Rejection) {
        (self.state, self.replaces) = (state, replaces)
        let planned = try Self.plan(change, in: state)
        move =
            planned.move(change.id) ?? VolumeMove(id: change.id, of: change.slot, to: change.node)
        // The plan of a copy has checked that already.
        let lacks = change.step == .choose ? state.lacks(of: change.node, for: change.slot) : []
        guard lacks.isEmpty else {
            throw Rejection(
                .failedPrecondition,
                "\(state.hostname(of: change.node)) cannot run \(state.name(of: change.slot)): \(lacks.joined(separator: ", "))"
            )
        }
        let slots = planned.slots(of: move).filter { slot in
            state.tasks(in: slot).contains {
                $0.isStanding && (slot == change.slot || $0.observed == .running)
            }
        }
        let ended = slots.flatMap(state.tasks).filter {
            !$0.isLive || change.step == .begin && $0.node != nil
        }
        awaited = (slots, ended.map(\.id))
        steps =
            change.step == .choose
            ? [.log(.choose), .start]
            : (move.names.isEmpty ? [] : [.offer, .prepare]) + [.log(.begin), .stop]
        order = order(in: planned, isStopped: false)
        if change.step == .choose {
            warnOfChoice()
            warnOfSplits(in: planned)
        }
        begin(at: now)
    }

    /// The state after the first entry.
    private static func plan(
        _ change: VolumeChange,
        in state: ClusterState
    ) throws(Rejection) -> ClusterState {
        guard change.takeOver == nil, let service = state.service(named: change.slot.service),
            let tied = service.spec.tiedNode, tied != change.node
        else { return try state.trying(state.leavingEnded(change)) }
        if change.step == .begin, state.followsVolume(service),
            let planned = try? state.trying(state.leavingEnded(change))
        {
            return planned
        }
        throw Rejection(
            .failedPrecondition,
            "\(change.slot.service) stays on the node that has deployed its project; run 'waggle deploy --take-over' on \(state.hostname(of: change.node)), which has to be a manager"
        )
    }

    /// Takes the input, and begins what follows from it.
    package mutating func handle(_ input: consuming Input, at now: Moment) {
        guard let step = steps.first else { return }
        switch input {
        case .state(let new):
            state = new
            look(at: now)
        case .replied(let replies): take(replies, to: step, at: now)
        case .inspected(let answers):
            guard step == .compare else { return }
            guard let why = move.takeOver?.difference(in: answers, to: move.target, in: state)
            else { return advance(at: now) }
            fail(why, at: now)
        case .failed(let node, let why):
            fail("\(state.hostname(of: node)): \(why.prefix(500))", at: now)
        case .progressed(let bytes):
            guard case .copy(let name) = step else { return }
            copied += bytes
            if copied > offer.bytes {
                return fail("the source sends more than it has offered", at: now)
            }
            extend(at: now)
            say("copying \(name): \(copied >> 20) of \(offer.bytes >> 20) MiB")
        case .proposed(.renew, .rejected(let why)) where step != .log(.finish) && step != .start:
            fail(why, at: now)
        case .proposed(let logged, let result):
            if step == .log(logged) { take(result, of: logged, at: now) }
        case .interrupted: fail("the command was interrupted", at: now)
        }
    }

    /// Renews the move, or ends a step that makes no progress.
    package mutating func wake(at now: Moment) {
        if limit <= now {
            return steps.first == .start
                ? failToStart() : fail("the move has made no progress for minutes", at: now)
        }
        if hint.due <= now { explainWait(at: now) }
        guard let due = renewal, due <= now else { return }
        // Several renewals may fail within one lease, as during an election.
        renewal = now.advanced(by: VolumeMove.lease / 5)
        propose(.renew)
    }

    /// Nil once it is done.
    package var nextWake: (moment: Moment, reason: WakeReason)? {
        steps.isEmpty ? nil : (min(limit, renewal ?? limit, hint.due), .due)
    }

    /// The oldest output that was not taken yet.
    package mutating func next() -> Output? { outputs.popFirst() }

    // MARK: Steps

    private var name: String { state.name(of: move.slot) }
    private var target: String { state.hostname(of: move.target) }

    private mutating func begin(at now: Moment) {
        guard let step = steps.first, let order else { return }
        extend(at: now)
        switch step {
        case .offer: outputs.append(.ask(move.source, .offer(order)))
        case .prepare: outputs.append(.ask(move.target, .prepare(order, offer)))
        case .copy(let name): outputs.append(.copy(name, from: move.source, to: move.target))
        case .compare:
            outputs.append(.inspect(move.takeOver?.questions(to: move.target, in: state) ?? [:]))
        case .install: outputs.append(.ask(move.target, .install))
        case .confirm: outputs.append(.ask(move.source, .confirm))
        case .log(let step):
            limit = .distantFuture
            propose(step)
        case .stop:
            renewal = now.advanced(by: VolumeMove.lease / 5)
            warnOfMounts()
            let names = move.takeOver?.services ?? awaited.slots.map(state.name)
            say("stopping " + (names.isEmpty ? name : names.joined(separator: ", ")))
        case .start:
            renewal = nil
            outputs.append(.hangUp)
            say("the home of \(name) is \(target)")
            // The deploy watches the tasks.
            if move.takeOver != nil { return end(nil) }
            hint.due = now.advanced(by: Self.hintPause)
        }
        look(at: now)
    }

    private mutating func advance(at now: Moment) {
        steps.removeFirst()
        begin(at: now)
    }

    private mutating func extend(at now: Moment) {
        limit = now.advanced(by: Self.stall + .seconds(min(offer.bytes >> 22, 86_400)))
    }

    /// Ends a step that waits for the state.
    private mutating func look(at now: Moment) {
        if steps.first == .start { return lookForStarts() }
        guard steps.first == .stop, let logged = state.move(move.id) else { return }
        move = logged
        order = order(in: state, isStopped: true)
        guard order?.tasks.isEmpty == true,
            move.takeOver.map({ state.liveTasks(of: $0).isEmpty }) ?? true
        else { return }
        if move.takeOver != nil { steps.append(.compare) }
        if !move.names.isEmpty {
            steps += [.offer, .prepare] + move.names.map { .copy($0) }
            steps += [.log(.install), .install, .confirm]
        }
        steps += [.log(.finish), .start]
        advance(at: now)
    }

    private mutating func lookForStarts() {
        while let slot = awaited.slots.first {
            let new = state.tasks(in: slot).first {
                $0.node == move.target && $0.observed >= .running && $0.observed != .shutdown
                    && !awaited.ended.contains($0.id)
            }
            if let new {
                guard new.observed <= .complete else { return failToStart() }
                say("\(state.name(of: slot)) runs on \(target)")
            } else if state.findService(named: slot.service) != nil {
                // A job may have completed before the move has stopped it.
                let tasks = state.tasks(in: slot)
                let last = tasks.max { $0.meta.createdAt < $1.meta.createdAt }
                guard last?.observed == .complete, last?.jobIteration != nil else { return }
            }
            awaited.slots.removeFirst()
        }
        end(nil)
    }

    private mutating func take(_ replies: [MoveEnd.Reply], to step: Step, at now: Moment) {
        let notes = replies.flatMap(\.notes).prefix(20).map { $0.prefix(300) }
        switch step {
        case .offer:
            guard let new = replies.first?.offer else {
                return fail("the source has made no offer", at: now)
            }
            offer = new
        case .copy(let name):
            guard replies.count == 2, !replies[0].digest.isEmpty,
                replies[0].digest == replies[1].digest
            else {
                let cause = notes.first.map { " (\($0))" } ?? ""
                return fail("the copy of \(name) differs from its source\(cause)", at: now)
            }
            say("checked the copy of \(name)")
        case .install:
            for note in notes { say(MoveEnd.asideNotice(String(note), on: target)) }
        case .prepare, .confirm: break
        case .stop, .compare, .start, .log: return
        }
        advance(at: now)
    }

    private mutating func take(_ result: Result, of step: VolumeChange.Step, at now: Moment) {
        switch (step, result) {
        case (.cancel, .applied):
            end("\(failure); \(name) stays on \(state.hostname(of: move.source))")
        case (.cancel, _): end("\(failure); 'waggle volume ls' shows where \(name) is")
        case (_, .applied): advance(at: now)
        case (.begin, .rejected(let why)): end(why)
        case (_, .rejected(let why)), (_, .unknown(let why)): fail(why, at: now)
        }
    }

    private mutating func fail(_ why: String, at now: Moment) {
        if steps.first == .log(.cancel) { return }
        guard renewal != nil || steps.first == .log(.begin) else { return end(why) }
        (failure, renewal, steps) = (why, nil, [.log(.cancel)])
        outputs.append(.hangUp)
        begin(at: now)
    }

    private mutating func failToStart() {
        let slot = awaited.slots.first ?? move.slot
        end(
            "\(state.name(of: slot)) has moved, but does not run; see 'docker service ps --no-trunc \(slot.service)'"
        )
    }

    private mutating func end(_ error: String?) {
        steps = []
        outputs += [.hangUp, .done(error: error)]
    }

    private mutating func propose(_ step: VolumeChange.Step) {
        var change = VolumeChange(step, move.slot, node: move.target, id: move.id)
        if step == .begin {
            change.takeOver = move.takeOver
            change.endedServices = move.endedServices
        }
        outputs.append(.propose(change))
    }

    private mutating func say(_ text: String) { outputs.append(.say(text)) }

    // MARK: What the ends and the operator are told

    private func mounts(in state: ClusterState) -> [Mount] {
        Set(state.slots(of: move).map(\.service)).subtracting(move.takeOver?.services ?? [])
            .sorted()
            .flatMap { state.service(named: $0)?.spec.task.container?.mounts ?? [] }.filter {
                !$0.source.contains("{")
            }
    }

    private func order(in state: ClusterState, isStopped: Bool) -> MoveEnd.Order {
        MoveEnd.Order(
            id: move.id,
            claims: move.names.map { state.record(of: $0, on: move.source).claim },
            generation: move.generation,
            tasks: [move.source, move.target].flatMap {
                state.liveTasks(mounting: move.names, on: $0)
            }.map { "\($0.containerTask)" },
            isStopped: isStopped,
            bindSources: mounts(in: state).filter {
                $0.kind == .bind && $0.bind?.makesSource != true
            }.map(\.source),
            replaces: replaces,
            checksum: isStopped ? .gmac : nil
        )
    }

    private mutating func explainWait(at now: Moment) {
        hint.due = now.advanced(by: Self.hintPause)
        guard let slot = awaited.slots.first,
            let reason = state.tasks(in: slot).first(where: {
                $0.isStanding && $0.observed == .pending
            })?.reason,
            reason.text != hint.text
        else { return }
        hint.text = reason.text
        say("\(state.name(of: slot)): \(reason.text)")
    }

    private mutating func warnOfMounts() {
        for mount in mounts(in: state)
        where mount.kind != .tmpfs && !move.names.contains(mount.source) {
            say("not copied: the mount at \(mount.target)")
        }
    }

    private mutating func warnOfSplits(in planned: ClusterState) {
        let users = planned.currentUses(of: move.slot).flatMap {
            planned.volumes.services(using: $0.name)
        }
        for slot in Set(users).sorted().map({ ServiceSlot(service: $0, slot: 1) }) {
            guard
                let left = planned.splitVolumes(of: slot.service).first(where: {
                    $0.node != move.target
                })
            else { continue }
            let option = planned.nodes[left.node]?.value.status.state == .ready ? "" : "--no-copy "
            say(
                "warning: \(slot.service) also mounts \(left.name), which stays on \(left.hostname); run 'waggle volume move \(option)\(planned.name(of: slot)) \(target)'"
            )
        }
    }

    private mutating func warnOfChoice() {
        for use in state.currentUses(of: move.slot) {
            guard let kind = state.volumes[use.name, move.target]?.mark.kind,
                kind == .outdated || kind == .unfinished
            else { continue }
            say(
                "warning: the copy of \(use.name) on \(target) is \(kind), and \(name) uses it from now on"
            )
        }
    }
}
