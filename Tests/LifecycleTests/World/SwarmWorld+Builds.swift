import Base

@testable import Simulation
@testable import SwarmCore

/// What an operator does with the local build of `app`, and with `proxy` from a registry that fails.
enum BuildOperation: CaseIterable {
    case build, deploy, force, rollBack, prune, removeAtEngine, removeService, deployProxy
    /// A client sends the label with the build back, beside an image that no registry has.
    case mistype
    /// `api` is built on a manager, or pushed from elsewhere, or deployed while the registry is silent.
    case buildAPI, pushAPI, deployAPI
}

extension SwarmWorld {
    private static let proxy = "proxy:1@sha256:" + String(repeating: "9", count: 64)

    /// Does something, and something else later.
    func operateBuilds() {
        if checks.isQuiet { return }
        later(generator.within(0...3_000)) { $0.operateBuilds() }
        guard let manager = generator.pick(current.filter(\.isUp)),
            let state = confirmedState(manager), let machine = manager.machine,
            let operation = generator.pick(
                BuildOperation.allCases + [.build, .build, .deploy, .deploy, .force]
            )
        else { return }
        note("the operator: \(operation), \(machine.name)")
        machine.engine.images.isContainerd = machine.name != "node-2"
        let app = state.service(named: "app")
        switch operation {
        case .build: machine.engine.images.tag(newImage(.built), as: "app")
        case .deploy:
            let isKnown = state.builds.known.contains { $0.name == "app:latest" }
            if machine.engine.images.tags["app"] == nil, !isKnown { return }
            deploy("app", image: "app", .deploy, at: manager, state)
            // As a script does it, before any copy is made.
            if generator.isLucky(percent: 30) { prune(machine) }
        case .force: if app != nil { deploy("app", image: "app", .replacement, at: manager, state) }
        case .rollBack: if let app { submit([.rollBackService(app.id, app.meta.version)]) }
        case .prune: machines.forEach(prune)
        case .removeService:
            if let app, generator.isLucky(percent: 30) { submit([.removeService(app.id)]) }
        case .removeAtEngine:
            guard let build = app?.previousSpec?.task.container?.build,
                build != app?.spec.task.container?.build
            else { return }
            extras.builds.removed.insert(build)
            for machine in machines where generator.isLucky(percent: 80) {
                machine.engine.images.remove(build)
                machine.engine.images.losses += 1
            }
        case .mistype: if let app { checkMistake(in: app, state) }
        case .buildAPI:
            var image = newImage(.built)
            image.created = state.calendar.date(at: state.newestTime)
            for machine in machines { machine.engine.images.tag(image, as: "api") }
            if generator.isLucky(percent: 50) {
                deploy("api", image: "api", .deploy, at: manager, state)
            }
        case .pushAPI, .deployAPI:
            let digest =
                "@sha256:\(1_000 + extras.builds.count)" + String(repeating: "8", count: 60)
            deploy(
                "api",
                image: operation == .pushAPI ? "api" + digest : "api",
                .deploy,
                at: manager,
                state
            )
        case .deployProxy:
            machine.engine.images.tag(newImage(.registry), as: "proxy:1")
            let isRegistryUp =
                state.service(named: "proxy") == nil || generator.isLucky(percent: 50)
            deploy(
                "proxy",
                image: isRegistryUp ? Self.proxy : "proxy:1",
                .deploy,
                at: manager,
                state
            )
        }
    }

    /// A later image has a higher digest.
    private func newImage(_ origin: ManagerImage.Origin) -> ManagerImage {
        extras.builds.count += 1
        let build = ImageBuild(
            "sha256:\(1_000 + extras.builds.count)\(String(repeating: "0", count: 60)) amd64 0"
        )
        return ManagerImage(
            origin,
            build.map { [$0] } ?? [],
            created: Timestamp(nanoseconds: Int64(extras.builds.count))
        )
    }

    private func prune(_ machine: SwarmMachine) {
        guard let keeper = machine.daemon?.keeper else { return }
        let images = machine.engine.images
        for build in images.all where !(images.held.contains(build) && keeper.spares(build.digest))
        { machine.engine.images.remove(build) }
    }

