import Gossip

/// A comparison of the compact cluster with the full one: both run a scenario, and their
/// measurements are compared.
///
/// Times are compared as distributions, by `KolmogorovSmirnov`; the shares of crashes and
/// broadcasts that some node missed, by a test of two proportions at 1 %; bytes, by their ratio.
/// The compact cluster uses the seeds after those of the full one, so that the samples are
/// independent.
package struct Equivalence: Sendable {
    /// The allowed difference in bytes, in thousandths: both sides estimate the compression
    /// ratio.
    package static let bytesThousandths: UInt64 = 50
    /// 1 % of a normal distribution lies beyond 2.576.
    ///
    /// This is its square, in thousandths.
    private static let squareOfTail: UInt64 = 6635

    /// One figure of both clusters.
    package struct Comparison: Sendable {
        package let preset: String
        package let name: String
        /// Medians in milliseconds, numbers of cases, or bytes per node and second.
        package let full: UInt64
        package let compact: UInt64
        /// The distance between the two and the largest allowed one, in the unit of the test.
        package let distance: UInt64
        package let critical: UInt64
        package let counts: (full: Int, compact: Int)

        package var holds: Bool { distance <= critical }
    }

    package let scenario: Scenario
    package let sizes: Scenario.Sizes
    package let seed: UInt64
    package let nodes: Int
    package let virtualSeconds: UInt64
    package let faults: FaultCounts
    package let comparisons: [Comparison]

    /// Runs `seeds` seeds from `seed` on with the full cluster, and as many after them with the
    /// compact one.
    package init(
        _ scenario: Scenario,
        _ sizes: Scenario.Sizes,
        seed: UInt64,
        seeds: Int,
        presets: [Preset]
    ) {
        self.scenario = scenario
        self.sizes = sizes
        self.seed = seed
        var virtualSeconds: UInt64 = 0
        var faults = FaultCounts()
        var totals: [[Observations]] = []
        for model in Model.allCases {
            var total = presets.map { _ in Observations() }
            let first = model == .full ? seed : seed &+ UInt64(seeds)
            for number in 0..<UInt64(seeds) {
                let report = RunReport(
                    scenario,
                    sizes,
                    seed: first &+ number,
                    presets: presets,
                    model: model
                )
                virtualSeconds += report.virtualSeconds
                faults.add(report.faults)
                for index in presets.indices { total[index].add(report.results[index].seen) }
            }
            totals.append(total)
        }
        nodes = sizes.nodes ?? scenario.nodesUsual
        self.virtualSeconds = virtualSeconds
        self.faults = faults
        comparisons = presets.indices.flatMap { index in
            Self.compare(presets[index].name, totals[0][index], totals[1][index])
        }
    }

    package var isGood: Bool { !comparisons.isEmpty && comparisons.allSatisfy(\.holds) }

    // MARK: Comparing

    private static func compare(
        _ preset: String,
        _ full: Observations,
        _ compact: Observations
    ) -> [Comparison] {
        let times: [(String, (Observations) -> Samples)] = [
            ("first suspicion", \.firstSuspicion), ("first drain", \.firstDegradation),
            ("drained at half", \.halfDegraded), ("first dead", \.firstDead),
            ("then dead at half", \.dead50), ("then dead at 99 %", \.dead99),
            ("then dead everywhere", \.deadEverywhere), ("told to half", \.reached50),
            ("told to 99 %", \.reached99), ("told to all", \.reachedAll),
        ]
        var out: [Comparison] = []
        for (name, value) in times {
            let (left, right) = (value(full), value(compact))
            // Cases that only one side has are compared below, among the missed ones.
            guard !left.isEmpty, !right.isEmpty else { continue }
            let test = KolmogorovSmirnov(left, right)
            out.append(
                Comparison(
                    preset: preset,
                    name: name,
                    full: left.quantile(thousandths: 500) / 1000,
                    compact: right.quantile(thousandths: 500) / 1000,
                    distance: test.distance,
                    critical: test.critical,
                    counts: (test.leftCount, test.rightCount)
                )
            )
        }
        out += [
            share(
                preset,
                "crashes missed",
                (full.crashesMissed, full.crashes),
                (compact.crashesMissed, compact.crashes)
            ),
            share(
                preset,
                "broadcasts missed",
                (full.broadcastsMissed, full.broadcasts),
                (compact.broadcastsMissed, compact.broadcasts)
            ),
        ].compactMap { $0 }
        let bytes: [(String, (Observations) -> UInt64)] = [
            ("bytes of probes", \.probeBytes), ("bytes of gossip", \.gossipBytes),
            ("bytes of exchanges", \.pushPullBytes),
        ]
        for (name, value) in bytes {
            if let ratio = ratio(preset, name, full, compact, value) { out.append(ratio) }
        }
        return out
    }

    /// Compares two proportions, by the square of their difference over its variance.
    private static func share(
        _ preset: String,
        _ name: String,
        _ full: (hits: Int, of: Int),
        _ compact: (hits: Int, of: Int)
    ) -> Comparison? {
        guard full.of > 0, compact.of > 0 else { return nil }
        let hits = full.hits + compact.hits
        let all = full.of + compact.of
        let difference = UInt64(abs(full.hits * compact.of - compact.hits * full.of))
        // (p - q)^2 / (r (1 - r) (1/n + 1/m)), where r is the proportion of both together.
        let variance = UInt64(hits * (all - hits))
        let scale = UInt64(full.of * compact.of)
        let square =
            variance == 0 ? 0 : difference * difference / scale * UInt64(all) * 1000 / variance
        return Comparison(
            preset: preset,
            name: name,
            full: UInt64(full.hits),
            compact: UInt64(compact.hits),
            distance: square,
            critical: squareOfTail,
            counts: (full.of, compact.of)
        )
    }

    private static func ratio(
        _ preset: String,
        _ name: String,
        _ full: Observations,
        _ compact: Observations,
        _ value: (Observations) -> UInt64
    ) -> Comparison? {
        func rate(_ seen: Observations) -> UInt64 {
            let seconds = max(1, seen.nodeTime / 1_000_000_000)
            return value(seen) * 1000 / seconds
        }
        let (left, right) = (rate(full), rate(compact))
        // A rate below one byte is noise.
        guard max(left, right) >= 1000 else { return nil }
        let apart = left > right ? left - right : right - left
        return Comparison(
            preset: preset,
            name: name,
            full: left / 1000,
            compact: right / 1000,
            distance: 10_000 * apart / max(1, max(left, right)),
            critical: 10 * bytesThousandths,
            counts: (full.runs, compact.runs)
        )
    }

    // MARK: Report

    /// The report for `--json`.
    package var document: Figure {
        let happened = faults.happened.map { ($0.0.rawValue, Figure.number($0.1)) }
        let checks: [(String, Figure)] = [
            ("checked", .number(UInt64(comparisons.count))),
            ("violations", .number(UInt64(comparisons.count { !$0.holds }))),
        ]
        let figures = comparisons.map { comparison in
            Figure.group([
                ("preset", .text(comparison.preset)), ("name", .text(comparison.name)),
                ("full", .number(comparison.full)), ("compact", .number(comparison.compact)),
                ("fullCount", .number(UInt64(comparison.counts.full))),
                ("compactCount", .number(UInt64(comparison.counts.compact))),
                ("distance", .number(comparison.distance)),
                ("critical", .number(comparison.critical)),
            ])
        }
        return .group([
            ("scenario", .text(scenario.rawValue)), ("model", .text("both")),
            ("seed", .number(seed)), ("nodes", .number(UInt64(nodes))),
            ("virtualSeconds", .number(virtualSeconds)),
            ("lossPercent", .number(UInt64(sizes.loss))), ("faults", .group(happened)),
            ("invariants", .group([("modelsAgree", .group(checks))])),
            ("figures", .list(figures)),
        ])
    }
}
