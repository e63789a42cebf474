import JSONWire
import LinuxSystem
import SwarmCore
import Synchronization

/// When the programs of containers with health checks started, until a check has judged them.
///
/// The engine also runs the checks while a container waits at its gate, and counts these.
final class ProgramStarts: Sendable {
    /// Docker's defaults.
    private static let interval: Int64 = 30_000_000_000
    private static let retries = 3

    /// Nanoseconds since 1970 by the containers' ids; the largest number for one that still waits.
    private let times = Mutex<[String: Int64]>([:])

    private static var now: Int64 {
        let (seconds, nanoseconds) = Clock.unixTime()
        return seconds * 1_000_000_000 + Int64(nanoseconds)
    }

    func hold(_ container: String) { times.withLock { $0[container] = .max } }
    func isHeld(_ container: String) -> Bool { times.withLock { $0[container] == .max } }
    func release(_ container: String) { times.withLock { $0[container] = Self.now } }
    func forget(_ container: String) { times.withLock { $0[container] = nil } }

    /// The health of an inspected container by the checks since its program's start.
    func health(of container: JSONValue, shown: ContainerSight.Health) -> ContainerSight.Health {
        guard shown != .unchecked, shown != .starting, let id = container["Id"]?.stringValue,
            let start = times.withLock({ $0[id] })
        else { return shown }
        let checks = (container["State"]?["Health"]?["Log"]?.arrayValue ?? []).filter { check in
            // A time that cannot be read must not hold the task back.
            start != .max
                && check["Start"]?.stringValue.flatMap { RFC3339.nanoseconds($0) } ?? start >= start
        }
        let isKnown =
            shown == .healthy
            ? checks.contains { $0["ExitCode"] == 0 }
            : !checks.isEmpty
                && Double(Self.now - start) >= Self.patience(container["Config"]?["Healthcheck"])
        guard isKnown else { return .outdated }
        forget(id)
        return shown
    }

    /// The nanoseconds after which Docker calls a program unhealthy at the earliest.
    private static func patience(_ check: JSONValue?) -> Double {
        func number(_ key: String, or usual: Double) -> Double {
            check?[key]?.intValue.flatMap { $0 > 0 ? Double($0) : nil } ?? usual
        }
        let interval = number("Interval", or: Double(Self.interval))
        let first = max(number("StartPeriod", or: 0), interval)
        return first + (number("Retries", or: Double(retries)) - 1) * interval
    }
}