    private func deploy(
        _ name: String,
        image: String,
        _ occasion: BuildChoice.Occasion,
        at manager: SwarmManager,
        _ state: ClusterState
    ) {
        guard let machine = manager.machine else { return }
        var (spec, container, offer) = (ServiceSpec(), ContainerSpec(), [Command]())
        let (old, own) = (
            state.service(named: name),
            machine.engine.images.tags[ImageName(image).tagged] ?? ManagerImage(.missing)
        )
        container.image = image
        let choice = BuildChoice(
            plan.defect == .editAsDeploy ? .deploy : occasion,
            nil,
            for: container,
            after: plan.defect == .unrecordedOrigin ? nil : old,
            own: own,
            in: state
        )
        switch choice.outcome {
        case .refuse: return
        case .pull(let reference): container.image = reference
        case .keep(let builds):
            container.builds = builds
            // No spec has named it meanwhile, so a prune may have removed it.
            if old == nil { extras.builds.removed.formUnion(builds) }
        case .take(let builds):
            (container.builds, offer) = (
                builds, [.offerBuild(builds[0].digest, created: own.created)]
            )
            machine.daemon?.keeper.hold(builds[0], at: now)
            if plan.defect != .unheldBuild { machine.engine.images.held.formUnion(builds) }
        }
        if image.contains("@"), choice.outcome != .pull(image) { fail("a digest is not pulled") }
        if name == "api" {
            if !image.contains("@") { checkAPI(container, after: old, own: own) }
            return deployAPI(container, after: old, offer, at: manager)
        }
        check(container, occasion, after: old, own: own, notes: choice.notes.joined())
        (spec.annotations.name, spec.mode, spec.task.runtime, spec.task.placement) = (
            name, .replicated(replicas: 2), .container(container), Placement()
        )
        spec.task.placement?.constraints = ["node.hostname!=node-5"]
        spec.task.forceUpdate =
            (old?.spec.task.forceUpdate ?? 0) + (occasion == .replacement ? 1 : 0)
        submit(
            [
                old.map { .updateService($0.id, $0.meta.version, spec) }
                    ?? .createService(ids.next(), spec)
            ] + offer,
            through: manager
        )
    }

    /// It has no tasks, since only the choice of its image is checked.
    private func deployAPI(
        _ new: ContainerSpec,
        after old: Service?,
        _ offer: [Command],
        at manager: SwarmManager
    ) {
        var spec = ServiceSpec()
        (spec.annotations.name, spec.mode, spec.task.runtime) = (
            "api", .replicated(replicas: 0), .container(new)
        )
        spec.task.placement = Placement()
        spec.task.placement?.constraints = ["node.hostname!=node-5"]
        let command: Command =
            old.map { .updateService($0.id, $0.meta.version, spec) }
            ?? .createService(ids.next(), spec)
        submit([command] + offer, through: manager)
    }

    // MARK: Checks

    /// Checks a deploy while the registry is silent.
    private func checkAPI(_ new: ContainerSpec, after old: Service?, own: ManagerImage) {
        if let pulled = old?.spec.task.container?.image, pulled.contains("@"), !own.builds.isEmpty,
            !new.image.contains("@") || new.image == pulled,
            let since = extras.builds.pulledAt[pulled]
        {
            // Dates mislead if a new leader's clock is behind.
            let isLater = own.created > since && !extras.builds.ofAPI.contains(own.builds[0])
            figures[isLater ? "builds after a digest" : "builds before a digest", default: 0] += 1
            if new.build != nil, !isLater {
                fail("a silent registry brings an old build of api back")
            }
            if new.build == nil, isLater, own.origin == .built {
                fail("a new build of api is ignored")
            }
        }
    }

    private func checkMistake(in app: Service, _ state: ClusterState) {
        guard var container = app.spec.task.container else { return }
        container.image = generator.pick(["app:typo", "other/nosuch:1"]) ?? ""
        figures["labels sent back", default: 0] += 1
        for old in [app, nil] {
            let choice = BuildChoice(
                .deploy,
                nil,
                for: container,
                after: old,
                own: ManagerImage(.missing),
                in: state
            )
            if choice.outcome != .pull(container.image) {
                fail("\(container.image) would run the build of app")
            }
        }
    }

    private func check(
        _ new: ContainerSpec,
        _ occasion: BuildChoice.Occasion,
        after old: Service?,
        own: ManagerImage,
        notes: String
    ) {
        guard new.image == "app" else {
            if new.image != Self.proxy || new.build != nil {
                fail("a failed question has changed the proxy's image")
            }
            return
        }
        guard let build = new.build else { return fail("a local name is pulled") }
        if !own.builds.isEmpty, own.builds != [build], !notes.contains("--image") {
            fail("nothing says that the manager has another build")
        }
        guard let kept = old?.spec.task.container?.build, let offered = own.builds.first,
            offered < kept || extras.builds.rolledBack.contains(offered)
        else { return }
        figures["older builds", default: 0] += 1
        if build != kept, occasion != .deploy || !notes.contains("did not mean it") {
            fail("app goes back to an old build by accident")
        }
    }

