import Base
import Node
import SwarmCore

@testable import Simulation

/// The daemons of the machines: each drives `NodeLifecycle`, as the real one does.
extension SwarmWorld {
    func startDaemon(_ place: Int) {
        let machine = machines[place]
        guard machine.hasPower, !machine.isDaemonUp else { return }
        machine.boot += 1
        links.attempts[place] = SwarmAttempts()
        machine.daemon = SwarmDaemon(seed: generator.next(), at: now)
        command(.start, on: place)
    }

    /// The daemon is killed: its containers live on, and steps on them may still take effect.
    func killDaemon(_ place: Int) {
        let machine = machines[place]
        guard let daemon = machine.daemon.take() else { return }
        machine.boot += 1
        stopManager(on: place, isKilled: true)
        machine.engine.events = []
        for link in [daemon.link, daemon.call?.link].compactMap(\.self) { closeNodeSide(link) }
    }

    // MARK: Inputs

    func feed(_ input: NodeLifecycle.Input, to place: Int) {
        machines[place].daemon?.engine.handle(input, at: now)
        run(place)
    }

    func feed(_ input: NodeSession.Input, to place: Int) { feed(.node(.session(input)), to: place) }

    /// Passes an input to the node that runs now, after some milliseconds.
    func post(_ input: ActiveNode.Input, to place: Int, after milliseconds: UInt64 = 1) {
        let generation = machines[place].daemon?.generation
        later(milliseconds, on: place) { world, daemon in
            if daemon.generation == generation { world.feed(.node(input), to: place) }
        }
    }

    /// Ends a turn of the daemon's thread.
    func wake(_ place: Int) {
        guard let daemon = machines[place].daemon else { return }
        daemon.engine.handle(.calendar(time(of: machines[place])), at: now)
        if daemon.hasNews { daemon.engine.handle(.managerChanged, at: now) }
        daemon.hasNews = false
        daemon.engine.wakeIfDue(at: now)
        run(place)
    }

    func receive(_ packet: SwarmPacket.Down, on id: Dispatch.LinkID, _ place: Int) {
        guard let daemon = machines[place].daemon else { return }
        if case .reached = packet {
            links.open[id]?.isAnswered = true
            if links.attempts[place]?.aside.contains(id) == true { return }
            send(up: .opened, on: id)
        }
        if daemon.call?.link == id { return hear(packet, place) }
        guard daemon.link == id else { return hearCaller(packet, on: id, place) }
        checkKnown(packet, to: machines[place])
        switch packet {
        case .reached: feed(.reached, to: place)
        case .opened: feed(.opened, to: place)
        case .message(let message): feed(.received(message), to: place)
        case .end(let reason):
            daemon.link = nil
            feed(.closed("\(reason)"), to: place)
        }
    }

    /// Connects the session, by an earlier attempt if the manager has answered that since.
    private func connectSession(to manager: String, _ daemon: SwarmDaemon, _ place: Int) {
        var attempts = links.attempts[place] ?? SwarmAttempts()
        defer { links.attempts[place] = attempts }
        attempts.asked = manager
        let answered = attempts.earlier.take(to: manager, at: now) {
            links.open[$0]?.isAnswered == true
        }
        guard let answered else {
            daemon.link = connect(place, to: manager, as: daemon.identity)
            return
        }
        daemon.link = answered
        attempts.aside.remove(answered)
        later(0, on: place) { world, _ in world.receive(.reached, on: answered, place) }
    }

    /// Keeps an attempt without an answer open for a while, where managers may be distant.
    private func setAside(_ link: Dispatch.LinkID, _ place: Int) -> Bool {
        guard conditions != nil, links.open[link]?.isAnswered == false,
            var attempts = links.attempts[place]
        else { return false }
        attempts.earlier.keep(link, to: attempts.asked, at: now)
        attempts.aside.insert(link)
        links.attempts[place] = attempts
        later(5_000) {
            if $0.links.attempts[place]?.aside.remove(link) != nil { $0.closeNodeSide(link) }
        }
        return true
    }

