import Base

/// One run of a cluster: its start, its faults and what is measured.
package struct Episode: Sendable {
    package enum Beginning: Hashable, Sendable {
        /// Every node knows every other.
        case formed
        /// Nodes exist only once a fault starts them.
        case empty
    }

    package var nodes: Int
    /// How many nodes exist from the beginning if the cluster is formed.
    package var formed: Int
    package var seed: UInt64
    package var beginning = Beginning.formed
    /// Milliseconds of virtual time.
    package var milliseconds: UInt64
    /// Faults, in milliseconds from the start; sorted by time.
    package var faults: [(at: UInt64, fault: Fault)] = []
    /// Nodes that are impaired at some time.
    ///
    /// Verdicts by them and about them are counted separately.
    package var degraded: Set<Int> = []
    /// Whether the cluster must be whole at the end.
    package var healsAtEnd = true
    /// Whether the number of members that each node knows is checked every second.
    package var watchesViews = false
    /// Whether probes and push/pulls are turned off, so that the run follows a single broadcast.
    package var isQuiet = false

    /// Whether the run follows a blocked node like a crashed one.
    package var followsBlocked = false
    /// Extra milliseconds for rules that find lost members again.
    ///
    /// The run ends as soon as every node knows every other.
    package var graceMilliseconds: UInt64 = 0
    /// Whether the run ends as soon as every node knows every other.
    package var stopsWhenFull = false

    package init(nodes: Int, seed: UInt64, milliseconds: UInt64) {
        self.nodes = nodes
        formed = nodes
        self.seed = seed
        self.milliseconds = milliseconds
    }

    package mutating func add(_ fault: Fault, at milliseconds: UInt64) {
        faults.append((milliseconds, fault))
    }

    /// Sorts the faults by time; faults of the same time stay in the order in which they were
    /// added.
    package mutating func arrange() {
        let order = faults.indices.sorted {
            faults[$0].at != faults[$1].at ? faults[$0].at < faults[$1].at : $0 < $1
        }
        faults = order.map { faults[$0] }
    }

    /// Runs the episode with one set of rules.
    ///
    /// Returns the measurements and the faults that happened.
    package func run(by preset: Preset) -> (seen: Observations, faults: FaultCounts) {
        GossipWorld(self, preset).run()
    }
}
