import Base
import Raft
import SwarmCore
import Testing

@testable import Node

@Suite("Commands in each phase of a node")
struct CommandTests {
    private static func member(_ role: NodeRole) -> Member {
        let id = NodeID("node") ?? .none
        let identity = NodeIdentity(cluster: .none, node: id, root: [1], certificate: [1], key: [1])
        return Member(identity: identity, role: role, address: "192.0.2.1:2377")
    }

    private static let commands: [NodeCommand] = [
        .create(NewSwarm()), .join(JoinSwarm()), .restore(backup: [], NewSwarm()),
        .leave(isForced: false), .leave(isForced: true), .unlock([1]), .recover(NewSwarm()), .stop,
    ]

    private static let leaving = NodeLifecycle.Departure(
        stage: .stopping,
        since: .zero,
        replies: []
    )

    /// For each of `commands`: the phase that it leads to, or `-` if it is refused.
    private static let table: [(phase: NodeLifecycle.Phase, hasLog: Bool, row: String)] = [
        (.starting, false, "- - - - - - - stopping"),
        (.inactive, false, "creating joining restoring - - - - stopping"),
        (.creating(9, .preparing(NewSwarm())), false, "- - - - leaving - - stopping"),
        (.joining(9, JoinSwarm(), nil), false, "- - - leaving leaving - - stopping"),
        (.restoring(9, backup: [], NewSwarm()), false, "- - - - leaving - - stopping"),
        (.locked(member(.manager), attempt: nil), true, "- - - - leaving locked - stopping"),
        (.worker(member(.worker)), false, "- - - leaving leaving - - stopping"),
        (.manager(member(.manager), .starting), false, "- - - leaving leaving - - stopping"),
        (.manager(member(.manager), .starting), true, "- - - - leaving - recovering stopping"),
        (.manager(member(.manager), .running), true, "- - - - leaving - recovering stopping"),
        (.recovering(9, member(.manager), nil), true, "- - - - leaving - - stopping"),
        (.leaving(nil, leaving), false, "- - - leaving leaving - - stopping"),
        (.failed(member(.worker), "why"), false, "- - - leaving leaving - - stopping"),
        (.failed(member(.manager), "why"), true, "- - - - leaving - recovering stopping"),
        (.failed(nil, "why"), true, "- - - - leaving - - stopping"),
        (.stopped, false, "- - - - - - - -"),
    ]

    private static func name(_ value: some Any) -> String {
        String("\(value)".prefix { $0 != "(" })
    }

    private static func outputs(of engine: inout NodeLifecycle) -> [NodeLifecycle.Output] {
        var outputs: [NodeLifecycle.Output] = []
        while let output = engine.next() { outputs.append(output) }
        return outputs
    }

    @Test("each command is refused at once or changes the phase, as the table says")
    func phases() {
        for (phase, hasLog, row) in Self.table {
            let found = Self.commands.map { command in
                var engine = NodeLifecycle(runsTasks: true, seed: 1, at: .zero)
                (engine.phase, engine.hasLog) = (phase, hasLog)
                // A step that has not ended keeps the engine in the phase.
                engine.steps.running = .releaseContainers
                engine.handle(.command(1, command), at: .zero)
                let isRefused = Self.outputs(of: &engine).contains {
                    if case .reply(1, _?) = $0 { true } else { false }
                }
                return isRefused ? "-" : Self.name(engine.phase)
            }
            #expect(found.joined(separator: " ") == row, "\(Self.name(phase))")
        }
    }

    @Test("leave cancels a join, and a certificate that arrives afterwards is not stored")
    func joinAndLeave() {
        var engine = NodeLifecycle(runsTasks: true, seed: 1, at: .zero)
        engine.phase = .inactive
        let inputs: [NodeLifecycle.Input] = [
            .command(1, .join(JoinSwarm())), .command(2, .leave(isForced: true)),
            .ended(1, .success(.member(Self.member(.worker))), hasLog: false),
            .ended(2, .success(.done), hasLog: false),
        ]
        for input in inputs { engine.handle(input, at: .zero) }
        let story = Self.outputs(of: &engine).map { output in
            switch output {
            case .begin(_, let step): Self.name(step)
            case .reply(let id, let fault): "\(id) \(fault == nil ? "done" : "failed")"
            default: Self.name(output)
            }
        }
        #expect(story == ["join", "cancel", "clear", "1 failed", "2 done"])
        #expect(Self.name(engine.phase) == "inactive")
    }

    @Test("a manager that leaves goes on after 30 s if its demotion gets no answer")
    func unansweredDemotion() {
        var engine = NodeLifecycle(runsTasks: false, seed: 1, at: .zero)
        let departure = NodeLifecycle.Departure(stage: .demoting, since: .zero, replies: [])
        engine.phase = .leaving(Self.member(.manager).id, departure)
        engine.steps.running = .apply([])
        let limit = Moment.zero.advanced(milliseconds: 30_000)
        #expect(engine.nextWake?.moment == limit)
        engine.wake(at: limit)
        let story = Self.outputs(of: &engine).map { output in
            if case .begin(_, let step) = output { Self.name(step) } else { Self.name(output) }
        }
        #expect(story == ["cancel", "startRemoval"])
    }

    @Test("a former manager lists only that its log cannot be removed, and only until it is")
    func formerManager() {
        var engine = NodeLifecycle(runsTasks: false, seed: 1, at: .zero)
        engine.phase = .worker(Self.member(.worker))
        func end(_ step: NodeStep, _ fault: NodeFault?) -> String? {
            engine.steps.running = step
            engine.handle(
                .ended(
                    engine.steps.count,
                    fault.map { .failure($0) } ?? .success(.done),
                    hasLog: fault != nil
                ),
                at: .zero
            )
            return engine.problem?.cause
        }
        // This step has begun before the demotion.
        #expect(end(.lockFiles, NodeFault(.unavailable, "no leader")) == nil)
        #expect(end(.removeLog(keepsCopy: false), NodeFault(.failed, "read-only")) == "read-only")
        #expect(end(.removeLog(keepsCopy: false), nil) == nil)
    }

    @Test("an empty manager keeps its place in the log that addresses it, so it needs no quorum")
    func invitation() {
        let (old, new) = (
            ClusterIdentity(high: 1, low: 1, epoch: 1), ClusterIdentity(high: 1, low: 1, epoch: 2)
        )
        var engine = NodeLifecycle(runsTasks: false, seed: 1, at: .zero)
        var view = ManagerView(log: LogIdentity(raftID: RaftID(7), consensus: old))
        (view.isEmpty, view.invitation) = (true, new)
        let inputs: [NodeLifecycle.Input] = [
            .command(1, .start), .ended(1, .success(.stored(Self.member(.manager))), hasLog: true),
            .ended(2, .success(.orders(NodeOrders())), hasLog: true),
            .ended(3, .success(.done), hasLog: true), .manager(view),
            .ended(4, .success(.done), hasLog: true), .ended(5, .success(.done), hasLog: false),
        ]
        for input in inputs { engine.handle(input, at: .zero) }
        var starts: [NodeStep.LogStart] = []
        for case .begin(_, .startManager(_, let start)) in Self.outputs(of: &engine) {
            starts.append(start)
        }
        #expect(starts == [.stored, .empty(LogIdentity(raftID: RaftID(7), consensus: new))])
    }
}
