package import Base
import DequeModule

/// Decides when this node probes its endpoints, and when one counts as failing.
///
/// The first probe decides at once, also after a restart. From then on, two failures in a row mark an
/// endpoint, and one pass clears the mark. The control thread tells it of changed endpoints and ended
/// probes, and carries out its outputs.
package struct CheckSchedule: Sendable {
    /// The most probes that one `wake` starts, so that commands do not wait long.
    package static let startsMax = 512
    /// A probe that waits longer than this for its turn is a problem.
    private static let lateMilliseconds: UInt64 = 10_000
    private static let timeoutSecondsMax = 5
    private static let failuresToMark = 2
    /// Probes start at multiples of this time, so that many share one wake-up.
    private static let gridMilliseconds: UInt64 = 250

    /// An action for the driver, each with the id of its endpoint.
    package enum Output: Hashable, Sendable {
        /// Start a probe, and call `finish` with its outcome.
        case probe(String, SocketEndpoint, EndpointCheck)
        case cancel(String)
        /// The endpoint's result has changed.
        case result(String, CheckResult)
    }

    private struct Subject: Sendable {
        let check: EndpointCheck
        let address: IPAddress
        var result: CheckResult?
        var failures = CheckSchedule.failuresToMark - 1
        /// When its running probe began.
        var began: Moment?
        /// Whether its running probe has had its outcome, and only reads on.
        var isDecided = false
    }

    /// The most probes at a time; the others wait their turn.
    package let probesMax: Int
    /// Whether probes start much later than they should, because so many others hang.
    package private(set) var isBehind = false
    private var subjects: [String: Subject] = [:]
    private var starts = Deadlines<String>()
    private var timeouts = Deadlines<String>()
    private var runningCount = 0
    private var outputs = Deque<Output>()

    /// Begins without endpoints.
    package init(probesMax: Int = startsMax) { self.probesMax = probesMax }

    /// The ids of the endpoints that have a check, in ascending order.
    package var ids: [String] { subjects.keys.sorted() }

    /// The same for those that fail it.
    package var failingIDs: [String] {
        subjects.filter { $0.value.result?.isFailing == true }.keys.sorted()
    }

    /// Takes an own endpoint that was added or changed; nil for one that was removed.
    package mutating func follow(_ id: String, _ endpoint: Endpoint?, at now: Moment) {
        if let known = subjects[id] {
            if known.check == endpoint?.check, known.address == endpoint?.addresses.first { return }
            if stop(id) != nil { outputs.append(.cancel(id)) }
            starts.clear(id)
            subjects[id] = nil
        }
        guard let check = endpoint?.check, let address = endpoint?.addresses.first else { return }
        subjects[id] = Subject(check: check, address: address, result: endpoint?.health)
        starts.set(id, at: now)
    }

    /// Takes the end of an endpoint's running probe; the outcome counts unless the probe has had one.
    package mutating func finish(_ id: String, _ outcome: ProbeOutcome) {
        decide(id, outcome)
        guard let began = stop(id), let check = subjects[id]?.check else { return }
        let due = began.milliseconds(since: .zero) + UInt64(check.intervalSeconds) * 1000
        starts.set(id, at: Moment.zero.advanced(milliseconds: due - due % Self.gridMilliseconds))
    }

    /// Takes the outcome of a probe that reads on until `finish` or its timeout.
    package mutating func decide(_ id: String, _ outcome: ProbeOutcome) {
        guard var subject = subjects[id], subject.began != nil, !subject.isDecided else { return }
        subject.isDecided = true
        let wasFailing = subject.result?.isFailing ?? false
        let result: CheckResult
        switch outcome {
        case .passed(let output):
            subject.failures = 0
            result = CheckResult(isFailing: false, output: output)
        case .failed(let output):
            subject.failures += 1
            result = CheckResult(
                isFailing: wasFailing || subject.failures >= Self.failuresToMark,
                output: output
            )
        case .unknown(let why):
            result = CheckResult(isFailing: wasFailing, output: "not checked: \(why)")
        }
        if result != subject.result { outputs.append(.result(id, result)) }
        subject.result = result
        subjects[id] = subject
    }

    /// Ends the probes that have taken too long, and starts those that are due.
    package mutating func wake(at now: Moment) {
        for id in timeouts.takeDue(at: now) {
            outputs.append(.cancel(id))
            finish(id, .failed("timed out"))
        }
        for id in starts.takeDue(at: now, limit: min(Self.startsMax, probesMax - runningCount)) {
            guard let subject = subjects[id] else { continue }
            subjects[id]?.began = now
            subjects[id]?.isDecided = false
            runningCount += 1
            let seconds = min(subject.check.intervalSeconds, Self.timeoutSecondsMax)
            timeouts.set(id, at: now.advanced(milliseconds: UInt64(seconds) * 1000))
            outputs.append(
                .probe(
                    id,
                    SocketEndpoint(address: subject.address, port: subject.check.port),
                    subject.check
                )
            )
        }
        isBehind =
            runningCount >= probesMax
            && now.milliseconds(since: starts.earliest() ?? now) > Self.lateMilliseconds
    }

    /// When to call `wake`; nil without checks.
    package mutating func nextWake() -> Moment? {
        let start = runningCount < probesMax ? starts.earliest() : nil
        return [start, timeouts.earliest()].compactMap(\.self).min()
    }

    /// Removes and returns the oldest output.
    package mutating func next() -> Output? { outputs.popFirst() }

    /// Forgets an endpoint's running probe, and returns when it began.
    private mutating func stop(_ id: String) -> Moment? {
        guard let began = subjects[id]?.began.take() else { return nil }
        runningCount -= 1
        timeouts.clear(id)
        return began
    }
}