    /// Checks an entry of the log.
    func checkBuilds(_ commands: [Command], from before: ClusterState, to after: ClusterState) {
        extras.builds.ofAPI.formUnion(
            after.service(named: "api")?.spec.task.container?.builds ?? []
        )
        if let image = after.service(named: "api")?.spec.task.container?.image,
            image != before.service(named: "api")?.spec.task.container?.image
        {
            extras.builds.pulledAt[image] = after.calendar.date(at: after.newestTime)
        }
        guard let app = after.service(named: "app"), let build = app.spec.task.container?.build
        else { return }
        if case .rollBackService? = commands.last,
            let old = before.service(app.id)?.spec.task.container?.build
        {
            extras.builds.rolledBack.insert(old)
        }
        extras.builds.rolledBack.remove(build)
        if !after.buildProblems.isEmpty { figures["lost builds", default: 0] += 1 }
        guard before.builds.lost.contains(build.digest) else { return }
        for case .setDesired(let id, .shutdown) in commands {
            guard let task = before.task(id), task.service == app.id, task.observed == .running
            else { continue }
            if !before.tasks(in: task.serviceSlot).contains(where: {
                $0.id != id && $0.isLive && $0.observed >= .ready
            }) {
                fail("\(task.displayName) stops for a lost build")
            }
        }
    }

    /// The builds of the current and the previous spec that no machine has.
    private var absentBuilds: [ImageBuild] {
        let app = state.service(named: "app")
        return [app?.spec, app?.previousSpec].compactMap { $0?.task.container?.build }.filter {
            build in !machines.contains { $0.engine.images.all.contains(build) }
        }
    }

    func lookAtBuilds() {
        if let build = absentBuilds.first(where: { !extras.builds.removed.contains($0) }) {
            fail("no machine has the build \(build.shortDigest) any more")
        }
    }

    /// Checks that managers list exactly the lost builds, and deploys a new one.
    func finishBuilds() {
        advance(milliseconds: 40_000)
        if absentBuilds.isEmpty
            == state.buildProblems.contains(where: { $0.service.hasPrefix("app") })
        {
            fail("\(absentBuilds) are lost, and the problems are \(state.buildProblems)")
        }
        guard let place = leadingPlace else { return }
        machines[place].engine.images.tag(newImage(.built), as: "app")
        deploy("app", image: "app", .deploy, at: managers[place], state)
        advance(milliseconds: 5_000)
    }

    // MARK: Drivers

    /// Nil unless the step has to wait for a build.
    func checkBuild(before step: SwarmStep) -> Work.StepEnd? {
        guard step.step == .pull || step.step == .create,
            let build = step.task?.template.value.spec.container?.build,
            !machines[step.machine].engine.images.all.contains(build)
        else { return nil }
        return .failed(Work.Failure(.waiting, "waiting for a copy"))
    }

    func perform(
        _ output: ImageCourier.Output,
        by manager: SwarmManager,
        _ post: @escaping (ImageCourier.Input) -> Void
    ) {
        switch output {
        case .cancel: break
        case .record(let lost): propose([.setLostBuilds(lost)], by: manager) { _ in }
        case .survey(let node, let survey):
            later(generator.within(1...300)) { world in
                post(
                    .surveyed(
                        node,
                        world.callee(node, of: manager).map { world.answer(survey, on: $0) }
                    )
                )
            }
        case .copy(let copy):
            let target = manager.store.state.node(copy.target)
            if target?.hostname == "node-5", target?.role == .worker {
                fail("code goes to a worker that may not run it")
            }
            later(generator.within(100...3_000)) { world in
                guard
                    world.callee(copy.source, of: manager)?.engine.images.all.contains(copy.build)
                        == true, let target = world.callee(copy.target, of: manager)
                else { return post(.copied(copy, failure: .cancelled)) }
                world.figures["copies", default: 0] += 1
                target.daemon?.keeper.hold(copy.build, at: world.now)
                target.engine.images.all.insert(copy.build)
                target.engine.images.held.insert(copy.build)
                post(.copied(copy, failure: nil))
            }
        }
    }

    private func answer(
        _ survey: ImageCourier.Survey,
        on machine: SwarmMachine
    ) -> ImageCourier.Stock {
        let found = machine.engine.images.all.intersection(survey.builds)
        machine.engine.images.held.formUnion(found)
        let held = machine.engine.images.held.sorted()
        let expired =
            machine.daemon?.keeper.expired(
                among: held.map { .init(digest: $0.digest, name: "app", created: 0) },
                survey,
                at: now
            ) ?? []
        for build in held where expired.contains(where: { $0.digest == build.digest }) {
            machine.engine.images.remove(build)
        }
        return .init(digests: Set(found.map(\.digest)), hasLeftovers: held.count > found.count)
    }
}
