import Base

/// An action on tables, or on the cluster below them.
package enum TableStep: Hashable, Sendable {
    case fault(Fault)
    case attach(Int, network: Int)
    case detach(Int, network: Int)
    /// A node creates or updates records.
    case write(Int, [Int])
    case delete(Int, [Int])
    /// A restarted process writes its earlier records again.
    case rewrite(Int)
    /// A process announces that it will be back, then ends.
    case terminate(Int)
    /// Starts the counters. Earlier steps were preparation.
    case count
    /// From here on the oracle checks until every node has the expected records.
    case settle
}

/// One run of a cluster with tables: its start, its steps and what is measured.
package struct TableEpisode: Sendable {
    package var nodes: Int
    /// How many nodes exist from the beginning and know each other.
    package var formed: Int
    package var networks = 1
    package var seed: UInt64
    /// The number of records.
    package var records: Int
    /// The network of a record.
    package var network: @Sendable (Int) -> Int = { _ in 0 }
    /// How many nodes are attached to all networks from the beginning.
    package var attached: Int
    /// The owners of the records that all nodes have from the beginning.
    ///
    /// Higher numbers are written later.
    package var initial: [Int] = []
    /// Milliseconds of virtual time.
    package var milliseconds: UInt64
    /// In milliseconds from the start; sorted by time.
    package var steps: [(at: UInt64, step: TableStep)] = []
    /// Whether all nodes start at the same moment, so that their bulk syncs coincide.
    package var startsTogether = false
    /// Whether every node must have the expected records at the end.
    package var isJudged = true
    /// Whether the run ends as soon as every node has the expected records after `settle`.
    package var stopsWhenSettled = false
    /// Whether the run ends as soon as every node knows every other.
    package var stopsWhenFull = false

    package init(nodes: Int, records: Int, seed: UInt64, milliseconds: UInt64) {
        self.nodes = nodes
        formed = nodes
        attached = nodes
        self.records = records
        self.seed = seed
        self.milliseconds = milliseconds
    }

    package mutating func add(_ step: TableStep, at milliseconds: UInt64) {
        steps.append((milliseconds, step))
    }

    package mutating func add(_ fault: Fault, at milliseconds: UInt64) {
        steps.append((milliseconds, .fault(fault)))
    }

    /// Sorts the steps by time; steps of the same time stay in the order in which they were
    /// added.
    package mutating func arrange() {
        let order = steps.indices.sorted {
            steps[$0].at != steps[$1].at ? steps[$0].at < steps[$1].at : $0 < $1
        }
        steps = order.map { steps[$0] }
    }

    package func run(by preset: TablePreset) -> (seen: TableObservations, happened: Happenings) {
        TableWorld(self, preset).run()
    }
}
