import Base
import SwarmCore

/// The cost of allocating 65,000 addresses of one network to as many tasks.
enum AddressCost {
    static func run() {
        var bench = StateBench(nodes: 10)
        bench.makeNetwork(block: "10.4.0.0/15")
        bench.makeService(replicas: 65_000)
        bench.makeTasks(65_000)
        let state = bench.store.state
        let start = processorTime()
        let commands = Allocator.proposals(for: state, at: bench.time, commandsMax: 100_000)
        let spent = processorTime() - start
        var given = 0
        for command in commands {
            if case .allocateTask = command { given += 1 }
        }
        precondition(given == 65_000, "\(given) addresses")
        report("65,000 addresses chosen", milliseconds(spent), "ms", goal: "<= 50")
        let applied = processorTime()
        for command in commands { bench.apply(command) }
        report("the same checked and applied", milliseconds(processorTime() - applied), "ms")
        precondition(AllocationAudit(of: bench.store.state).findings.isEmpty, "the books are wrong")
    }
}
