package import Base
package import SwarmCore

/// Keeps the doctor's findings about one machine on that node's list of problems.
package struct MachineWatch: Sendable {
    /// For so long after a query has failed, the node counts as needing an upstream.
    private static let needMilliseconds: UInt64 = 600_000
    private static let periodMilliseconds: UInt64 = 50_000

    /// What a manager says of a filling disk; the machine's own finding says more.
    package static let fillingJournal = Complaint(
        "this manager's disk is nearly full, so it leads only if no other can",
        fix: "free space on the disk of the state directory"
    )

    /// What is listed.
    package private(set) var problems: [Problem] = []
    /// What has failed once; a lost datagram or a tool that is being upgraded is no problem yet.
    private var suspects: [Problem] = []
    private var due: Moment?
    private var neededUntil = Moment.zero
    private var upstreamFailures: UInt64 = 0

    /// Begins without findings.
    package init() {}

    /// Whether to read the machine now.
    package mutating func isDue(at now: Moment) -> Bool {
        due = due ?? now.advanced(milliseconds: 15_000)
        return due ?? now <= now
    }

    /// Notes that a client has got SERVFAIL.
    package mutating func noteNeed(at now: Moment) {
        neededUntil = now.advanced(milliseconds: Self.needMilliseconds)
    }

    /// Whether a node without any working upstream has a problem.
    package func needsUpstream(at now: Moment) -> Bool { now < neededUntil }

    /// The host's own name servers get no query of Waggle's while nothing points to them.
    package mutating func wantsUpstreamProbes(isConfigured: Bool, failures: UInt64) -> Bool {
        defer { upstreamFailures = failures }
        return isConfigured || failures != upstreamFailures
            || (problems + suspects).contains { $0.kind == .upstreams }
    }

    /// Takes what was just read; `isMember`: whether the node is in a swarm, and so needs its tools.
    package mutating func note(_ machine: MachineState, isMember: Bool, at now: Moment) {
        let kinds: [Finding.Check: Problem.Kind] = [
            .upstreams: .upstreams, .disk: .disk, .tables: .tables, .tools: .tools,
            .engine: .engine, .subnets: .subnets,
        ]
        let found = machine.findings(of: "").filter { isMember || $0.check != .tools }.compactMap {
            finding in
            kinds[finding.check].map { Problem($0, "\(finding.problem)", fix: finding.fix) }
        }
        let earlier = problems + suspects
        suspects = found.filter { [.upstreams, .tools].contains($0.kind) && !earlier.contains($0) }
        problems = found.filter { !suspects.contains($0) }
        due = now.advanced(
            milliseconds: found.isEmpty ? Self.periodMilliseconds : suspects.isEmpty ? 15_000 : 0
        )
    }

    /// The node's other problems with these, and each fact once.
    package func adding(to listed: [Problem], at now: Moment) -> [Problem] {
        let isFilling = problems.contains { $0.kind == .disk }
        return listed.filter { $0.kind != .noUpstreams || needsUpstream(at: now) }
            .filter { !isFilling || $0.complaint != Self.fillingJournal }
            + problems.filter { $0.kind != .disk || !listed.contains { $0.kind == .noDisk } }
    }
}
