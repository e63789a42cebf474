import Base
import Names
import SwarmCore

/// What the checks of this node's endpoints have found.
extension Reports {
    /// One problem for each name that leads only to failing endpoints, and one for checks that run late.
    static func failingChecks(_ state: borrowing ControlState) -> [Problem] {
        let checks = state.upkeep.checks
        let names = state.registry.failingNames(of: checks.failingIDs)
        var problems = names.prefix(20).map { name, endpoint in
            Problem(
                .sandbox,
                "the name \(name) on \(endpoint.network) leads only to endpoints that fail their checks, such as \(endpoint.id): \(endpoint.health?.output ?? "")",
                fix: "start one of their servers, or correct the check with 'waggle endpoint add'"
            )
        }
        if names.count > problems.count {
            problems.append(
                Problem(
                    .sandbox,
                    "\(names.count - problems.count) more names lead only to endpoints that fail their checks",
                    fix: "see 'waggle endpoint ls'"
                )
            )
        }
        if checks.isBehind {
            problems.append(
                Problem(
                    .sandbox,
                    "checks of endpoints run late, because \(checks.probesMax) probes wait for an answer at a time",
                    fix: "remove endpoints that time out, or give them a longer --check-interval"
                )
            )
        }
        return problems
    }
}
