import SwarmCore
import HTTPAPI
import JSONWire

/// dockerd, at whichever of its sockets a setup has left it.
struct LocalDockerd {
    let api: LocalAPI
    let info: Docker.Info

    /// Nil if it does not answer.
    static func find() async -> LocalDockerd? {
        for path in [SetupPlan.engineSocket, DockerSocket.path] {
            if path == DockerSocket.path, await DockerSocket.isWaggle { continue }
            guard let info = await DockerSocket.get(["info"], at: path) else { continue }
            return LocalDockerd(
                api: LocalAPI(client: APIClient(socketPath: path), words: ["setup"]),
                info: info.fields()
            )
        }
        return nil
    }

    var isInSwarm: Bool { !["", "inactive"].contains(info.swarm.localNodeState) }
    var isManager: Bool { info.swarm.controlAvailable }

    /// The names of its networks outside the swarm; a manager without a leader answers late.
    func localNetworks() async throws -> [String] {
        try await api.networks().filter { $0.scope != "swarm" }.map(\.name)
    }

    /// Its directory `swarm`; also while it is stopped in the middle of a setup.
    static func swarmDirectory(of engine: LocalDockerd?) throws -> DockerSwarmDirectory? {
        try engine.map { DockerSwarmDirectory(info: $0.info) }
            ?? SetupPlan.dataRoot().map { DockerSwarmDirectory(root: $0) }
    }
}

extension LocalDockerd {
    /// For a step that cannot do without it.
    static func required() async throws -> LocalDockerd {
        guard let engine = await find() else {
            throw SetupPlan.failure(
                "dockerd does not answer",
                "start it with 'systemctl start docker'"
            )
        }
        return engine
    }

    /// Whether its tasks have a way out by IPv6, and Waggle's configuration says nothing about that.
    func wouldLoseIPv6() async throws -> Bool {
        let file = try SystemConfiguration.unitPath.map { try SystemConfiguration.read(at: $0) }
        guard file?["overlay"]?["outboundIPv6"] == .none else { return false }
        return try await api.networks().contains { $0.name == "docker_gwbridge" && $0.enableIPv6 }
    }

    /// The running containers of either swarm's tasks.
    func runningTasks() async throws -> [Docker.ListedContainer] {
        try await api.containers(withStopped: false).filter(\.isTask)
    }

    /// Stops all tasks at once, each with its own signal and its grace period in `facts`.
    func stopTasks(_ facts: CutOverDriver.Facts) async throws {
        let client = APIClient(socketPath: api.client.socketPath, timeoutMilliseconds: 86_400_000)
        // A task that was just starting shows in a later round.
        for _ in 0..<5 {
            let tasks = try await runningTasks()
            if tasks.isEmpty { return }
            await withDiscardingTaskGroup { group in
                for task in tasks {
                    // A node that comes after the others has no manager to ask.
                    let grace =
                        facts["grace \(task.service ?? "")"] ?? "120"
                    let request = APIRequest(
                        method: "POST",
                        path: ["containers", task.id, "stop"],
                        query: [.init("t", grace)]
                    )
                    group.addTask { _ = try? await client.send(request) }
                }
            }
        }
        throw SetupPlan.failure(
            "tasks on this node keep starting, or do not stop",
            "see 'docker ps'"
        )
    }

    /// The settings of this dockerd that Waggle allows and Docker's swarm mode does not.
    func settingsAgainstSwarmMode() throws -> [String] {
        let file = try SetupPlan.daemonSettings()
        let backend = info.firewallBackend.driver
        return [
            ("live-restore", info.liveRestoreEnabled || file["live-restore"] == true),
            (
                "the firewall backend nftables",
                backend.hasPrefix("nftables") || file["firewall-backend"] == "nftables"
            ),
        ].filter(\.1).map(\.0)
    }

    /// What an operator who leaves Waggle has to know of them.
    func swarmModeNotes() throws -> [Consequence] {
        try settingsAgainstSwarmMode().map {
            .note(
                "this node's dockerd has \($0), and cannot be in Docker's swarm until you remove that from daemon.json"
            )
        }
    }

    /// What this machine loses when Waggle answers for the swarm.
    func lostGuards() throws -> [Consequence] {
        var all: [Consequence] = []
        for plugin in info.plugins.authorization {
            all.append(
                .loss(
                    "authorization",
                    "the authorization plugin \(plugin) will not see requests for the swarm"
                )
            )
        }
        for host in try SetupPlan.remoteHosts() where isManager {
            all.append(
                .loss(
                    "tcp",
                    "\(host) will not answer for the swarm; remote deploys need an SSH context"
                )
            )
        }
        return all
    }
}
