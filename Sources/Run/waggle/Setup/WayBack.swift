import ArgumentParser
import DockerWire
import FoundationEssentials
import HTTPAPI
import JSONWire
import LinuxSystem
import Node
import NodeStore
import Terminal
import Waiting

/// `waggle setup --undo --unpark`: each machine's steps back to Docker's swarm.
///
/// No step needs a leader of Waggle's: each node holds and stops its own tasks.
struct WayBack: Sendable {
    let command: SetupCommand
    let directory: DockerSwarmDirectory
    /// The last move's record.
    let old: MoveRecord?
    /// Docker's swarm has the same one, unless it was rotated; it is never stored.
    private let unlockKey = Watched("")

    init(_ command: SetupCommand) async throws {
        self.command = command
        let known = try LocalDockerd.swarmDirectory(of: await LocalDockerd.find())
        if known == nil, !command.check {
            // An interrupted run may have left dockerd stopped, and removed the file that knows its data root.
            for words in ["daemon-reload", "start docker.socket docker.service"] {
                try await SetupStep.systemctl(words, isOptional: true).run()
            }
        }
        if let known {
            directory = known
        } else {
            directory = DockerSwarmDirectory(info: try await LocalDockerd.required().info)
        }
        old = try MoveRecord(in: directory.root)
    }

    func run() async throws {
        if directory.isParked, directory.isInUse {
            throw SetupPlan.failure("dockerd is in another swarm", "leave that one first")
        }
        var record = old.flatMap {
            $0.isBack && $0.hasBegun && ($0.progress.phase != .done || directory.isInUse) ? $0 : nil
        }
        if record == nil, directory.isInUse {
            guard old?.hasBegun != true else {
                throw SetupPlan.failure(
                    "a move to Waggle is under way",
                    "run its command again, which finishes it or gives it up"
                )
            }
            return try await command.remove()
        }
        if record == nil { record = try await newRecord() }
        let last = ["park Waggle's state in \(directory.root), and leave its swarm"]
        guard let record,
            try await command.agrees(
                to: record,
                { (try plan(), try await consequences().all) },
                after: last
            )
        else { return }
        try await CutOverDriver(record, in: directory.root).run {
            try await perform($0, $1, record)
        }
        SetupCommand.say(
            "Done: Waggle no longer answers at \(DockerSocket.path)"
                + (directory.isInUse ? ", and Docker's swarm is up." : ".")
        )
    }

    private func plan() throws -> SetupPlan { try .undo(startsDocker: true, unparking: directory) }

    func waggle() async throws -> LocalAPI {
        let own = try SocketOption.parse([]).daemon(for: "setup")
        return await DockerSocket.isWaggle
            ? LocalAPI(client: APIClient(socketPath: DockerSocket.path), words: own.words) : own
    }

    /// What the daemon knows of its swarm without a leader.
    func departure() async throws -> Departure {
        do {
            return try await waggle().docker("GET", WaggleRoute.prefix + ["swarm", "departure"])
                .fields()
        } catch let error as APIClientError {
            throw SetupPlan.failure(
                "\(error)",
                "start it with 'systemctl start waggle', so that it stops its tasks"
            )
        }
    }

    /// All nodes choose the same coordinator: the first by name.
    private func newRecord() async throws -> MoveRecord {
        let known = try await departure()
        let all = known.nodes.map { node in
            let address = node.address
            return MoveRecord.Machine(
                id: address,
                name: node.name,
                address: address
            )
        }
        if !directory.isParked, all.count < 2 {
            throw SetupPlan.failure(
                "there is no \(directory.parkedPath)",
                "use --undo without --unpark"
            )
        }
        let own =
            all.first { $0.id == known.address } ?? .init(id: "", name: "this node")
        let others = try all.filter { $0 != own }.removing(command.gone)
        let first = ([own] + others).min { ($0.name, $0.id) < ($1.name, $1.id) } ?? own
        var record = MoveRecord(
            isBack: true,
            own: own,
            coordinator: first,
            secrets: known.keys
        )
        (record.others, record.created) = (others, old?.created ?? [])
        return record
    }

