import Base
import SwarmCore

/// The cost of the cluster's state on one core: updates, queries, snapshots and allocation.
///
/// Runs everything by default. `state`, `scheduling` or `leading` selects a part, and a number the
/// count of tasks in the state. Ids are as random as Swarm's, from a fixed seed.
enum ModelBenchmarks {
    static func main() throws {
        let argument = Benchmarks.arguments.dropFirst().first
        let count = argument.flatMap { Int($0) }
        // This part comes first, while the process has allocated little memory.
        if argument == nil || argument == "state" || count != nil {
            print("the cluster's state, one core")
            try StateCost.run(tasks: count ?? 1_000_000)
            AddressCost.run()
            PlacementCost.run()
            MemoryCost.run()
        }
        if argument == nil || argument == "scheduling" {
            print("tasks come to nodes, one core")
            SchedulingCost.run()
        }
        if argument == nil || argument == "leading" {
            print("a leader's own work, one core")
            LeadingCost.run()
        }
    }
}
