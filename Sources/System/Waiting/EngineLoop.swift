package import Base
import LinuxSystem

/// Runs a pure engine in one task, and the work that it asks for in others.
package struct EngineLoop<Driven: Engine>: Sendable where Driven.Input: Sendable {
    private let inbox = Watched([Driven.Input]())

    /// A loop that does not run yet.
    package init() {}

    /// Passes an input to the engine, from any thread.
    package func post(_ input: Driven.Input) { inbox.change { $0.append(input) } }

    /// Runs until its task is cancelled or `perform` returns false, and then cancels the work.
    package func run(
        _ engine: Driven,
        perform: (Driven.Output, inout DiscardingTaskGroup) -> Bool
    ) async {
        var engine = engine
        await withDiscardingTaskGroup { group in
            defer { group.cancelAll() }
            while !Task.isCancelled {
                var inputs: [Driven.Input] = []
                inbox.change { swap(&inputs, &$0) }
                for input in inputs { engine.handle(input, at: Clock.now()) }
                engine.wakeIfDue(at: Clock.now())
                while let output = engine.next() {
                    guard perform(output, &group) else { return }
                }
                await inbox.wait(until: engine.nextWake?.moment ?? .distantFuture) { !$0.isEmpty }
            }
        }
    }
}
