import DockerWire
import Tasks
import Agent
import Base
import ClusterPort
import LinuxSystem
package import Logging
import Manager
package import Node
import NodeStore
import SwarmCore
import Waiting

/// The node's thread: it passes inputs to the engine and carries out its outputs.
///
/// It waits for the disk only when a node starts or stops; steps run as tasks.
struct NodeLoop: ~Copyable {
    /// What this thread has of a running node.
    private struct Running: ~Copyable {
        /// The step that has started it.
        let number: NodeLifecycle.StepID
        let parts: NodeParts
        /// Both are nil for a node that only removes its containers.
        var link: ManagerLink?
        let writer: OrderWriter?
    }

    private let steps: NodeSteps
    private let poller: Poller
    private let published: Watched<NodeDriver.Status>
    private var engine: NodeLifecycle
    private var node: Running?
    /// The root and the issuer of that node's certificate.
    private var tls: NodeDescription.TLS?
    private var manager: SwarmManager?
    private var reports = ManagerReports()
    private var step: (id: NodeLifecycle.StepID, task: Task<Void, Never>)?
    private var replies: [NodeLifecycle.CommandID: CheckedContinuation<NodeFault?, Never>] = [:]
    private var commandCount: NodeLifecycle.CommandID = 0
    private var lastStore: Task<Void, Never>?

    init(_ steps: NodeSteps, _ poller: consuming Poller, _ published: Watched<NodeDriver.Status>) {
        self.steps = steps
        self.poller = poller
        self.published = published
        engine = NodeLifecycle(
            runsTasks: steps.settings.engineSocket != nil,
            seed: KernelRandom.uint64(),
            at: Clock.now()
        )
    }

    private var folder: SwarmFolder { steps.settings.folder }
    private var logger: Logger { steps.logger }

    /// Runs until the engine has stopped.
    consuming func run() {
        var events: [Poller.Event] = []
        while true {
            steps.inbox.signal.clear()
            handle(.calendar(.now))
            for post in steps.inbox.take() { take(post) }
            while let event = node?.link?.next() { take(event) }
            engine.wakeIfDue(at: Clock.now())
            execute()
            publish()
            if case .stopped = engine.phase { break }
            if let link = node?.link {
                link.wait(until: engine.nextWake?.moment)
            } else {
                // The wait fails only if the kernel has no memory; then the loop makes another turn.
                try? poller.wait(until: engine.nextWake?.moment, into: &events)
            }
        }
        for case .command(_, let reply) in steps.inbox.close() {
            reply.resume(returning: NodeDriver.stopped)
        }
    }

    private mutating func publish() { published.publish(status()) }

    /// Reading an optional that cannot be copied needs `mutating`.
    private mutating func status() -> NodeDriver.Status {
        NodeDriver.Status(
            phase: engine.phase,
            failure: engine.failure,
            problems: engine.problems,
            manager: manager,
            parts: node?.parts
        )
    }

    // MARK: Inputs

    private mutating func handle(_ input: NodeLifecycle.Input) {
        engine.handle(input, at: Clock.now())
        execute()
    }

    private mutating func take(_ post: NodeDriver.Post) {
        switch post {
        case .command(let command, let reply):
            commandCount += 1
            replies[commandCount] = reply
            handle(.command(commandCount, command))
        case .input(let input): handle(input)
        case .ended(let id, let result, let started):
            if let started { manager = started }
            handle(.ended(id, result, hasLog: folder.hasLog))
        case .node(let input, let number): if number == node?.number { handle(.node(input)) }
        case .current(let input): handle(.node(input))
        case .issued(let identity): node?.link?.renew(identity.port)
        }
    }

    private mutating func take(_ event: ManagerLink.Event) {
        switch event {
        case .session(let input): handle(.node(.session(input)))
        case .trouble(let reason): handle(.node(.trouble(reason)))
        case .closed: handle(.node(.closed))
        case .renewed(let new):
            guard let old = node?.parts.node.member?.identity else { return }
            let identity = NodeIdentity(cluster: old.cluster, node: old.node, new)
            tls = try? NodeDescription.TLS(identity)
            handle(.renewed(identity, identity.role))
        }
    }

    // MARK: Outputs

    private mutating func execute() {
        while let output = engine.next() {
            switch output {
            case .reply(let id, let fault):
                // The operator's next request has to find the effect.
                publish()
                replies.removeValue(forKey: id)?.resume(returning: fault)
            case .begin(let id, let step): begin(id, step)
            case .cancel(let id): if step?.id == id { step?.task.cancel() }
            case .store(let member): store(member)
            case .renew(let member): renew(member)
            case .node(let output): execute(output)
            case .observe:
                Task { [steps, status = status()] in
                    steps.inbox.post(.input(.observed(await steps.sources.observe(status))))
                }
            case .lookAtManager:
                guard let manager else { continue }
                var view = manager.look()
                view.complaints = manager.complaints
                reports.tell(of: manager, in: engine.phase, logger)
                engine.handle(.manager(view), at: Clock.now())
            case .manage(let number, let chores):
                if let manager { steps.begin(chores, number, on: manager) }
            case .configure(let setting): manager?.configure(setting)
            case .log(let line): logger.log(line)
            }
        }
    }

