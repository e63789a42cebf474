import HTTPAPI
import JSONWire
import Node

/// What each machine does on its way from Docker's swarm to Waggle's.
struct WayIn: Sendable {
    let command: SetupCommand
    let engine: LocalDockerd?
    let directory: DockerSwarmDirectory?
    let waggle = LocalAPI(client: APIClient(socketPath: DockerSocket.path), words: ["setup"])

    init(_ command: SetupCommand) async throws {
        self.command = command
        engine = await LocalDockerd.find()
        directory = try LocalDockerd.swarmDirectory(of: engine)
        if let directory, directory.isInUse, directory.isParked {
            throw SetupPlan.failure(
                "\(directory.parkedPath) has an earlier swarm",
                "remove it, or move it away"
            )
        }
        if directory == nil, try SystemdUnit("docker.service").exists {
            _ = try await LocalDockerd.required()
        }
    }

    var machine: MoveRecord.Machine {
        .init(
            id: engine?.info.swarm.nodeID ?? "",
            name: engine?.info.name ?? ""
        )
    }

    /// Empty if the machine is set up already.
    func plan() async throws -> SetupPlan {
        let isDone = await DockerSocket.isWaggle && directory?.isInUse != true
        return isDone && (engine != nil || directory == nil)
            ? SetupPlan() : try .setup(parking: directory)
    }

    /// The record to continue from, or else `new`.
    func record(_ new: MoveRecord) async throws -> MoveRecord {
        if let old = try MoveRecord(in: directory?.root), old.hasBegun {
            let isSame = !old.isBack && old.secrets == new.secrets
            if old.progress.phase != .done {
                if isSame { return old }
                throw SetupPlan.failure(
                    "another move is under way on this node",
                    "finish it with its own command"
                )
            }
            if isSame, await isInSwarm { return old }
        }
        var record = new
        // An earlier version has parked Docker's swarm, and kept no record.
        if directory?.isParked == true {
            record.progress.phase = await isInSwarm ? .switched : .switching
        }
        return record
    }

    var isInSwarm: Bool {
        get async {
            guard await DockerSocket.isWaggle else { return false }
            return await DockerSocket.get(["info"])?.fields(Docker.Info.self).swarm.localNodeState
                != "inactive"
        }
    }

    /// What the move does to this machine; it throws for one that cannot move.
    func consequences() async throws -> (all: [Consequence], facts: CutOverDriver.Facts) {
        if try await plan().steps.isEmpty { return ([], [:]) }
        var all =
            [await MachineTrial.consequence()].compactMap(\.self)
        guard directory != nil else { return (all, [:]) }
        let engine = try await LocalDockerd.required()
        if engine.info.swarm.localNodeState == "locked" {
            throw SetupPlan.failure("this manager is locked", "run 'docker swarm unlock'")
        }
        let tasks = try await engine.runningTasks().compactMap {
            $0.service
        }
        if !tasks.isEmpty {
            all.append(
                .note(
                    "the tasks of \(Set(tasks).sorted().joined(separator: ", ")) on this node stop, and start again"
                )
            )
        }
        if try await engine.wouldLoseIPv6() {
            all.append(
                SystemConfiguration.unitPath.map {
                    .note("docker_gwbridge has IPv6, so \($0) gets overlay.outboundIPv6")
                }
                    ?? .loss(
                        "ipv6",
                        "tasks lose their way out by IPv6 unless the daemon gets overlay.outboundIPv6"
                    )
            )
        }
        let containers = try await AttachedContainers.read(at: engine.api)
        all +=
            try engine.lostGuards()
            + AttachedContainers.consequences(for: containers, isBack: false)
        return (
            all, containers.contains(where: \.hasAddress) ? ["addresses \(machine.id)": ""] : [:]
        )
    }

    /// The part of a step that is the same on all machines.
    func perform(
        _ step: CutOver.Step,
        _ facts: CutOverDriver.Facts
    ) async throws -> CutOverDriver.Facts {
        switch step {
        case .check:
            let (all, facts) = try await consequences()
            try all.refuse(besides: command.accept)
            return facts
        case .stop:
            guard let directory, try await !plan().steps.isEmpty else { break }
            let engine = try await LocalDockerd.required()
            if try await engine.wouldLoseIPv6(), let path = SystemConfiguration.unitPath {
                try SystemConfiguration.enableOutboundIPv6(at: path)
            }
            try await AttachedContainers(beside: directory).remember(at: engine.api)
            try await engine.stopTasks(facts)
        case .change: for step in try await plan().steps { try await step.run() }
        case .finish:
            try await directory.map(AttachedContainers.init)?.restart(
                at: waggle,
                besides: command.accept
            )
        case .freeze, .conclude, .restore: break
        }
        return [:]
    }

    /// The addresses with which the node enters Waggle's swarm.
    func addresses() throws -> JSONValue {
        var body = try directory?.addresses() ?? ["ListenAddr": "0.0.0.0:2377"]
        if let given = command.advertiseAddr { body["AdvertiseAddr"] = .string(given) }
        return body
    }

    func sayDone() {
        guard let directory, directory.isParked else { return SetupCommand.say("Done.") }
        SetupCommand.say(
            "Done. Docker's swarm is parked in \(directory.parkedPath); 'waggle setup --undo --unpark' brings it back."
        )
    }

    /// The host of `HOST[:PORT]`.
    static func host(of address: String) -> String {
        if address.first == "[" { return String(address.dropFirst().prefix { $0 != "]" }) }
        return address.count { $0 == ":" } == 1 ? String(address.prefix { $0 != ":" }) : address
    }
}
