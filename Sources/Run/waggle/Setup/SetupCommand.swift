import ArgumentParser
import Base
import JSONWire
import LinuxSystem
import SwarmCore

/// `waggle setup`: makes the swarm reachable at Docker's own socket.
struct SetupCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "setup",
        abstract: "Make the plain docker command, and tools that use its socket, reach the swarm.",
        discussion: """
            Waggle takes over /run/docker.sock, for the same users, and dockerd moves to \
            /run/dockerd.sock. The command prints its changes and asks before it makes them. If a \
            step fails, it restores the previous state. It needs root and systemd.

            With --import and --join it also moves the machine from Docker's swarm, which is parked and \
            can be brought back. Start --join on the other nodes first: they wait for --import. After an \
            interruption, run the same command again.
            """
    )

    @Flag(name: .shortAndLong, help: "Do not ask for confirmation.")
    var yes = false

    @Option(
        name: .customLong("import"),
        help: ArgumentHelp(
            "Create the swarm from a file of 'waggle import save'.",
            valueName: "file"
        )
    )
    var file: String?

    @OptionGroup var options: ImportOptions

    @Option(
        parsing: .upToNextOption,
        help: ArgumentHelp(
            "Join the swarm. In place of the token, name a file that has it, or - for standard input.",
            valueName: "token address"
        )
    )
    var join: [String] = []

    @Option(
        help: ArgumentHelp(
            "Address that other nodes use; by default the one from Docker's swarm.",
            valueName: "addr[:port]"
        )
    )
    var advertiseAddr: String?

    @Flag(help: "Give the socket back to dockerd. This needs no running daemon.")
    var undo = false

    @Flag(help: "With --undo: stop Waggle's tasks, leave its swarm, and bring Docker's back.")
    var unpark = false

    func validate() throws {
        let rules = [
            (
                [undo, file != nil, !join.isEmpty].count { $0 } > 1,
                "use one of --import, --join and --undo"
            ),
            (![0, 2].contains(join.count), "--join needs a token and an address"),
            (unpark && !undo, "--unpark needs --undo"),
            (file != nil && options.keyFile == nil, "--import needs --key-file"),
            (
                file == nil && options.keyFile ?? options.secrets != nil,
                "--key-file and --secrets need --import"
            ),
            (
                file == nil && join.isEmpty && advertiseAddr != nil,
                "--advertise-addr needs --import or --join"
            ),
        ]
        if let broken = rules.first(where: \.0) { throw ValidationError(broken.1) }
    }

    func run() async throws {
        guard Console.isRoot else { throw SetupPlan.failure("permission denied", "run it as root") }
        if let file {
            let source = try ImportFile(file, keyFile: options.keyFile, for: "setup")
            try await CutOver(self).importSwarm(from: source)
        } else if join.count == 2 {
            guard SeedAddress(join[1], defaultPort: 2377) != nil else {
                throw SetupPlan.failure(
                    "the manager's address is not valid",
                    "use HOST:PORT, after the token"
                )
            }
            let token = try Self.token(join[0])
            try await CutOver(self).join(token, at: join[1])
        } else {
            try await unpark ? goBack() : undo ? remove() : install()
        }
    }

    /// An error never repeats the text, which may be most of a token.
    private static func token(_ given: String) throws -> JoinToken {
        let text =
            given == "-"
            ? StandardStream.hiddenLine(after: "Join token: ")
            : given.hasPrefix("SWMTKN-")
                ? given
                : (try? TextFile.bytes(path: given, bytesMax: 1 << 12)).map { SavedText.text($0) }
        guard let token = JoinToken((text ?? "").filter { !$0.isWhitespace }) else {
            throw SetupPlan.failure(
                "invalid join token, or no file with one",
                "copy it from the output of 'waggle import save' or 'docker swarm join-token'"
            )
        }
        return token
    }

    private func install() async throws {
        if await DockerSocket.isWaggle {
            return Self.say("Nothing to do: Waggle answers at \(DockerSocket.path).")
        }
        guard SetupPlan.files.isEmpty else {
            throw SetupPlan.failure(
                "an earlier setup is there, but Waggle does not answer at \(DockerSocket.path)",
                "see 'systemctl status waggle', or run 'waggle setup --undo'"
            )
        }
        guard await LocalDockerd.find()?.isInSwarm != true else {
            throw SetupPlan.failure(
                "dockerd is in a swarm of its own",
                "move it with 'waggle import save FILE --key-file KEY' on a manager, which prints the next commands"
            )
        }
        let plan = try SetupPlan.setup()
        try await confirm(plan)
        try await run(plan)
        Self.say("Done: the docker command reaches Waggle. 'waggle setup --undo' reverts this.")
    }

    /// Restores the previous state if a step fails, with the swarm that the plan parks.
    func run(_ plan: SetupPlan, unparking swarm: DockerSwarmDirectory? = nil) async throws {
        do {
            for step in plan.steps { try await step.run() }
        } catch {
            Self.say("A step failed; restoring the previous state.")
            let left = await Self.runAll(
                try .undo(startsDocker: plan.restartsDocker || swarm != nil, unparking: swarm)
            )
            throw SetupPlan.failure(
                Self.reason(error),
                left.map { "restoring the previous state failed too: \($0)" }
                    ?? "nothing was changed; see 'journalctl -u docker -u waggle'"
            )
        }
    }

    private func remove() async throws {
        if SetupPlan.files.isEmpty { return Self.say("Nothing to undo.") }
        let (plan, swarm) = (
            try SetupPlan.undo(), SetupPlan.dataRoot.map(DockerSwarmDirectory.init)
        )
        try await confirm(plan)
        try await finishUndoing(plan)
        guard let swarm, swarm.isParked else { return }
        Self.say(
            "Docker's swarm stays parked in \(swarm.parkedPath); see 'waggle setup --undo --unpark'."
        )
    }

    private func goBack() async throws {
        let engine = await LocalDockerd.find()
        guard let swarm = LocalDockerd.swarmDirectory(of: engine) else {
            throw SetupPlan.failure(
                "dockerd does not answer",
                "start it with 'systemctl start docker'"
            )
        }
        guard swarm.isParked != swarm.isInUse else {
            throw swarm.isParked
                ? SetupPlan.failure("dockerd is in another swarm", "leave that one first")
                : SetupPlan.failure(
                    "there is no \(swarm.parkedPath)",
                    "use --undo without --unpark"
                )
        }
        // An interrupted run has unparked it, but not started dockerd.
        if swarm.isInUse, SetupPlan.files.isEmpty { return Self.say("Nothing to undo.") }
        let wayBack = swarm.isParked ? try await WayBack() : nil
        let plan = try SetupPlan.undo(startsDocker: true, unparking: swarm)
        try await confirm(plan, after: wayBack?.summary ?? [])
        try await wayBack?.leave(engine)
        try await finishUndoing(plan)
    }

    private func finishUndoing(_ plan: SetupPlan) async throws {
        if let failure = await Self.runAll(plan) {
            throw SetupPlan.failure(failure, "see 'journalctl -u docker'")
        }
        Self.say("Done: Waggle no longer answers at \(DockerSocket.path).")
    }

    /// Runs every step, since each brings Docker nearer to working; returns the first failure.
    private static func runAll(_ plan: SetupPlan) async -> String? {
        var failure: String?
        for step in plan.steps {
            do { try await step.run() } catch { failure = failure ?? reason(error) }
        }
        return failure
    }

    static func reason(_ error: any Error) -> String {
        (error as? CommandFailure)?.why ?? "\(error)"
    }

    /// Prints the plan and its effect on containers, and asks unless `--yes` was given.
    func confirm(
        _ plan: SetupPlan,
        after first: [String] = [],
        then last: [String] = []
    ) async throws {
        Self.say("This will:")
        for line in first + plan.steps.compactMap(\.summary) + last { Self.say("  \(line)") }
        Self.say(plan.restartsDocker ? await restartEffect() : "No container is restarted.")
        if yes { return }
        StandardStream.output.write("Continue? [y/N] ")
        let answer = readLine()?.filter { !$0.isWhitespace }.lowercased()
        guard answer == "y" || answer == "yes" else {
            if answer == nil { Self.say("") }
            throw SetupPlan.failure(
                "nothing was changed",
                answer == nil ? "confirm with --yes" : nil
            )
        }
    }

    private func restartEffect() async -> String {
        // When undoing, a request to Docker's socket would start a stopped Waggle.
        let socket = SetupPlan.files.isEmpty ? DockerSocket.path : SetupPlan.engineSocket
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
    static func say(_ line: String) { StandardStream.output.write(line + "\n") }
}