    private mutating func execute(_ output: ActiveNode.Output) {
        guard let parts = node?.parts else { return }
        switch output {
        case .link(let output):
            guard let link = node?.link else { return }
            link.serve(parts.node.member?.address ?? "", at: manager?.localEndpoint)
            link.perform(output)
            if case .answerCall(let id, let request, _) = output {
                let (handlers, calls) = (steps.calls, link.calls)
                Task { await handlers.answer(id, request, by: calls) }
            }
        case .storeSwarm(let swarm): node?.writer?.begin { try $0?.store(swarm) }
        case .storeTasks(let tasks): node?.writer?.begin { try $0?.store(tasks) }
        case .storeChanges(let changes, let statuses, let tasks):
            node?.writer?.begin { try $0?.store(statuses, after: changes, of: tasks) }
        case .storeAll(let orders):
            node?.writer?.begin { stored in
                if let swarm = orders.swarm { try stored?.store(swarm) }
                if let tasks = orders.assignment { try stored?.store(tasks) }
            }
        case .publish(let orders): parts.node.orders.publish(orders)
        case .work(let output): parts.agent?.perform(output)
        case .network(let job): parts.begin(job)
        case .look:
            var facts = parts.facts
            facts.tls = tls
            engine.handle(.node(.facts(facts)), at: Clock.now())
        case .log(let line): logger.log(line)
        }
    }

    private mutating func store(_ member: Member) {
        lastStore = Task { [earlier = lastStore, folder, inbox = steps.inbox] in
            await earlier?.value
            do {
                try await onThread { try folder.write(member) }
                inbox.post(.input(.stored(nil)))
            } catch {
                inbox.post(.input(.stored(NodeFault(error))))
            }
        }
    }

    private func renew(_ member: Member) {
        do {
            if member.isManager { try manager?.renew(member.identity) }
        } catch {
            logger.error(
                "the manager does not use the node's new certificate",
                metadata: ["why": "\(error)"]
            )
        }
    }

    // MARK: Steps

    private mutating func begin(_ id: NodeLifecycle.StepID, _ next: NodeStep) {
        let (parts, running) = (node?.parts, manager)
        switch next {
        case .startNode(let member): return start(id, member.id, member)
        case .startRemoval(let node): return start(id, node, nil)
        case .stopNode:
            node?.writer?.close(with: parts?.node.orders.value.assignment)
            node = nil
        case .stopManager: manager = nil
        default: break
        }
        step = (id, steps.begin(next, id, manager: running, parts: parts))
    }

    /// Starts a node on this thread, which its link belongs to.
    private mutating func start(_ number: NodeLifecycle.StepID, _ id: NodeID, _ member: Member?) {
        let result: Result<NodeStep.Outcome, NodeFault>
        do {
            let link = try member.map {
                try ManagerLink($0.identity.port, wakingOn: steps.inbox.signal)
            }
            let post: @Sendable (ActiveNode.Input) -> Void = { [inbox = steps.inbox] in
                inbox.post(.node($0, number))
            }
            let writer = member.map { _ in OrderWriter(in: folder, post: post) }
            let orders = writer?.orders ?? NodeOrders()
            let (machine, watched) = (steps.settings.facts, Watched(orders))
            let containers = NodeContainers(
                AgentNode(id: id, hostname: machine.name, platform: machine.platform),
                watched,
                folder,
                steps.settings.tasks,
                logger
            ) {
                if member != nil { post(.work(.standalone($0))) }
            }
            let running = RunningNode(
                id: id,
                member: member,
                orders: watched,
                calls: steps.calls,
                containers: containers,
                post: post
            )
            node = Running(
                number: number,
                parts: NodeParts(running, steps.settings, steps.machine),
                link: link,
                writer: writer
            )
            tls = member.flatMap { try? NodeDescription.TLS($0.identity) }
            result = .success(.orders(orders))
        } catch {
            result = .failure(NodeFault(error))
        }
        engine.handle(.ended(number, result, hasLog: folder.hasLog), at: Clock.now())
    }
}

extension Logger {
    /// Writes a line of an engine.
    package func log(_ line: NodeLog) {
        let level: Level =
            switch line.level {
            case .info: .info
            case .warning: .warning
            case .error: .error
            }
        log(level: level, "\(line.text)", metadata: line.why.map { ["why": "\($0)"] })
    }
}
