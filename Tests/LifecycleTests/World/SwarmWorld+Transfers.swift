import Node
import Base
import SwarmCore

@testable import Simulation

/// One `waggle volume move`, with the ends that its calls have on the nodes.
final class SwarmMove {
    var mover: Mover
    var ends: [NodeID: (end: MoveEnd, boot: Int)] = [:]
    var archive: Set<Int> = []
    var isOpen = true
    var didEnd: (String?) -> Void = { _ in }

    init(_ mover: Mover) { self.mover = mover }
}

/// The engines of `Run/Transfers` on one manager, which end with its daemon.
final class SwarmTransfers {
    var surveyor: VolumeSurveyor?
    var courier: ImageCourier?
    var moves: [SwarmMove] = []

    var nextWake: Moment {
        ([surveyor?.nextWake?.moment, courier?.nextWake?.moment]
            + moves.map(\.mover.nextWake?.moment)).compactMap(\.self)
            .min() ?? .distantFuture
    }
}

/// Drives the surveyor and the engines of moves, as the daemon does.
extension SwarmWorld {
    func reportToTransfers(_ manager: SwarmManager) {
        let transfers = manager.transfers
        transfers.surveyor = manager.leader == nil ? nil : transfers.surveyor ?? VolumeSurveyor()
        transfers.courier =
            manager.leader == nil || !plan.hasBuilds ? nil : transfers.courier ?? ImageCourier()
        transfers.courier?.handle(.state(manager.store.state), at: now)
        transfers.surveyor?.handle(.state(manager.store.state), at: now)
        for move in transfers.moves { move.mover.handle(.state(manager.store.state), at: now) }
        runTransfers(manager)
    }

    func runTransfers(_ manager: SwarmManager) {
        let transfers = manager.transfers
        transfers.courier?.wakeIfDue(at: now)
        while let output = transfers.courier?.next() {
            perform(output, by: manager) { [unowned self] input in
                transfers.courier?.handle(input, at: now)
                runTransfers(manager)
            }
        }
        transfers.surveyor?.wakeIfDue(at: now)
        while let output = transfers.surveyor?.next() {
            perform(output, manager) { [unowned self] input in
                transfers.surveyor?.handle(input, at: now)
                runTransfers(manager)
            }
        }
        for move in transfers.moves {
            move.mover.wakeIfDue(at: now)
            while let output = move.mover.next() { perform(output, move, manager) }
        }
    }

    /// The machine that answers a manager's call to a node.
    func callee(_ node: NodeID, of manager: SwarmManager) -> SwarmMachine? {
        guard manager.isUp, manager.machine?.isReachable != false, confirmedState(manager) != nil
        else { return nil }
        let leaders = managers.filter {
            $0.leader != nil && $0.member?.identity.consensus == manager.member?.identity.consensus
        }
        return machines.first { machine in
            machine.node == node && machine.isActive && machine.isReachable
                && machine.daemon?.link.flatMap { links.open[$0] }.map { link in
                    leaders.contains { $0 === managers[link.manager] }
                } == true
        }
    }

    private func perform(
        _ output: VolumeSurveyor.Output,
        _ manager: SwarmManager,
        _ post: @escaping (VolumeSurveyor.Input) -> Void
    ) {
        switch output {
        case .propose(let change):
            propose([.changeVolumes(change)], by: manager) {
                post(.proposed(change, isApplied: $0 != nil))
            }
        case .ask(let node, let survey):
            later(generator.within(1...300)) { world in
                guard let machine = world.callee(node, of: manager), !machine.isEngineAway else {
                    return world.later(1_000) { _ in post(.answered(node, nil)) }
                }
                for claim in survey.claims { machine.engine.volumes.check(claim) }
                let found =
                    machine.engine.volumes.all.keys.filter(\.isVolumeName).sorted()
                    .compactMap(
                        machine.engine.volumes.sighting
                    )
                    + (survey.folders ?? []).map {
                        VolumeSighting(folder: $0, isLocal: $0 != Self.sharedFolder)
                    }
                world.later(world.generator.within(1...300)) { _ in post(.answered(node, found)) }
            }
        }
    }

    // MARK: Moves

