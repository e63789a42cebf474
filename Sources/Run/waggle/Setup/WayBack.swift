import ArgumentParser
import HTTPAPI
import JSONWire

/// Ends this node's part in Waggle's swarm, so that Docker's can have the volumes back.
///
/// A manager drains all nodes at once: the tasks stop in their own time, and none is replaced.
struct WayBack {
    /// How long tasks may take to stop.
    private static let patience = Duration.seconds(300)

    private let waggle: LocalAPI
    private let info: JSONValue

    /// Throws: `CommandFailure` if the daemon does not answer, as its tasks might start again later.
    init() async throws {
        let own = try SocketOption.parse([]).daemon(for: "setup")
        waggle =
            await DockerSocket.isWaggle
            ? LocalAPI(client: APIClient(socketPath: DockerSocket.path), words: own.words) : own
        do {
            info = try await waggle.docker("GET", ["info"])["Swarm"] ?? .null
        } catch let error as APIClientError {
            throw SetupPlan.failure(
                "\(error)",
                "start it with 'systemctl start waggle', so that it stops its tasks"
            )
        }
    }

    private var isInSwarm: Bool { info["LocalNodeState"] != "inactive" }
    private var isManager: Bool { info["ControlAvailable"] == true }

    /// The lines for the plan that the user confirms.
    var summary: [String] {
        guard isInSwarm else { return [] }
        return [
            isManager
                ? "stop the tasks on all nodes"
                : "wait until a manager has stopped this node's tasks",
            "leave Waggle's swarm; Docker's does not have what was deployed since the move",
        ]
    }

    func leave(_ engine: LocalDockerd?) async throws {
        guard isInSwarm else { return }
        let limit = ContinuousClock.now + Self.patience
        // Without a quorum, another manager has done this and left.
        var hasQuorum = isManager
        while true {
            var running = try await engine?.runningTasks(of: info["NodeID"]) ?? 0
            if hasQuorum {
                let others = try? await drainAll()
                (hasQuorum, running) = (others != nil || running > 0, max(running, others ?? 0))
            }
            if running == 0 { break }
            guard .now < limit else {
                throw SetupPlan.failure(
                    "\(running) of Waggle's tasks still run",
                    "run the command on a manager; if none has a quorum, stop them with 'docker swarm leave --force'"
                )
            }
            // Docker's API has no events for tasks.
            try await Task.sleep(for: .milliseconds(250))
        }
        try await waggle.docker("POST", ["swarm", "leave"], query: [.init("force", "true")])
    }

    /// Returns how many tasks still run on nodes that answer.
    private func drainAll() async throws -> Int {
        // Paused nodes get none of the tasks of those that are drained before them.
        for (from, to) in [("active", "pause"), ("pause", "drain")] {
            for node in try await waggle.docker("GET", ["nodes"]).list
            where node["Spec"]?["Availability"]?.stringValue == from {
                var spec = node["Spec"]
                spec?["Availability"] = .string(to)
                let version = APIRequest.Parameter("version", "\(node["Version"]?["Index"] ?? 0)")
                let path = ["nodes", node["ID"]?.stringValue ?? "", "update"]
                do {
                    try await waggle.docker("POST", path, spec, query: [version])
                } catch let failure as CommandFailure where failure.why.contains("out of sequence")
                {
                    return 1
                }
            }
        }
        let ready = try await waggle.docker("GET", ["nodes"]).list
            .filter { $0["Status"]?["State"] == "ready" }.map { $0["ID"] }
        return try await waggle.docker("GET", ["tasks"]).list.count {
            ready.contains($0["NodeID"])
                && ["starting", "running"].contains($0["Status"]?["State"])
        }
    }
}

extension LocalDockerd {
    fileprivate func runningTasks(of node: JSONValue?) async throws -> Int {
        try await api.docker("GET", ["containers", "json"]).list.count {
            $0["Labels"]?["com.docker.swarm.task.id"] != nil
                && (node ?? "" == "" || $0["Labels"]?["com.docker.swarm.node.id"] == node)
        }
    }
}
