import Base
import SwarmCore

/// The cost of placing 100,000 tasks of one service on 1,000 nodes.
///
/// The tasks are created, allocated and assigned in entries of 2,000 commands: without a reader,
/// and with one that keeps each state until the next, as a leader does.
enum PlacementCost {
    private static let tasks = 100_000
    private static let perEntry = 2_000

    static func run() {
        for (isOnNetwork, isRead) in [(false, false), (true, false), (true, true)] {
            let place =
                (isOnNetwork ? "on a network" : "on no network") + (isRead ? ", read" : "")
            var bench = StateBench(nodes: 1_000)
            if isOnNetwork { bench.makeNetwork(block: "10.4.0.0/15") }
            bench.makeService(replicas: UInt64(tasks))
            var total = apply(bench.newTasks(tasks), to: &bench, isRead)
            report("\(tasks) tasks \(place), made", each(total), "ns each")
            var choosing: UInt64 = 0
            var giving: UInt64 = 0
            while true {
                let start = processorTime()
                let commands = Allocator.proposals(
                    for: bench.store.state,
                    at: bench.time,
                    commandsMax: perEntry
                )
                choosing += processorTime() - start
                if commands.isEmpty { break }
                giving += apply(commands, to: &bench, isRead)
            }
            report("  addresses chosen", each(choosing), "ns each")
            report("  and given", each(giving), "ns each")
            let assignments = bench.tasks.enumerated().map { place, task in
                Command.assign(task, bench.nodes[place % bench.nodes.count], [])
            }
            let assigning = apply(assignments, to: &bench, isRead)
            report("  assigned", each(assigning), "ns each")
            total += choosing + giving + assigning
            report("  all of it", each(total), "ns each", goal: "<= 3,000")
            if isRead { turns(&bench) }
        }
    }

    /// Measures a turn that finds one new task or none, while all others are placed.
    private static func turns(_ bench: inout StateBench) {
        // The nodes of the tasks get their load balancer addresses first.
        while true {
            let commands = Allocator.proposals(for: bench.store.state, at: bench.time)
            if commands.isEmpty { break }
            bench.apply(commands)
        }
        let count: UInt64 = 1_000
        var spent: UInt64 = 0
        for _ in 0..<count {
            for command in bench.newTasks(1) { bench.apply(command) }
            let start = processorTime()
            let commands = Allocator.proposals(for: bench.store.state, at: bench.time)
            spent += processorTime() - start
            precondition(commands.count == 1, "\(commands.count) proposals")
            bench.apply(commands)
        }
        report("  a turn of the allocator for one new task", spent / count, "ns")
    }

    private static func each(_ time: UInt64) -> UInt64 { time / UInt64(tasks) }

    private static func apply(
        _ commands: [Command],
        to bench: inout StateBench,
        _ isRead: Bool
    ) -> UInt64 {
        var spent: UInt64 = 0
        for start in stride(from: 0, to: commands.count, by: perEntry) {
            let entry = Array(commands[start..<min(start + perEntry, commands.count)])
            let held = isRead ? bench.store.state : nil
            let before = processorTime()
            withExtendedLifetime(held) { bench.apply(entry) }
            spent += processorTime() - before
        }
        return spent
    }
}
