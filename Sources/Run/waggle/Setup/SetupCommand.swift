import Node
import ArgumentParser
import Base
import JSONWire
import LinuxSystem
import SwarmCore
import Terminal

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
            can be brought back. Start --join on the other nodes first: they wait for --import, on its \
            TCP port 2378. No task stops until all nodes have checked themselves and answered. After an \
            interruption, run the same command again.

            Example:
              waggle setup --yes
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

    @Flag(help: "List what would stop, change or be lost, and change nothing.")
    var check = false

    @Option(
        help: ArgumentHelp(
            "Go on in spite of the loss with this name; repeat it for each.",
            valueName: "name"
        )
    )
    var accept: [String] = []

    @Option(
        help: ArgumentHelp(
            "Do not wait for this node, which is switched off for good.",
            valueName: "node"
        )
    )
    var gone: [String] = []

    func validate() throws {
        let rules = [
            (
                [undo, file != nil, !join.isEmpty].count { $0 } > 1,
                "use one of --import, --join and --undo"
            ),
            (![0, 2].contains(join.count), "--join needs a token and an address"),
            (!gone.isEmpty && file == nil && !unpark, "--gone needs --import or --unpark"),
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
            try await SwarmImport(WayIn(self), from: source).run()
        } else if join.count == 2 {
            guard SeedAddress(join[1], defaultPort: 2377) != nil else {
                throw SetupPlan.failure(
                    "the manager's address is not valid",
                    "use HOST:PORT, after the token"
                )
            }
            let token = try Self.token(join[0])
            try await WayIn(self).join(token, at: join[1])
        } else {
            try await unpark ? WayBack(self).run() : undo ? remove() : install()
        }
    }

    /// An error never repeats the text, which may be most of a token.
    private static func token(_ given: String) throws -> JoinToken {
        let text =
            given == "-"
            ? StandardStream.hiddenLine(after: "Join token: ")
            : given.hasPrefix("SWMTKN-")
                ? given
                : Console.exists(given) ? try Console.text(given, bytesMax: 1 << 12) : nil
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
        let engine = await LocalDockerd.find()
        if check, let engine, engine.isInSwarm { return try await checkMove(engine) }
        if let found = await MachineTrial.consequence() {
            Console.complain(found.text)
            if check { try [found].refuse(besides: accept) }
        }
        guard engine?.isInSwarm != true else {
            throw SetupPlan.failure(
                "dockerd is in a swarm of its own",
                "move it with 'waggle import save FILE --key-file KEY' on a manager, which prints the next commands"
            )
        }
        let plan = try SetupPlan.setup()
        for lost in try engine?.lostGuards() ?? [] { Self.say(Consequence.note(lost.text).line) }
        guard try await confirm(plan) else { return }
        try await run(plan)
        Self.say("Done: the docker command reaches Waggle. 'waggle setup --undo' reverts this.")
    }

    /// `--check` alone, on a node of Docker's swarm.
    private func checkMove(_ engine: LocalDockerd) async throws {
        let way = try await WayIn(self)
        var all = try await way.consequences().all
        if engine.isManager {
            all += try await DockerSwarmReader(api: engine.api).read(withCredentials: true)
                .consequences
        }
        _ = try await confirm(
            try await way.plan(),
            after: [
                "wait for all nodes, which have to reach TCP port \(RollCall.port) of the first manager"
            ],
            all
        )
    }

    /// Returns whether to go on with a move; one that has begun was confirmed before.
    func agrees(
        to record: MoveRecord,
        _ look: () async throws -> (SetupPlan, [Consequence]),
        after first: [String] = [],
        then last: [String] = []
    ) async throws -> Bool {
        if record.hasBegun {
            if record.progress.phase != .done {
                Self.say(
                    "An earlier command has come as far as '\(record.progress.phase.rawValue)'."
                )
            }
            return !check
        }
        let (plan, all) = try await look()
        if plan.steps.isEmpty, all.isEmpty { return !check }
        return try await confirm(
            plan,
            after: record.summary + ["stop this node's tasks, each with its own grace period"]
                + first,
            then: last,
            all
        )
    }

    /// Restores the previous state if a step fails.
    private func run(_ plan: SetupPlan) async throws {
        do {
            for step in plan.steps { try await step.run() }
        } catch {
            Self.say("A step failed; restoring the previous state.")
            let left = await Self.runAll(
                try .undo(startsDocker: plan.restartsDocker)
            )
            throw SetupPlan.failure(
                Self.reason(error),
                left.map { "restoring the previous state failed too: \($0)" }
                    ?? "nothing was changed; see 'journalctl -u docker -u waggle'"
            )
        }
    }

    func remove() async throws {
        if SetupPlan.files.isEmpty { return Self.say("Nothing to undo.") }
        let (plan, swarm) = (
            try SetupPlan.undo(), try SetupPlan.dataRoot().map(DockerSwarmDirectory.init)
        )
        if let engine = await LocalDockerd.find() {
            for note in try engine.swarmModeNotes() { Self.say(note.line) }
            for (name, _) in (try? await AttachedContainers.needingWaggle(in: engine)) ?? [] {
                Self.say(
                    Consequence.note(
                        "container \(name) cannot start without Waggle; save its files with 'docker cp' before a purge"
                    ).line
                )
            }
        }
        guard try await confirm(plan) else { return }
        try await finishUndoing(plan)
        guard let swarm, swarm.isParked else { return }
        Self.say(
            "Docker's swarm stays parked in \(swarm.parkedPath); see 'waggle setup --undo --unpark'."
        )
    }

    private func finishUndoing(_ plan: SetupPlan) async throws {
        if let failure = await Self.runAll(plan) {
            throw SetupPlan.failure(failure, "see 'journalctl -u docker'")
        }
        Self.say("Done: Waggle no longer answers at \(DockerSocket.path).")
    }

    /// Runs every step, since each brings Docker nearer to working; returns the first failure.
    static func runAll(_ plan: SetupPlan) async -> String? {
        var failure: String?
        for step in plan.steps {
            do { try await step.run() } catch { failure = failure ?? reason(error) }
        }
        return failure
    }

    static func reason(_ error: any Error) -> String {
        (error as? CommandFailure)?.why ?? "\(error)"
    }

    /// Prints the plan and its effect on containers, and asks unless `--yes` was given; false for `--check`.
    func confirm(
        _ plan: SetupPlan,
        after first: [String] = [],
        then last: [String] = [],
        _ consequences: [Consequence]? = nil
    ) async throws -> Bool {
        Self.say(check ? "This would:" : "This will:")
        for line in first + plan.steps.compactMap(\.summary) + last { Self.say("  \(line)") }
        if consequences == nil {
            Self.say(plan.restartsDocker ? await restartEffect() : "No container is restarted.")
        }
        for consequence in consequences ?? [] { Self.say(consequence.line) }
        try consequences?.refuse(besides: accept)
        if yes || check { return !check }
        StandardStream.output.write("Continue? [y/N] ")
        let answer = readLine()?.filter { !$0.isWhitespace }.lowercased()
        guard answer == "y" || answer == "yes" else {
            if answer == nil { Self.say("") }
            throw SetupPlan.failure(
                "nothing was changed",
                answer == nil ? "confirm with --yes" : nil
            )
        }
        return true
    }

    private func restartEffect() async -> String {
        // When undoing, a request to Docker's socket would start a stopped Waggle.
        let socket = SetupPlan.files.isEmpty ? DockerSocket.path : SetupPlan.engineSocket
        let info = await DockerSocket.get(["info"], at: socket)?.fields(Docker.Info.self)
        if info?.liveRestoreEnabled == true {
            return "dockerd restarts; containers keep running, because it has live-restore."
        }
        if info?.containersRunning == 0 { return "dockerd restarts; no container is running." }
        return
            "dockerd restarts and stops all containers. Tasks are replaced and containers with a "
            + "restart policy start again; the others stay stopped."
    }

    /// Unbuffered, so that the plan shows before the steps run.
    static func say(_ line: String) { Console.tell(line) }
}
