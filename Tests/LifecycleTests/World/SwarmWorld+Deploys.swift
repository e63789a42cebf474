import Base
import SwarmCore

@testable import Simulation

/// One `waggle deploy`.
final class SwarmDeploy {
    var engine: Deploy
    let specs: [ServiceSpec]
    let orphans: [String]
    let machine: SwarmMachine
    let manager: SwarmManager
    let start: Moment
    /// Set for `waggle project`.
    var request: ProjectRequest?
    /// That of the deployed restore, when `down` has looked for volumes.
    var restoreVolume: String?
    var afterSuccess: ((SwarmWorld) -> Void)?

    init(
        _ specs: [ServiceSpec],
        orphans: [String],
        options: Deploy.Options = .init(),
        on machine: SwarmMachine,
        by manager: SwarmManager,
        at start: Moment
    ) {
        let services = specs.map {
            Deploy.Service($0.annotations.name, swarmName: $0.annotations.name)
        }
        engine = Deploy(services, orphans: orphans, mode: .watch, options: options)
        self.specs = specs
        self.orphans = orphans
        self.machine = machine
        self.manager = manager
        self.start = start
    }
}

/// Drives `Deploy` as the command and the daemon do; the user may interrupt it at any step.
extension SwarmWorld {
    func run(_ deploy: SwarmDeploy) {
        guard extras.project.deploy === deploy else { return }
        deploy.engine.wakeIfDue(at: now)
        while let output = deploy.engine.next() {
            switch output {
            case .perform(let step):
                if step != .watch, isInterrupted(deploy) { return }
                perform(step, deploy) { [unowned self] input in
                    later(step == .watch ? 500 : generator.within(1...200)) {
                        deploy.engine.handle(input, at: $0.now)
                        $0.run(deploy)
                    }
                }
            case .say(let text), .note(let text): note("deploy: \(text)")
            case .end(let outcome):
                extras.project.deploy = nil
                if let request = deploy.request {
                    check(outcome, of: request)
                    if case .deployed = outcome { deploy.afterSuccess?(self) }
                } else {
                    follow(outcome, of: deploy)
                }
            }
        }
        if let due = deploy.engine.nextWake?.moment {
            later(due.milliseconds(since: now) + 1) { $0.run(deploy) }
        }
    }

    private func isInterrupted(_ deploy: SwarmDeploy) -> Bool {
        if extras.project.deploy !== deploy { return true }
        guard checks.isBegun, !checks.isQuiet, generator.isLucky(percent: 4) else { return false }
        note("deploy: interrupted")
        figures["interrupted deploys", default: 0] += 1
        extras.project.deploy = nil
        return true
    }

    private func perform(
        _ step: Deploy.Step,
        _ deploy: SwarmDeploy,
        then: @escaping (Deploy.Input) -> Void
    ) {
        guard let state = confirmedState(deploy.manager), let node = deploy.machine.node else {
            return then(.failed(Deploy.Failure(.other, "no leader")))
        }
        switch step {
        case .plan: plan(deploy, on: node, in: state, then: then)
        case .createFolders, .confirm, .agree: then(.done)
        case .record(let project):
            let data = Array("\(state.applied)".utf8)
            let history = ProjectHistory(of: project, in: state)
            send(
                history.commands(toStore: data, &ids, at: time(at: deploy.manager)),
                deploy,
                then: then
            )
        case .ask(let request): answer(request, deploy, on: node, in: state, then: then)
        case .reset(let names): reset(names, deploy, in: state, then: then)
        case .takeOver(let takeOver):
            begin(takeOver.change(to: node, id: generator.next()), deploy, then: then)
        case .remove(let names): send(removals(of: names), deploy, then: then)
        case .write(let busy):
            write(deploy.specs.filter { !busy.contains($0.annotations.name) }, deploy, then: then)
        case .finish(let end): send(state.commands(toFinish: end), deploy, then: then)
        case .watch:
            var rollouts: [String: Rollout] = [:]
            for (service, found) in state.rollouts(ofStack: "shop", at: time(at: deploy.manager)) {
                let isFaked = plan.defect == .hopefulDeploy && found.phase == .waiting
                let rollout = isFaked ? Rollout(phase: .running) : found
                checkReaders(of: service, rollout, in: state, at: time(at: deploy.manager))
                rollouts[service.name] = rollout
            }
            then(.watched(rollouts))
        }
    }

