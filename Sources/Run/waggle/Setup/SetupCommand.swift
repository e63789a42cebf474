import ArgumentParser
import JSONWire
import LinuxSystem

/// `waggle setup`: makes the swarm reachable at Docker's own socket.
struct SetupCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "setup",
        abstract: "Make the plain docker command, and tools that use its socket, reach the swarm.",
        discussion: """
            Waggle takes over /run/docker.sock, for the same users, and dockerd moves to \
            /run/dockerd.sock. The command prints its changes and asks before it makes them. If a \
            step fails, it restores the previous state. It needs root and systemd.
            """
    )

    @Flag(name: .shortAndLong, help: "Do not ask for confirmation.")
    var yes = false

    @Flag(help: "Give the socket back to dockerd. This needs no running daemon.")
    var undo = false

    func run() async throws {
        guard Console.isRoot else { throw SetupPlan.failure("permission denied", "run it as root") }
        try await undo ? remove() : install()
    }

    private func install() async throws {
        if await DockerSocket.isWaggle {
            return say("Nothing to do: Waggle answers at \(DockerSocket.path).")
        }
        guard SetupPlan.files.isEmpty else {
            throw SetupPlan.failure(
                "an earlier setup is there, but Waggle does not answer at \(DockerSocket.path)",
                "see 'systemctl status waggle', or run 'waggle setup --undo'"
            )
        }
        let state = await DockerSocket.get(["info"])?["Swarm"]?["LocalNodeState"]?.stringValue ?? ""
        guard ["", "inactive"].contains(state) else {
            throw SetupPlan.failure(
                "dockerd is in a swarm of its own",
                "save it with 'waggle import save FILE', then run 'docker swarm leave --force'"
            )
        }
        let plan = try SetupPlan.setup()
        try await confirm(plan)
        do {
            for step in plan.steps { try await step.run() }
        } catch {
            say("A step failed; restoring the previous state.")
            let left = await Self.runAll(try .undo(startsDocker: plan.restartsDocker))
            throw SetupPlan.failure(
                Self.reason(error),
                left.map { "restoring the previous state failed too: \($0)" }
                    ?? "nothing was changed; see 'journalctl -u docker -u waggle'"
            )
        }
        say("Done: the docker command reaches Waggle. 'waggle setup --undo' reverts this.")
    }

    private func remove() async throws {
        if SetupPlan.files.isEmpty { return say("Nothing to undo.") }
        let plan = try SetupPlan.undo()
        try await confirm(plan)
        if let failure = await Self.runAll(plan) {
            throw SetupPlan.failure(failure, "see 'journalctl -u docker'")
        }
        say("Done: Waggle no longer answers at \(DockerSocket.path).")
    }

    /// Runs every step, since each brings Docker nearer to working; returns the first failure.
    private static func runAll(_ plan: SetupPlan) async -> String? {
        var failure: String?
        for step in plan.steps {
            do { try await step.run() } catch { failure = failure ?? reason(error) }
        }
        return failure
    }

    private static func reason(_ error: any Error) -> String {
        (error as? CommandFailure)?.why ?? "\(error)"
    }

    /// Prints the plan and its effect on containers, and asks unless `--yes` was given.
    private func confirm(_ plan: SetupPlan) async throws {
        say("This will:")
        for line in plan.steps.compactMap(\.summary) { say("  \(line)") }
        say(plan.restartsDocker ? await restartEffect() : "No container is restarted.")
        if yes { return }
        StandardStream.output.write("Continue? [y/N] ")
        let answer = readLine()?.filter { !$0.isWhitespace }.lowercased()
        guard answer == "y" || answer == "yes" else {
            if answer == nil { say("") }
            throw SetupPlan.failure(
                "nothing was changed",
                answer == nil ? "confirm with --yes" : nil
            )
        }
    }

    private func restartEffect() async -> String {
        // When undoing, a request to Docker's socket would start a stopped Waggle.
        let socket = undo ? SetupPlan.engineSocket : DockerSocket.path
        let info = await DockerSocket.get(["info"], at: socket)
        if info?["LiveRestoreEnabled"] == true {
            return "dockerd restarts; containers keep running, because it has live-restore."
        }
        if info?["ContainersRunning"] == 0 { return "dockerd restarts; no container is running." }
        return
            "dockerd restarts and stops all containers. Tasks are replaced and containers with a "
            + "restart policy start again; the others stay stopped."
    }

    /// Unbuffered, so that the plan shows before the steps run.
    private func say(_ line: String) { StandardStream.output.write(line + "\n") }
}
