import Base
import DockerWire
import JSONWire
import Node
import Waiting

/// `waggle setup --import`: the first manager, which coordinates the move to Waggle.
struct SwarmImport: Sendable {
    private let way: WayIn
    private let file: ImportFile
    private let root: JSONValue
    /// What the file had at the start of the command, and what it has to have now.
    private let old: SavedSwarm
    private let saved: Watched<SavedSwarm>

    private var command: SetupCommand { way.command }

    init(_ way: WayIn, from file: ImportFile) throws {
        (self.way, self.file, old) = (way, file, try file.read())
        guard let root = old.keys.root?.json else {
            throw SetupPlan.failure("\(file.path) has no secrets", "save the swarm with --key-file")
        }
        (self.root, saved) = (root, Watched(old))
    }

    func run() async throws {
        var own = way.machine
        own.address = WayIn.host(of: old.origin.addr ?? "")
        let secrets = ["WorkerToken", "ManagerToken"].compactMap { root[$0]?.stringValue }
        var record = try await way.record(
            MoveRecord(isBack: false, own: own, coordinator: own, secrets: secrets)
        )
        var all: [Consequence] = []
        if !record.hasBegun {
            all = try await consequences() + way.consequences().all
            record.others = try others()
        } else if record.progress.phase.isDecided, record.progress.phase != .switching {
            try await checkRoot()
            SetupCommand.say(
                "The swarm was imported before; 'waggle import create' adds what it lacks."
            )
        }
        guard
            try await command.agrees(
                to: record,
                { (try await way.plan(), all) },
                then: ["create the swarm, with \(saved.value.counts)"]
            )
        else { return }
        let driver = CutOverDriver(record, in: way.directory?.root)
        if record.progress.phase == .switching { try await takeLateDeploys(driver) }
        try await driver.run { step, facts in
            try await way.perform(step, facts).merging(try await perform(step, facts, driver)) {
                $1
            }
        }
        way.sayDone()
    }

    // MARK: Before the decision

    /// Nil on a machine that is not in Docker's swarm, for which the file is all there is.
    private func manager() async throws -> LocalAPI? {
        guard way.directory?.isInUse == true, case let engine = try await LocalDockerd.required()
        else { return nil }
        guard engine.info.swarm.nodeID == old.origin.nodeID else {
            throw SetupPlan.failure(
                "the swarm was saved on \(old.manager?.hostname ?? "another node")",
                "run the command there, and unlock that node if it is locked"
            )
        }
        return engine.api
    }

    private func others() throws -> [MoveRecord.Machine] {
        guard way.directory?.isInUse == true else { return [] }
        return try saved.value.members.filter { $0.id != saved.value.origin.nodeID }
            .map { .init(id: $0.id, name: $0.hostname ?? "") }
            .removing(command.gone)
    }

    /// Reads the swarm as it is now: tasks move, and users deploy.
    private func consequences() async throws -> [Consequence] {
        guard let api = try await manager() else {
            try checkSecrets(of: old)
            return try await old.refusals()
        }
        let (now, all) = try await DockerSwarmReader(api: api).read(
            withCredentials: true,
            root: root
        )
        saved.publish(now)
        if let missing = try others().first(where: { now.missingNodes.contains($0.name) })?.name {
            throw SetupPlan.failure(
                "node \(missing) is down, and may still run its tasks",
                "bring it back; if it is switched off for good, add --gone \(missing)"
            )
        }
        try checkSecrets(of: now)
        return all + now.tasksMoved(since: old) + now.dataLeft(on: command.gone)
    }

