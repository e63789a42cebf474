import Base
import HTTPAPI
import LinuxSystem
import NameServer
import Names

/// `GET top`: the busiest names, sandboxes and upstreams.
extension Reports {
    /// Maximum names in the report.
    private static let topNamesMax = 50

    static func top(_ state: borrowing ControlState) -> TopReport {
        let now = Clock.now()
        let counters = state.server.counters
        func sum(_ list: [WorkerCounters.Counter]) -> UInt64 {
            counters.reduce(0) { sum, own in list.reduce(sum) { $0 &+ own[$1] } }
        }
        let sample = state.server.nameSample
        var report = TopReport(
            atMicroseconds: now.nanoseconds / 1000,
            uptimeSeconds: Int(now.milliseconds(since: state.startedAt) / 1000),
            nameSample: sample,
            questions: sum([.datagramQueries, .streamQueries]),
            dropped: sum([
                .droppedShort, .droppedResponse, .droppedTooLong, .droppedSource, .droppedNoView,
                .repliesUnsent,
            ])
        )
        let workerTotals = WorkerTotals(state.server.look())
        report.names = workerTotals.names.prefix(topNamesMax).map { name in
            TopReport.Name(
                name: "\(name.name)",
                questions: name.count &* UInt64(sample),
                excess: name.excess &* UInt64(sample)
            )
        }
        report.failedNames = state.server.failingNames.prefix(topNamesMax).map {
            TopReport.Name(name: "\($0.name)", questions: $0.count, excess: 0)
        }
        report.sandboxes = tallies(state).map { name, tally in
            var sandbox = TopReport.Sandbox(name: name ?? "others")
            sandbox.questions = tally[.questions]
            sandbox.local = tally[.local]
            sandbox.cached = tally[.cached]
            sandbox.forwarded = tally[.forwarded]
            sandbox.nxDomain = tally[.nxDomain]
            sandbox.servFail = tally[.servFail]
            sandbox.refused = tally[.refused]
            return sandbox
        }.sorted { ($1.questions, $0.name) < ($0.questions, $1.name) }
        report.upstreams = workerTotals.upstreams.map { total in
            var upstream = TopReport.Upstream(
                address: total.upstream.address.text(scope: total.upstream.scope),
                sandbox: total.upstream.source.sandbox
            )
            upstream.isDown = total.isDown
            upstream.questions = total.asked
            upstream.replies = total.replies
            upstream.failures = total.failures
            upstream.roundTripMicroseconds = total.roundTripMicroseconds
            return upstream
        }
        return report
    }

    /// Counters of each sandbox by name; a last entry without a name contains the sandboxes that
    /// are counted together, if any.
    static func tallies(
        _ state: borrowing ControlState
    ) -> [(name: String?, tally: SandboxTally)] {
        var tallies: [(name: String?, tally: SandboxTally)] = []
        var areMore = false
        for (name, hosted) in state.keeper.sandboxes.sorted(by: { $0.key < $1.key }) {
            if let tally = state.server.tally(slot: hosted.slot) {
                tallies.append((name, tally))
            } else {
                areMore = true
            }
        }
        if areMore { tallies.append((nil, state.server.otherTally)) }
        return tallies
    }
}

extension Upstream.Source {
    /// The sandbox from whose namespace the upstream is asked.
    var sandbox: String? {
        switch self {
        case .host: nil
        case .sandbox(let name): name
        }
    }
}