    // MARK: Outputs

    /// Does what the daemon's engine asks for.
    private func run(_ place: Int) {
        guard let daemon = machines[place].daemon else { return }
        while let output = daemon.engine.next() {
            switch output {
            case .reply(let id, let fault): checkReply(to: id, fault, place)
            case .begin(let id, let step): begin(step, id, place)
            case .cancel: endCall(place)
            case .store where machines[place].disk.isFull:
                daemon.engine.handle(.stored(Self.noSpace), at: now)
            case .store(let member):
                machines[place].folder.member = member
                daemon.engine.handle(.stored(nil), at: now)
            case .renew(let member):
                if member.isManager { manager(on: place)?.identity = member.identity }
            case .node(let output): perform(output, daemon, place)
            case .observe: if nodeCalls.isOn { observe(place) }
            case .lookAtManager:
                if let view = view(of: place) { daemon.engine.handle(.manager(view), at: now) }
            case .manage(let number, let chores):
                daemon.round = SwarmDaemon.Round(number: number, rest: chores)
                later(0, on: place) { world, _ in world.continueRound(number, place) }
            case .configure(let setting): configure(setting, place)
            case .log(let line): note("\(machines[place].name): \(line.text) \(line.why ?? "")")
            }
        }
    }

    private func perform(_ output: ActiveNode.Output, _ daemon: SwarmDaemon, _ place: Int) {
        let machine = machines[place]
        switch output {
        case .link(let output): perform(output, daemon, place)
        case .storeSwarm(let swarm):
            store(on: place, syncs: 2, hasTasks: false) { $0.swarm = swarm }
        case .storeTasks(let tasks):
            store(on: place, syncs: 4, hasTasks: true) { $0.assignment = tasks }
        case .storeChanges(let changes, let statuses, let tasks):
            store(on: place, syncs: 1, hasTasks: !changes.isEmpty) { stored in
                for change in changes { stored.assignment?.apply(keepingReports: change) }
                if stored.assignment == nil { stored.assignment = tasks }
                stored.assignment?.note(statuses)
            }
        case .storeAll(let orders):
            store(on: place, syncs: 6, hasTasks: false) {
                ($0.swarm, $0.assignment) = (orders.swarm, orders.assignment)
            }
        case .publish(let orders):
            daemon.orders = orders
            checkLimits(in: orders, on: machine)
        case .work(.list(let number)):
            post(.work(.listed(number, machine.engine.listed)), to: place)
        case .work(.survey): post(.work(.surveyed(machine.engine.survey)), to: place)
        case .work(.begin(let id, let step, let task)):
            let (boot, generation) = (machine.boot, daemon.generation)
            let step = SwarmStep(
                machine: place,
                boot: boot,
                generation: generation,
                id: id,
                step: step,
                task: task
            )
            schedule(.step(step), at: now.advanced(milliseconds: duration(of: step.step)))
        case .work(.cancel), .work(.report), .work(.attach), .work(.standalone), .work(.drain),
            .log:
            break
        case .network(let job): post(.network(.ended(job, .success(nil))), to: place)
        case .look:
            var facts = NodeFacts(machine: machine.version.description(of: machine.name))
            facts.whole = facts.machine
            facts.whole?.lostImages = machine.engine.images.losses
            facts.addresses = machine.addresses
            facts.tls = NodeDescription.TLS()
            facts.tls?.issuerPublicKey = daemon.identity?.issuer ?? []
            if machine.disk.isFull { facts.problem = "its disk is full" }
            if machine.isEngineAway { (facts.whole, facts.problem) = (nil, "no engine answers") }
            daemon.engine.handle(.node(.facts(facts)), at: now)
        }
    }