    func time(at manager: SwarmManager) -> Timestamp {
        manager.leader?.clock.time(at: now) ?? managers.compactMap {
            $0.leader?.clock.time(at: now)
        }.max() ?? .zero
    }

    func removals(of names: [String]) -> [Command] {
        names.compactMap { state.service(named: $0) }.map { .removeService($0.id) }
    }

    private func writing(_ spec: ServiceSpec) -> Command {
        guard let old = state.service(named: spec.annotations.name) else {
            return .createService(ids.next(), spec)
        }
        if let why = spec.scalingRefusal(after: old) {
            fail("the file's own scale is refused: \(why)")
        }
        return .updateService(old.id, old.meta.version, spec)
    }

    private func plan(
        _ deploy: SwarmDeploy,
        on node: NodeID,
        in state: ClusterState,
        then: @escaping (Deploy.Input) -> Void
    ) {
        var store = ClusterStore(state)
        let stamp = Stamp(version: Version(state.applied.raw + 1), time: .zero)
        _ = try? store.apply(removals(of: deploy.orphans) + deploy.specs.map(writing), at: stamp)
        var reset = VolumeReset(before: state, after: store.state)
        reset.replies = ask(reset.questions, by: deploy.manager)
        let check = DeployCheck(
            before: state,
            after: store.state,
            on: node,
            takesOver: true,
            acceptsDifference: false,
            reset: reset,
            at: .zero
        )
        inspect(check.questions, by: deploy.manager) {
            then(.planned(check.findings($0), unplaced: [:]))
        }
    }

    private func begin(
        _ change: VolumeChange,
        _ deploy: SwarmDeploy,
        then: @escaping (Deploy.Input) -> Void
    ) {
        do throws(Rejection) {
            let move = SwarmMove(
                try Mover(change, replaces: true, in: deploy.manager.store.state, at: now)
            )
            move.didEnd = { [unowned self] error in
                figures[error == nil ? "take-overs" : "failed take-overs", default: 0] += 1
                then(error.map { .failed(Deploy.Failure(.other, $0)) } ?? .done)
            }
            deploy.manager.transfers.moves.append(move)
            runTransfers(deploy.manager)
            guard !checks.isQuiet, generator.isLucky(percent: 25) else { return }
            later(generator.within(0...6_000)) {
                move.mover.handle(.interrupted, at: $0.now)
                $0.runTransfers(deploy.manager)
            }
        } catch {
            then(.failed(Deploy.Failure(.other, error.message)))
        }
    }

    /// `docker stack deploy` writes the services one by one, in any order.
    private func write(
        _ specs: [ServiceSpec],
        _ deploy: SwarmDeploy,
        then: @escaping (Deploy.Input) -> Void
    ) {
        guard let spec = generator.pick(specs) else { return then(.done) }
        if isInterrupted(deploy) { return }
        send([writing(spec)], deploy) { [unowned self] result in
            guard case .done = result else { return then(result) }
            noteWrite(of: spec, by: deploy)
            later(generator.within(1...300)) {
                $0.write(specs.filter { $0 != spec }, deploy, then: then)
            }
        }
    }

    func send(
        _ commands: [Command],
        _ deploy: SwarmDeploy,
        then: @escaping (Deploy.Input) -> Void
    ) {
        if commands.isEmpty { return then(.done) }
        propose(commands, by: deploy.manager) { results in
            guard
                let why = results == nil ? "no leader" : results?.refusals.first?.rejection.message
            else { return then(.done) }
            then(.failed(Deploy.Failure(why.contains("out of sequence") ? .outdated : .other, why)))
        }
    }

    func inspect(
        _ questions: [NodeID: DataInspection],
        by manager: SwarmManager,
        then: @escaping ([NodeID: DataInspection.Answer]) -> Void
    ) {
        later(generator.within(1...300)) { world in
            var answers: [NodeID: DataInspection.Answer] = [:]
            for (node, question) in questions {
                guard let disk = world.callee(node, of: manager)?.engine.volumes else { continue }
                var answer = DataInspection.Answer()
                answer.rivals = question.writers.compactMap {
                    $0.rival(among: disk.containers, taskRuns: [])
                }
                answer.volumes = question.volumes.compactMap(disk.sighting)
                for path in question.paths {
                    let rows =
                        world.plan.defect == .uncomparedFolder ? [] : disk.all[path]?.rows ?? []
                    answer.contents[path] = .folder(Array("\(rows.sorted())".utf8))
                }
                answers[node] = answer
            }
            then(answers)
        }
    }
}
