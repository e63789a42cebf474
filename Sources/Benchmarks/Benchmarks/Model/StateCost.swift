import Base
import ClusterWire
import SwarmCore

/// The cost of a cluster with very many tasks.
enum StateCost {
    static func run(tasks count: Int) throws {
        var bench = StateBench(nodes: 1_000)
        bench.makeNetwork(block: "20.0.0.0/8")
        let before = memoryInUse()
        let perService = 1_000
        for _ in 0..<(count / perService) {
            bench.makeService(replicas: UInt64(perService))
            bench.makeTasks(perService)
        }
        while true {
            let commands = Allocator.proposals(for: bench.store.state, at: bench.time)
            if commands.isEmpty { break }
            for command in commands { bench.apply(command) }
        }
        let tasks = bench.tasks
        let shuffled = order(of: tasks)
        for (place, task) in tasks.enumerated() {
            bench.apply(.assign(task, bench.nodes[place % bench.nodes.count], []))
        }
        update(&bench, shuffled, "each by itself", .accepted, perEntry: 1)
        update(&bench, shuffled, "in entries of 100", .preparing, perEntry: 100)
        update(&bench, shuffled, "in entries of 1,000", .running, perEntry: 1_000)
        let each = (memoryInUse() - before) / tasks.count
        report("memory of a task", each, "octets", goal: "<= 1,200")
        lookUp(bench, shuffled)
        try snapshot(&bench, shuffled)
    }

    /// Writes a snapshot in pieces while updates go on.
    private static func snapshot(_ bench: inout StateBench, _ tasks: [TaskID]) throws {
        var pieces: [[UInt8]] = []
        var rest = tasks[...]
        var spent: UInt64 = 0
        var updates: UInt64 = 0
        var updating: UInt64 = 0
        var writer = StateSnapshot.Writer(bench.store.state)
        while true {
            let start = processorTime()
            guard let piece = writer.next() else { break }
            spent += processorTime() - start
            pieces.append(piece)
            let other = processorTime()
            for _ in 0..<20 {
                guard let task = rest.popFirst() else { break }
                bench.apply(.setDesired(task, .shutdown))
                updates += 1
            }
            updating += processorTime() - other
        }
        let size = pieces.map(\.count).reduce(0, +)
        report("snapshot of all tasks", milliseconds(spent), "ms", goal: "<= 5,000 for 1,000,000")
        report("its size", size >> 20, "MiB")
        report("an update meanwhile", updating / max(updates, 1), "ns")
        let start = processorTime()
        var reader = StateReader()
        for piece in pieces { try reader.read(piece) }
        let state = try reader.finish()
        report(
            "restored",
            milliseconds(processorTime() - start),
            "ms",
            goal: "<= 5,000 for 1,000,000"
        )
        precondition(state.taskCount == tasks.count, "\(state.taskCount) restored")
    }

    private static func update(
        _ bench: inout StateBench,
        _ tasks: [TaskID],
        _ name: String,
        _ state: TaskState,
        perEntry: Int
    ) {
        // Looked up in advance, so that the tasks are not cached when they are written.
        let nodes = tasks.map { bench.store.state.find($0)?.value.node ?? .none }
        var status = TaskStatus(state: state, message: "started")
        status.container = ContainerStatus()
        status.container?.id = String(repeating: "0123456789abcdef", count: 4)
        var spent: UInt64 = 0
        // Commands are created in parts, as they would arrive.
        for start in stride(from: 0, to: tasks.count, by: 10_000) {
            status.time = bench.time
            let reports = (start..<min(start + 10_000, tasks.count)).map {
                Command.report(tasks[$0], nodes[$0], status)
            }
            let before = processorTime()
            if perEntry == 1 {
                for report in reports { bench.apply(report) }
            } else {
                for first in stride(from: 0, to: reports.count, by: perEntry) {
                    bench.apply(Array(reports[first..<min(first + perEntry, reports.count)]))
                }
            }
            spent += processorTime() - before
        }
        let rate = UInt64(tasks.count) * 1_000_000_000 / max(spent, 1)
        report("task updates, \(name)", rate, "/s", goal: ">= 300,000")
    }

    private static func lookUp(_ bench: StateBench, _ tasks: [TaskID]) {
        let state = bench.store.state
        var found = 0
        let start = processorTime()
        for task in tasks where state.find(task)?.value.id == task { found += 1 }
        let spent = processorTime() - start
        precondition(found == tasks.count, "\(found) found")
        report("look-up by id", spent / UInt64(tasks.count), "ns", goal: "<= 500")
        let names = state.allServices.map(\.name)
        let byName = processorTime()
        var count = 0
        while count < 1_000_000 {
            for name in names where state.findService(named: name) != nil { count += 1 }
        }
        report("look-up by name", (processorTime() - byName) / UInt64(count), "ns", goal: "<= 500")
    }

    /// Shuffles tasks, so that their order is unrelated to their ids.
    private static func order(of tasks: [TaskID]) -> [TaskID] {
        var generator = SeededGenerator(seed: 11)
        var tasks = tasks
        for place in stride(from: tasks.count - 1, to: 0, by: -1) {
            tasks.swapAt(place, Int(generator.next() % UInt64(place + 1)))
        }
        return tasks
    }
}
