import Base
import Configuration
import Gossip
import GossipNode
import LinuxSystem
import Logging
import Node
import Synchronization
import Waiting

/// Drives the engine `GossipLifecycle`, which decides which gossip the daemon runs.
///
/// A member of a swarm calls `enter` before it adds sandboxes and endpoints of tasks, and again with
/// each change of keys or managers.
actor GossipControl {
    nonisolated let loop: ControlLoop
    /// Changes whenever the members or their notes may have.
    nonisolated let memberNews = Watched(())
    let logger: Logger
    /// As at the daemon's start; a reload changes only the seeds.
    private(set) var configuration: Configuration
    private(set) var engine = GossipLifecycle()
    private(set) var hasEnded = false
    nonisolated private let note = Mutex(GossipNote(ports: .starting))
    nonisolated private let running = Mutex<GossipService?>(nil)
    private var waiters: [UInt64: CheckedContinuation<GossipLifecycle.Answer, Never>] = [:]
    private var commandCount: UInt64 = 0
    private var timer: Task<Void, any Error>?

    init(_ configuration: Configuration, loop: ControlLoop, logger: Logger) {
        self.configuration = configuration
        self.loop = loop
        self.logger = logger
    }

    /// The gossip that runs now; nil without any.
    nonisolated var service: GossipService? { running.withLock { $0 } }

    /// Replaces the gossip that runs, and returns the one before.
    @discardableResult
    nonisolated func publish(_ new: GossipService?) -> GossipService? {
        let old = running.withLock { service in
            defer { service = new }
            return service
        }
        note.withLock { show($0) }
        return old
    }

    /// What this node tells the members of its swarm.
    nonisolated var announced: GossipNote { note.withLock { $0 } }

    /// Changes that, also for later runs of its gossip.
    nonisolated func announce(_ change: (inout GossipNote) -> Void) {
        note.withLock { note in
            let old = note
            change(&note)
            if note != old { show(note) }
        }
    }

    nonisolated private func show(_ note: GossipNote) {
        service?.announce(note)
        memberNews.publish(())
    }

    /// Starts the configured gossip, if there is one.
    func begin() async throws(StartupError) { try await require(.begin) }

    /// Joins the nodes that only the new configuration names, since any join ends a `waggle leave`.
    func reload(_ fresh: Configuration) async {
        guard let old = configuration.gossip?.join, let seeds = fresh.gossip?.join else { return }
        configuration.gossip?.join = seeds
        if !seeds.allSatisfy(old.contains) { _ = await ask(.reload) }
    }

    /// Replaces the gossip by that of a swarm; later calls change its keys, seeds and networks.
    ///
    /// Throws if the address cannot be bound or no key is valid. The configured gossip then goes on.
    func enter(_ swarm: SwarmGossip) async throws(StartupError) { try await require(.enter(swarm)) }

    /// Leaves the swarm's gossip and starts the configured one.
    func leave() async {
        _ = await ask(.leaveSwarm)
        announce { $0.ports = .starting }
        try? await loop.perform { $0.gossip.readers.destinations = { _, _ in } }
    }

    /// Ends gossip with the daemon, without waiting for a command's turn.
    ///
    /// A member of a swarm does not leave, because its containers live on.
    func end(isLeaving: Bool) async {
        hasEnded = true
        timer?.cancel()
        guard let service = running.withLock({ $0.take() }) else { return }
        await service.end(isLeaving: isLeaving && !service.isOfSwarm)
    }

    /// Returns when the command has had its turn.
    func ask(_ command: GossipLifecycle.Command) async -> GossipLifecycle.Answer {
        await withCheckedContinuation { waiter in
            commandCount += 1
            waiters[commandCount] = waiter
            engine.handle(.command(commandCount, command), at: Clock.now())
            obey()
        }
    }

    private func require(_ command: GossipLifecycle.Command) async throws(StartupError) {
        guard case .refused(let fault) = await ask(command) else { return }
        let why = fault.complaint
        throw StartupError(why.cause, fix: why.fix, isConfiguration: fault == .configuration(why))
    }

    private func obey() {
        while let output = engine.next() {
            switch output {
            case .answer(let id, let answer):
                waiters.removeValue(forKey: id)?.resume(returning: answer)
            case .step(let step):
                Task {
                    let result = await outcome(of: step)
                    engine.handle(.ended(result), at: Clock.now())
                    obey()
                }
            }
        }
        timer?.cancel()
        guard let due = engine.nextWake?.moment, !hasEnded else { return }
        timer = Task {
            try await Task.sleep(for: .milliseconds(due.milliseconds(since: Clock.now()) + 1))
            engine.wake(at: Clock.now())
            obey()
        }
    }
}