    private func perform(_ output: Mover.Output, _ move: SwarmMove, _ manager: SwarmManager) {
        func post(_ input: Mover.Input) {
            move.mover.handle(input, at: now)
            runTransfers(manager)
        }
        func ask(
            _ node: NodeID,
            _ request: MoveEnd.Request,
            then: @escaping (MoveEnd.Reply) -> Void
        ) {
            later(generator.within(1...400)) { world in
                world.answer(request, on: node, move, manager) { result in
                    guard move.isOpen else { return }
                    do { then(try result.get()) } catch { post(.failed(node, "\(error)")) }
                }
            }
        }
        switch output {
        case .ask(_, .confirm) where plan.defect == .unconfirmedSource:
            later(1) { _ in post(.replied([])) }
        case .ask(let node, let request): ask(node, request) { post(.replied([$0])) }
        case .copy(let name, let source, let target):
            ask(source, .send(name)) { [unowned self] sent in
                if generator.isLucky(percent: 5) { move.archive = [] }
                if generator.isLucky(percent: 10) { writeByHand(to: name, on: source) }
                ask(target, .receive(name)) {
                    post(.replied([sent, self.plan.defect == .uncheckedCopy ? sent : $0]))
                }
            }
        case .propose(let change):
            propose([.changeVolumes(change)], by: manager) { results in
                let known = results.map {
                    $0.refusals.first.map { Mover.Result.rejected($0.rejection.message) }
                        ?? .applied
                }
                post(.proposed(change.step, known ?? .unknown("no leader")))
            }
        case .inspect(let questions): inspect(questions, by: manager) { post(.inspected($0)) }
        case .hangUp: move.isOpen = false
        case .say(let text): note("move: \(text)")
        case .done(let error):
            note("move: \(error ?? "done")")
            figures[error == nil ? "moves" : "failed moves", default: 0] += 1
            manager.transfers.moves.removeAll { $0 === move }
            move.didEnd(error)
        }
    }

    private func answer(
        _ request: MoveEnd.Request,
        on node: NodeID,
        _ move: SwarmMove,
        _ manager: SwarmManager,
        then: @escaping (Result<MoveEnd.Reply, CallFailure>) -> Void
    ) {
        guard let machine = callee(node, of: manager),
            move.ends[node]?.boot ?? machine.boot == machine.boot,
            machine.engine.volumes.locked.isEmpty
        else { return then(.failure(.notConnected)) }
        var (end, facts) = (move.ends[node]?.end ?? MoveEnd(), MoveEnd.Facts())
        _ = end.measures(for: request)
        for name in end.names {
            facts.volumes[name] = machine.engine.volumes.sighting(name).map(MoveEnd.Volume.init)
            facts.volumes[name]?.users = machine.users(of: name).map {
                ($0.engineName, "\($0.containerTask)")
            }
            facts.volumes[name]?.users += machine.engine.volumes.containers.filter {
                $0.sources.contains(name)
            }.map { ($0.name, "") }
            facts.volumes[name]?.fingerprint = machine.engine.volumes.all[name]?.rows.count ?? 0
        }
        do {
            var (steps, reply) = try end.plan(request, facts)
            move.ends[node] = (end, machine.boot)
            if request == .install { machine.engine.volumes.locked = Set(end.names) }
            perform(steps[...], on: machine, boot: machine.boot, move) { failure in
                if request == .install { machine.engine.volumes.locked = [] }
                reply.digest = Array("\(move.archive.sorted())".utf8)
                then(failure.map { .failure($0) } ?? .success(reply))
            }
        } catch {
            then(.failure(error))
        }
    }

    /// The machine may crash after each step.
    private func perform(
        _ steps: ArraySlice<MoveEnd.Step>,
        on machine: SwarmMachine,
        boot: Int,
        _ move: SwarmMove,
        then: @escaping (CallFailure?) -> Void
    ) {
        guard machine.boot == boot else { return then(.lost("its daemon has ended")) }
        guard let step = steps.first else { return then(nil) }
        do { try machine.engine.volumes.perform(step, &move.archive) } catch { return then(error) }
        let isBetweenRenames = if case .setAside = step { true } else { false }
        if !checks.isQuiet, generator.isLucky(percent: isBetweenRenames ? 20 : 1),
            let place = machines.firstIndex(where: { $0 === machine })
        {
            strike(.crash, place, for: 2_000)
            if isBetweenRenames { figures["crashes between renames", default: 0] += 1 }
        }
        later(generator.within(1...20)) {
            $0.perform(steps.dropFirst(), on: machine, boot: boot, move, then: then)
        }
    }
}