    private func perform(
        _ step: CutOver.Step,
        _ facts: CutOverDriver.Facts,
        _ record: MoveRecord
    ) async throws -> CutOverDriver.Facts {
        let folder = SwarmFolder(stateDirectory: facts["state \(record.own.id)"] ?? "")
        switch step {
        case .check:
            var (all, own) = try await consequences()
            try all.refuse(besides: command.accept)
            own["state \(record.own.id)"] = try await departure().stateDirectory
            own["manager \(record.own.id)"] = try directory.managerCount().map { "\($0)" }
            unlockKey.publish(try await departure().unlockKey)
            if record.isCoordinator, !record.others.isEmpty {
                try Self.checkQuorum(facts.merging(own) { $1 })
            }
            return own
        case .stop:
            try await AttachedContainers(beside: directory).remember(at: try await waggle())
            try folder.hold(true)
            // A start that has just passed the daemon's check has to show in the engine's list.
            try await Task.sleep(for: .seconds(1))
            try await LocalDockerd.required().stopTasks(facts)
        case .restore: try folder.hold(false)
        case .change:
            if directory.isParked || !directory.isInUse {
                try await leave(folder, attempt: facts["attempt"] ?? "")
            }
            if let failure = await SetupCommand.runAll(try plan()) {
                throw SetupPlan.failure(failure, "see 'journalctl -u docker'")
            }
        case .finish: try await finish(facts, record)
        case .freeze: return ["attempt": "\(Clock.unixSeconds())"]
        case .conclude: break
        }
        return [:]
    }

    private static func checkQuorum(_ facts: CutOverDriver.Facts) throws {
        let counts = facts.filter { $0.key.hasPrefix("manager ") }.compactMap { Int($0.value) }
        if counts.count * 2 > counts.max() ?? 0 { return }
        throw SetupPlan.failure(
            "only \(counts.count) of these nodes are managers of the parked swarm, which is no quorum",
            Self.wayOut
        )
    }

    /// Copies the node's state while the daemon is stopped, and only then leaves the swarm.
    private func leave(_ folder: SwarmFolder, attempt: String) async throws {
        let parked = "\(directory.root)/waggle.parked-\(attempt.filter(\.isNumber))"
        if folder.isHeld {
            if !Console.exists(parked) {
                for unit in ["waggle-docker.socket", "waggle.socket", "waggle.service"] {
                    try await SetupStep.systemctl(
                        "stop \(unit)",
                        isOptional: unit != "waggle.service"
                    ).run()
                }
                try folder.park(at: parked)
            }
            try await SetupStep.systemctl("start waggle.socket", isOptional: true).run()
            try await SetupStep.systemctl("restart waggle.service").run()
            try await awaitNothingMissing(seconds: 120) {
                if folder.isHeld {
                    try await waggle().docker(
                        "POST",
                        ["swarm", "leave"],
                        query: [.init("force", "true")]
                    )
                }
                return nil
            }
            SetupCommand.say("Waggle's state is parked in \(parked); it has your secrets.")
        }
        try? FileManager.default.removeItem(
            atPath: "\(folder.stateDirectory)/\(GateRequest.presenceFile)"
        )
    }

    private func finish(_ facts: CutOverDriver.Facts, _ record: MoveRecord) async throws {
        let api = try await LocalDockerd.required().api
        try await awaitNothingMissing(seconds: 600) {
            guard directory.isInUse,
                case let swarm = try await api.docker("GET", ["info"]).fields(Docker.Info.self)
                    .swarm
            else { return nil }
            if swarm.localNodeState == "active", swarm.error == "" { return nil }
            guard swarm.localNodeState == "locked" else {
                return
                    "Docker's swarm is not up: \(Table.cell(.string(swarm.error == "" ? swarm.localNodeState : swarm.error)))"
            }
            if unlockKey.value != "" {
                _ = try? await api.docker(
                    "POST",
                    ["swarm", "unlock"],
                    ["UnlockKey": .string(unlockKey.value)]
                )
            }
            return "Docker's swarm is locked; run 'docker swarm unlock'"
        }
        let isManager = directory.isOfManager
        // One manager is enough.
        if facts.keys.filter({ $0.hasPrefix("manager ") }).min() == "manager \(record.own.id)" {
            try await DockerFreeze(api: api).thaw(facts)
        }
        if directory.isInUse {
            try await AttachedContainers(beside: directory).restart(
                at: api,
                besides: command.accept
            )
        }
        if isManager { try await api.awaitServices(facts, besides: command.accept) }
    }
}

/// The answer to `GET swarm/departure`.
struct Departure: JSONFields {
    struct Node: JSONFields { let address, name: String }

    let nodes: [Node]
    let address, stateDirectory: String?
    let keys: [String]
    let graceSeconds: [String: Int]
    let isManager: Bool
    let unlockKey: String
}