    /// The part of `ManagerLink`.
    private func perform(_ output: NodeSession.Output, _ daemon: SwarmDaemon, _ place: Int) {
        switch output {
        case .connect(let manager): connectSession(to: manager, daemon, place)
        case .detour(let leader, let relay):
            figures["detours", default: 0] += 1
            links.attempts[place]?.asked = "\(leader) through \(relay)"
            let link = connect(place, to: leader, as: daemon.identity)
            links.open[link]?.relay = self.place(of: relay)
            daemon.link = link
        case .send(.describe) where plan.defect == .problemsOnlyInHello && checks.isBegun: break
        case .send(var message):
            if case .hello(var hello) = message {
                hello.level = machines[place].version.level
                message = .hello(hello)
            }
            if case .report(let number, let statuses) = message {
                daemon.report = (number, statuses)
            }
            if let link = daemon.link { send(up: .message(message), on: link) }
        case .close:
            guard let link = daemon.link.take(), !setAside(link, place) else { return }
            closeNodeSide(link)
            post(.closed, to: place, after: 5)
        case .assign(let change):
            figures["assigned", default: 0] += 1
            for task in change.tasks {
                checks.addresses[task.id] = task.attachments.flatMap(\.addresses).map(\.address)
            }
        case .settled(let number):
            if let report = daemon.report, report.number == number {
                checkAcknowledged(report.statuses)
            }
        case .removed: figures["left", default: 0] += 1
        case .welcome(let welcome):
            daemon.root = welcome.root
            trustRoot(daemon, place)
        case .renew: post(.session(.requested(newRequest(place))), to: place, after: 0)
        case .renewed(let text):
            keep(text, daemon, place)
        case .answerCall(let id, let request, let caller):
            answerCall(id, request, to: caller, place)
        case .isolated(true) where checks.isBegun: figures["isolated", default: 0] += 1
        case .isolated, .trouble, .leaving, .drained: break
        }
    }

    func keep(_ certificate: [UInt8], _ daemon: SwarmDaemon, _ place: Int) {
        daemon.identity = daemon.identity?.with(certificate: certificate)
        tellIdentity(daemon, place)
        tellAge(daemon, place)
        trustRoot(daemon, place)
    }

    private func trustRoot(_ daemon: SwarmDaemon, _ place: Int) {
        guard let identity = daemon.identity, daemon.root != identity.root,
            identity.isTrusted(by: daemon.root)
        else { return }
        daemon.identity = identity.with(root: daemon.root)
        tellIdentity(daemon, place)
    }

    private func tellIdentity(_ daemon: SwarmDaemon, _ place: Int) {
        guard let identity = daemon.identity else { return }
        daemon.engine.handle(.renewed(identity, identity.role), at: now)
    }

    /// A certificate request that no other one equals.
    func newRequest(_ place: Int) -> [UInt8] {
        machines[place].requests += 1
        return Array("\(machines[place].name)-\(machines[place].requests)".utf8)
    }

    // MARK: The container engine

    private func duration(of step: Work.Step) -> UInt64 {
        switch step {
        case .pull: generator.within(50...1_000)
        case .stop: generator.within(10...(plan.hasVolumes ? 3_000 : 100))
        default: generator.within(1...20)
        }
    }

    func finish(_ step: SwarmStep) {
        let machine = machines[step.machine]
        let isCurrent = machine.boot == step.boot && machine.daemon?.generation == step.generation
        // The engine may carry out what a stopped agent had asked for.
        guard machine.hasPower, isCurrent || generator.isLucky(percent: 50) else { return }
        let end =
            checkVolumes(before: step) ?? checkBuild(before: step)
            ?? machine.engine.perform(step.step, step.id.task, step.task)
        if let problem = machine.engine.problem { fail("\(machine.name): \(problem)") }
        if isCurrent { feed(.node(.work(.ended(step.id, end))), to: step.machine) }
        if case .start = step.step, let task = step.task { didStart(task, on: step.machine) }
        postEvents(of: step.machine)
    }

    func postEvents(of place: Int) {
        for event in machines[place].engine.events { post(.work(event), to: place) }
        machines[place].engine.events = []
    }
}

/// A step that a machine's container engine carries out.
struct SwarmStep: Sendable {
    let machine: Int
    let boot: Int
    let generation: Int
    let id: Work.StepID
    let step: Work.Step
    let task: SwarmTask?
}
