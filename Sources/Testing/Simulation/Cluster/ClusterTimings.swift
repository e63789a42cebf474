import Base

/// The speed and reliability of the managers' log and of the machines in one run.
struct ClusterTimings: Sendable {
    /// The longest time to commit an entry, in nanoseconds.
    private var latencyMax: UInt64 = 10_000_000
    private var electionMax: UInt64 = 1_500_000_000
    private var skewMax: UInt64 = 0
    /// How many of the leader's proposals are refused.
    private(set) var refusedPercent: UInt32 = 0
    /// How often the leader is notified without a list of the changes.
    private(set) var forgetfulPercent: UInt32 = 0
    /// How often a report arrives a second time, up to 3 s late.
    private(set) var lateReportPercent: UInt32 = 0
    /// How many tasks need their full grace period to stop.
    private(set) var stubbornPercent: UInt32 = 0
    /// The average milliseconds between random events.
    private(set) var gapMilliseconds: UInt64 = 10_000
    /// Milliseconds that a node needs to pull an image.
    private(set) var pullMilliseconds: ClosedRange<UInt64> = 200...1500

    init(isWild: Bool, _ generator: inout SeededGenerator) {
        guard isWild else { return }
        latencyMax = generator.pick([1_000_000, 10_000_000, 100_000_000, 2_000_000_000]) ?? 0
        electionMax = generator.pick([100_000_000, 1_500_000_000, 20_000_000_000]) ?? 0
        skewMax = generator.pick([0, 50_000_000, 3_000_000_000]) ?? 0
        refusedPercent = generator.pick([0, 0, 5]) ?? 0
        forgetfulPercent = generator.pick([0, 2, 50]) ?? 0
        lateReportPercent = generator.pick([0, 10]) ?? 0
        stubbornPercent = generator.pick([0, 10]) ?? 0
        gapMilliseconds = generator.pick([500, 3000, 10_000, 30_000]) ?? 10_000
        pullMilliseconds = generator.pick([1...5, 200...1500, 1000...30_000]) ?? 1...5
    }

    func latency(_ generator: inout SeededGenerator) -> UInt64 {
        500_000 + generator.within(0...latencyMax)
    }

    func election(_ generator: inout SeededGenerator) -> UInt64 {
        50_000_000 + generator.within(0...(electionMax / 1000)) * 1000
    }

    /// How far the wall clock of another manager is ahead or behind.
    func skew(_ generator: inout SeededGenerator) -> Int64 {
        Int64(generator.within(0...(2 * skewMax / 1000)) * 1000) - Int64(skewMax)
    }

    /// Small clusters find the most bugs.
    func resize(_ plan: inout ClusterPlan, _ generator: inout SeededGenerator) {
        plan.nodes = Int(generator.within(1...9))
        plan.services = Int(generator.within(1...5))
        plan.tasks = Int(generator.within(1...30))
        plan.seconds = generator.within(20...200)
        plan.strategy = generator.pick([.spread, .spread, .binpack, .random]) ?? .spread
    }
}
