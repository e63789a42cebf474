package import Agent
import Base
import LinuxSystem
package import SwarmCore
import Synchronization

/// An agent with its engine `Work`, and no session: a test gives it tasks and gets its reports.
package final class LoneAgent: Sendable {
    private let agent: Agent
    /// Nil is a tick of the clock.
    private let inputs: AsyncStream<Work.Input?>
    private let inbox: AsyncStream<Work.Input?>.Continuation
    private let isEmpty = Atomic(false)

    init(socketPath: String, node: AgentNode, host: any TaskHost) {
        let (inputs, inbox) = AsyncStream.makeStream(of: Work.Input?.self)
        self.inputs = inputs
        self.inbox = inbox
        agent = Agent(socketPath: socketPath, node: node, host: host) { inbox.yield($0) }
    }

    package var status: Agent.Status { agent.status }
    package var engine: EngineClient? { agent.engine }

    package func log(of task: SwarmTask, _ query: LogOptions) async throws(EngineFault) -> TaskLog {
        try await agent.log(of: task, query)
    }

    func post(_ input: Work.Input) { inbox.yield(input) }

    /// Removes all containers, as a node that leaves its swarm does; returns whether all are gone.
    package func leave(timeoutMilliseconds: Int) async -> Bool {
        isEmpty.store(false, ordering: .relaxed)
        post(.leave)
        let end = ContinuousClock.now + .milliseconds(timeoutMilliseconds)
        while !isEmpty.load(ordering: .relaxed) {
            // Polls, because the engine announces no end; a cancellation ends the wait.
            guard ContinuousClock.now < end, (try? await Task.sleep(for: .milliseconds(10))) != nil
            else { return false }
        }
        return true
    }

    /// Works until it is cancelled.
    func run(_ rules: Work.Rules, report: ([TaskStatusReport]) -> Void) async {
        let watch = Task { await agent.run() }
        let ticks = Task { [inbox] in
            // Wakes the engine for its timers, until this task is cancelled.
            while (try? await Task.sleep(for: .milliseconds(10))) != nil { inbox.yield(nil) }
        }
        var work = Work(rules)
        for await input in inputs {
            let now = Clock.now()
            if let input { work.handle(input, at: now) } else { work.wakeIfDue(at: now) }
            while let output = work.next() {
                guard case .report(let number, let reports) = output else {
                    agent.perform(output)
                    continue
                }
                let calendar = Timestamp(nanoseconds: Clock.unixSeconds() * 1_000_000_000)
                report(reports.map { $0.stamped(calendar, at: now) })
                work.handle(.reported(number), at: now)
            }
            isEmpty.store(work.isEmpty, ordering: .relaxed)
        }
        ticks.cancel()
        watch.cancel()
        await watch.value
    }
}
