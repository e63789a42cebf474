import JSONWire
import LinuxSystem
import SwarmCore

/// Runs the health checks of podman's containers on a machine without systemd.
///
/// podman leaves them to timers of systemd. It keeps the results and sends them as events.
struct PodmanHealth {
    private static let isNeeded =
        (try? TextFile.read(path: "/proc/1/comm", bytesMax: 64)) != "systemd\n"
    /// Docker's interval for checks without one.
    private static let nanoseconds = 30_000_000_000

    /// By the containers' ids.
    private var rounds: [String: Task<Void, Never>] = [:]

    /// Begins the checks of a container that a step has found running.
    mutating func follow(_ end: Work.StepEnd, _ engine: EngineClient) {
        guard engine.isPodman, Self.isNeeded else { return }
        let container: ContainerSight?
        switch end {
        case .container(let sight): container = sight
        default: return
        }
        guard let container, case .running(_, let health) = container.state, health != .unchecked,
            rounds[container.id] == nil, !engine.starts.isHeld(container.id)
        else { return }
        rounds[container.id] = Task { await Self.check(container.id, engine) }
    }

    /// Ends the checks of a container that was removed, or is started again.
    mutating func forget(_ container: String) { rounds.removeValue(forKey: container)?.cancel() }

    /// Ends all checks; returns their tasks.
    mutating func stop() -> [Task<Void, Never>] {
        defer { rounds = [:] }
        for round in rounds.values { round.cancel() }
        return Array(rounds.values)
    }

    /// Works until the container has ended or the engine is away.
    private static func check(_ id: String, _ engine: EngineClient) async {
        let container = try? await engine.get("/containers/\(id)/json")
        let interval = container?["Config"]?["Healthcheck"]?["Interval"]?.intValue ?? 0
        while !Task.isCancelled {
            do {
                let path = "/v4.0.0/libpod/containers/\(id)/healthcheck"
                _ = try await engine.send("GET", path: path)
            } catch {
                // 500 is a check that could not begin.
                if error.status != 500 { return }
            }
            // The sleep only throws when the task is cancelled.
            try? await Task.sleep(for: .nanoseconds(interval > 0 ? interval : nanoseconds))
        }
    }
}
