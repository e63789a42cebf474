import ClusterPort
import DataPlane
import DockerWire
import HTTPAPI
import JSONWire
import LinuxSystem
import OpenSSL
import SwarmCore

/// Moves this machine from Docker's swarm to Waggle's.
///
///     check everything -> ask -> [wait for the first manager] -> park -> init or join -> containers
///
/// Each step looks at the machine first, so the same command continues after an interruption.
struct CutOver {
    /// How long a node waits for a manager of which it sees nothing.
    private static let patience = Duration.seconds(180)

    private let command: SetupCommand
    private let engine: LocalDockerd?
    private let directory: DockerSwarmDirectory?
    /// Empty if the machine is set up already.
    private let plan: SetupPlan
    private let waggle = LocalAPI(
        client: APIClient(socketPath: DockerSocket.path),
        words: ["setup"]
    )

    init(_ command: SetupCommand) async throws {
        self.command = command
        engine = await LocalDockerd.find()
        directory = LocalDockerd.swarmDirectory(of: engine)
        if let directory, directory.isInUse, directory.isParked {
            throw SetupPlan.failure(
                "\(directory.parkedPath) has an earlier swarm",
                "remove it, or move it away"
            )
        }
        if directory == nil, try SystemdUnit("docker.service").exists {
            throw SetupPlan.failure(
                "dockerd does not answer",
                "start it with 'systemctl start docker'"
            )
        }
        let isDone = await DockerSocket.isWaggle && directory?.isInUse != true
        plan =
            isDone && (engine != nil || directory == nil)
            ? SetupPlan() : try .setup(parking: directory)
    }

    // MARK: The first manager

    func importSwarm(from file: ImportFile) async throws {
        let old = try file.read()
        guard let root = old.credentials?["Root"] else {
            throw SetupPlan.failure("\(file.path) has no secrets", "save the swarm with --key-file")
        }
        let saved = try await current(old, root: root)
        try checkSecrets(of: saved)
        for note in saved.notes { SetupCommand.say("Note: \(note)") }
        let updating =
            saved == old ? [] : ["update \(file.path): the swarm has changed since it was saved"]
        try await confirm(updating + ["create the swarm, with \(saved.counts)"])
        if saved != old { try file.write(saved) }
        try await prepareMachine()
        try await createSwarm(saved, root: root)
        var refusal: CommandFailure?
        do {
            try await SwarmCreation.run(saved, secrets: command.options.secrets, at: waggle)
        } catch let failure as CommandFailure { refusal = failure }
        await finish()
        if let refusal { throw refusal }
    }

    /// The swarm as it is now, if this machine is still in it: tasks move, and users deploy.
    private func current(_ saved: SavedSwarm, root: JSONValue) async throws -> SavedSwarm {
        guard let engine, engine.isInSwarm else { return saved }
        guard engine.info["Swarm"]?["NodeID"] == saved.swarm?["NodeID"] else {
            throw SetupPlan.failure(
                "the swarm was saved on \(saved.manager?["Hostname"]?.stringValue ?? "another node")",
                "run the command there, and unlock that node if it is locked"
            )
        }
        // After an interruption the other nodes may have moved on, and then only the file is right.
        guard SetupPlan.files.isEmpty else { return saved }
        let now = try await DockerSwarmReader(api: engine.api).read(
            withCredentials: true,
            root: root
        )
        guard let missing = now.missingNodes.first else { return now }
        throw SetupPlan.failure(
            "node \(missing) is down, and would keep running its old tasks",
            "bring it back, or run 'docker node rm \(missing)'"
        )
    }

    private func checkSecrets(of saved: SavedSwarm) throws {
        for spec in saved.specs[.secrets] where spec["Driver"] == nil {
            let name = SwarmSpecs.name(of: spec) ?? ""
            if let path = command.options.secrets {
                _ = try SecretSource.directory(path).value(of: name, in: saved)
            } else if saved.value(ofSecret: name) == nil {
                throw SetupPlan.failure(
                    "the value of the secret \(name) was not found",
                    "put it into a file of that name, and specify its directory with --secrets"
                )
            }
        }
    }