    private func checkSecrets(of saved: SavedSwarm) throws {
        for spec in saved.specs[.secrets] where spec.fields(Docker.SecretSpec.self).driver == nil {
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

    private func perform(
        _ step: CutOver.Step,
        _ facts: CutOverDriver.Facts,
        _ driver: CutOverDriver
    ) async throws -> CutOverDriver.Facts {
        switch step {
        case .check:
            try await consequences().refuse(besides: command.accept)
            guard Set(try others()) == Set(driver.record.value.others) else {
                throw SetupPlan.failure("the swarm's nodes have changed", "run the command again")
            }
        case .freeze:
            guard let api = try await manager() else { break }
            try await DockerFreeze(api: api).freeze()
            // No task can move any more.
            try await consequences().refuse(besides: command.accept)
            try file.write(saved.value)
            return saved.value.facts.merging(["frozen": ""]) { $1 }
        case .conclude:
            guard let api = try await manager() else { break }
            var facts: CutOverDriver.Facts = [:]
            try await LateDeploys(at: api).record(in: &facts)
            try await take(lastChanges: try await read(at: api))
            return facts
        case .restore:
            if let api = try await manager() { try await DockerFreeze(api: api).thaw(facts) }
        case .change: try await create(facts, driver)
        case .finish: try await way.waggle.awaitServices(facts, besides: command.accept)
        case .stop: break
        }
        return [:]
    }

    private func read(at api: LocalAPI) async throws -> SavedSwarm {
        try await DockerSwarmReader(api: api).read(withCredentials: true, root: root).saved
    }

    /// The tasks have stopped by now, so where they were is only in the file.
    private func take(lastChanges: SavedSwarm) async throws {
        var last = lastChanges
        for known in saved.value.history?.objectValue ?? [] where last.history?[known.key] != nil {
            last.history?[known.key]?["Tasks"] = known.value["Tasks"]
        }
        if last.specs != saved.value.specs {
            try await last.refusals().refuse(besides: command.accept)
        }
        try checkSecrets(of: last)
        try file.write(last)
        saved.publish(last)
    }

    // MARK: After it

    /// Runs before the other nodes hear of the decision again, since they take the quorum along.
    private func takeLateDeploys(_ driver: CutOverDriver) async throws {
        guard let directory = way.directory else { return }
        let (facts, key) = (
            driver.record.value.progress.facts, old.keys.unlockKey
        )
        let logged = (try? LateDeploys(in: directory, unlockKey: key))?.names(since: facts)
        guard directory.isInUse else { return LateDeploys.report(logged ?? []) }
        var now: (versions: LateDeploys, saved: SavedSwarm)?
        if logged != [] {
            try await SetupStep.systemctl("start docker.socket docker.service", isOptional: true)
                .run()
        }
        // Each second counts, since no task runs.
        try? await awaitNothingMissing(seconds: logged == [] ? 0 : 20) {
            let engine = try await LocalDockerd.required()
            if logged != [], engine.info.swarm.localNodeState == "locked" {
                try await engine.api.docker(
                    "POST",
                    ["swarm", "unlock"],
                    ["UnlockKey": .string(key)]
                )
            }
            now = (try await LateDeploys(at: engine.api), try await read(at: engine.api))
            return nil
        }
        guard let now else {
            let doubt =
                "Docker's swarm cannot be read; repeat any deploy that you made after the interruption"
            return logged.map(LateDeploys.report) ?? SetupCommand.say(Consequence.note(doubt).line)
        }
        try await take(lastChanges: now.saved)
        for name in now.versions.names(since: facts) {
            SetupCommand.say("service \(name.printable()): its later change is carried over")
        }
        try driver.change { now.versions.record(in: &$0.progress.facts) }
    }

    private func checkRoot() async throws {
        if try await way.waggle.docker("GET", ["swarm"]).fields(Docker.Swarm.self).tlsInfo.trustRoot
            == root.fields(SavedSwarm.Credentials.Root.self).certificate
        {
            return
        }
        throw SetupPlan.failure(
            "this node is in another swarm",
            "add the services to it with 'waggle import create'"
        )
    }

    private func create(_ facts: CutOverDriver.Facts, _ driver: CutOverDriver) async throws {
        let saved = saved.value
        if await !way.isInSwarm {
            var body = JSONValue.object(
                try (way.addresses().objectValue ?? []) + (saved.initBody.objectValue ?? [])
            )
            // The other nodes wait at the address that Docker chose.
            if body["AdvertiseAddr"] ?? "" == "", way.directory?.isParked == true {
                body["AdvertiseAddr"] = saved.swarm?["Addr"]
            }
            body["Root"] = root
            try await way.waggle.docker("POST", DockerRoute.importPrefix + ["swarm"], body)
        }
        try await checkRoot()
        var creation = SwarmCreation(saved, secrets: command.options.secrets, at: way.waggle)
        creation.skipped = Set(driver.record.value.created)
        creation.didCreate = { object in try driver.change { $0.created.append(object) } }
        creation.beforeServices = {
            // Containers take their addresses before any task can. `finish` reports those that fail.
            let record = driver.record.value
            if facts["addresses \(record.own.id)"] != nil {
                _ = try? await way.perform(.finish, facts)
            }
            let awaited = record.others.map(\.id).filter { facts["addresses \($0)"] != nil }
            _ = await driver.phases.first(within: .seconds(30)) { phases in
                awaited.allSatisfy { phases[$0] == .done } ? true : nil
            }
        }
        try await creation.create().refuse(besides: command.accept)
    }
}