    private func createSwarm(_ saved: SavedSwarm, root: JSONValue) async throws {
        guard try await isInSwarm() else {
            var body = JSONValue.object(
                (addresses.objectValue ?? []) + (saved.initBody.objectValue ?? [])
            )
            // The other nodes wait at the address that Docker chose.
            if body["AdvertiseAddr"] ?? "" == "", directory?.isParked == true {
                body["AdvertiseAddr"] = saved.swarm?["Addr"]
            }
            body["Root"] = root
            try await waggle.docker("POST", DockerRoute.importPrefix + ["swarm"], body)
            return
        }
        let swarm = try await waggle.docker("GET", ["swarm"])
        if swarm["TLSInfo"]?["TrustRoot"] == root["Certificate"] { return }
        throw SetupPlan.failure(
            "this node is in another swarm",
            "add the services to it with 'waggle import create'"
        )
    }

    // MARK: The other nodes

    func join(_ token: JoinToken, at manager: String) async throws {
        if let root = directory?.file("certificates/swarm-root-ca.crt"),
            SHA256.hash(root.span) == token.digest
        {
            throw SetupPlan.failure(
                "the token belongs to Docker's swarm",
                "use the one that 'waggle import save' printed"
            )
        }
        if plan.steps.isEmpty, try await isInSwarm() {
            SetupCommand.say("This node is in a swarm already.")
            return await finish()
        }
        try await confirm(["join the swarm at \(manager)"])
        try await prepareMachine { try await wait(for: manager, token, untilDockerStops: true) }
        try await wait(for: manager, token, untilDockerStops: false)
        var body = addresses
        (body["RemoteAddrs"], body["JoinToken"]) = ([.string(manager)], .string("\(token)"))
        if try await !isInSwarm() { try await waggle.docker("POST", ["swarm", "join"], body) }
        await finish()
    }

    /// Waits until the new swarm answers, or until dockerd there has closed its port.
    ///
    /// So all nodes move at the same time, and Docker's swarm has none in which to move tasks.
    private func wait(for manager: String, _ token: JoinToken, untilDockerStops: Bool) async throws
    {
        var (hasSeenDocker, limit) = (false, ContinuousClock.now + Self.patience)
        while true {
            var why = "it refuses the connection"
            switch JoinCall.listener(at: manager, for: token) {
            case .manager: return
            case .nothing: if hasSeenDocker, untilDockerStops { return }
            case .unknown(let reason): why = reason
            case .otherSwarm:
                throw SetupPlan.failure(
                    "\(manager) is a manager of another swarm than the token's",
                    "take both from the same 'waggle import save'"
                )
            case .otherProgram:
                if !hasSeenDocker {
                    SetupCommand.say("Waiting for 'waggle setup --import' at \(manager).")
                }
                (hasSeenDocker, limit) = (true, .now + Self.patience)
            }
            guard .now < limit else {
                throw SetupPlan.failure(
                    "no manager answers at \(manager): \(why)",
                    "check the address, and run the command again"
                )
            }
            // The first manager may still be starting, and nothing announces that it listens.
            try await Task.sleep(for: .milliseconds(200))
        }
    }

    // MARK: Both

    private var addresses: JSONValue {
        var body = directory?.addresses ?? ["ListenAddr": "0.0.0.0:2377"]
        if let given = command.advertiseAddr { body["AdvertiseAddr"] = .string(given) }
        return body
    }

    private func isInSwarm() async throws -> Bool {
        try await waggle.docker("GET", ["info"])["Swarm"]?["LocalNodeState"] != "inactive"
    }

    private func confirm(_ steps: [String]) async throws {
        if plan.steps.isEmpty { return }
        if let missing = MachineFeatures.missing() { SetupCommand.say("Note: \(missing.text)") }
        try await command.confirm(plan, then: steps)
    }

    /// `waiting` returns when a node of Docker's swarm may stop its tasks.
    private func prepareMachine(after waiting: () async throws -> Void = {}) async throws {
        if plan.steps.isEmpty { return }
        if let engine, engine.isInSwarm, let directory {
            // Before the wait, while Docker's swarm still has its leader.
            let local = try await engine.localNetworks()
            try await waiting()
            try await AttachedContainers(beside: directory).remember(in: engine, besides: local)
        }
        // Waggle has run no task yet, so a failed step may unpark.
        try await command.run(plan, unparking: directory?.isInUse == true ? directory : nil)
    }

    private func finish() async {
        guard let directory, directory.isParked else { return SetupCommand.say("Done.") }
        await AttachedContainers(beside: directory).reconnect(at: waggle)
        SetupCommand.say(
            "Done. Docker's swarm is parked in \(directory.parkedPath); 'waggle setup --undo --unpark' brings it back."
        )
    }
}
