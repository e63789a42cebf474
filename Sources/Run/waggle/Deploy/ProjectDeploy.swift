import ComposeWire
import FoundationEssentials
import HTTPAPI
import JSONWire
import LinuxSystem

/// The steps of `waggle deploy` that change something, each after the checks that can precede it.
struct ProjectDeploy: Sendable {
    private let project: Project
    private let compose: Compose
    private let daemon: LocalAPI
    private var around: Surroundings
    private(set) var stack: Stack
    /// The services to remove.
    private var orphans: [String] = []

    private var docker: DockerCommand { DockerCommand(socket: daemon.client.socketPath) }

    /// Throws if the project is refused.
    init(
        _ project: Project,
        _ around: Surroundings,
        _ compose: Compose,
        _ daemon: LocalAPI,
        removesOrphans: Bool
    ) throws {
        (self.project, self.around, self.compose, self.daemon) = (project, around, compose, daemon)
        stack = Stack(project, in: around)
        try stack.check()
        var others = Set(around.services.filter { $0.stack == project.name }.map(\.name))
        others.subtract(stack.services.map { project.swarmName(of: $0.name) })
        if !others.isEmpty { others.subtract(try compose.allServices().map(project.swarmName)) }
        if removesOrphans {
            orphans = others.sorted()
        } else if !others.isEmpty {
            Console.complain(
                "note: the project no longer has \(others.sorted().joined(separator: ", ")); --remove-orphans removes such services"
            )
        }
    }

    /// The lines of the project's secrets, which no output may show.
    var secrets: [String] {
        let files = project.secretPaths.compactMap { path -> String? in
            if case .file? = around.paths[path] {
                try? TextFile.read(path: path, bytesMax: 1 << 20)
            } else {
                nil
            }
        }
        return (files + (around.variables ?? [:]).values).flatMap {
            $0.split(whereSeparator: \.isNewline)
        }.map { String($0) }
    }

    mutating func getImages() async throws {
        let (pulls, builds) = (
            Set(stack.services.compactMap(\.pull)), stack.services.filter(\.isBuilt).map(\.name)
        )
        if pulls.isEmpty, builds.isEmpty { return }
        let missing = try pulls.sorted().filter { try !docker.show(["pull", "--", $0]) }
        try Stack.refuse(
            stack.services.compactMap { service in
                missing.first { $0 == service.pull }.map {
                    "service \(service.name): image: \($0) cannot be pulled; correct its name, or run 'docker login'"
                }
            }
        )
        if !builds.isEmpty,
            try !docker.show(compose.words + ["build", "--"] + builds, input: compose.input)
        {
            try Stack.refuse([
                "the build of \(builds.joined(separator: ", ")) has failed; see its output"
            ])
        }
        // That may have taken long.
        let now = try await Surroundings(daemon, folder: around.folder)
        (around.services, around.networks, around.containers, around.pullable) = (
            now.services, now.networks, now.containers, []
        )
        try await around.read(for: project, daemon)
        let shown = stack.remarks
        stack = Stack(project, in: around)
        try stack.check(shown: shown)
    }

    func plan() async throws -> Plan {
        for service in stack.services
        where around.options.isPlan && (service.isBuilt || service.pull != nil) {
            Console.complain(
                "note: service \(service.name): the plan does not \(service.isBuilt ? "build" : "pull") its image, which may change more"
            )
        }
        return try await Plan(at: daemon) { docker in
            try removeOrphans(by: docker)
            try send(by: docker)
        }
    }

    func apply() async throws {
        let before = try await daemon.rollouts(ofStack: project.name)
        // `docker stack deploy` would stop at a refusal, with half of the services changed.
        let plan = try await plan()
        try Stack.refuse(refusals(in: plan))
        for folder in stack.services.flatMap(\.folders) {
            do {
                try FileManager.default.createDirectory(
                    atPath: folder,
                    withIntermediateDirectories: true
                )
            } catch {
                try Stack.refuse([
                    "the folder \(folder) cannot be created; run 'sudo mkdir -p \(folder)'"
                ])
            }
        }
        let services = try await daemon.services()
        let changed = plan.fields.changed.filter { $0.kind == "service" }.map(\.name)
        func unchanged(_ service: Stack.Service) -> (isJob: Bool, rollout: ServiceRollout)? {
            let name = project.swarmName(of: service.name)
            guard !changed.contains(name), let rollout = before.first(where: { $0.name == name })
            else { return nil }
            return (services.first { $0.spec.name == name }?.jobStatus != nil, rollout)
        }
        // Any write would start a job anew.
        let busy = stack.services.filter {
            unchanged($0).map { $0.isJob && $0.rollout.phase == "waiting" } == true
        }
        try removeOrphans(by: docker)
        for name in orphans { Console.tell("\(name): removed") }
        try Self.repeatingOutdated { try send(by: docker, without: busy.map(\.name)) }
        // Compose starts a container that has exited.
        for case (false, let rollout)? in stack.services.map(unchanged) where rollout.hasEnded {
            try Self.repeatingOutdated {
                try docker.run([
                    "service", "update", "--detach", "--no-resolve-image", "--force", rollout.name,
                ])
            }
        }
    }

    /// What the swarm would refuse, and tasks that would wait for a permission or be kept from their data.
    private func refusals(in plan: Plan) -> [String] {
        if let failure = plan.failure { return [(failure as? CommandFailure)?.why ?? "\(failure)"] }
        return stack.services.filter { $0.needsPermission || $0.tie != nil }.compactMap { service in
            plan.fields.unplaced.first {
                $0.task.prefix { $0 != "." } == project.swarmName(of: service.name)
            }.map {
                "service \(service.name): \($0.reason)"
                    + (service.tie.map { "; it has to run on this node, since \($0)" } ?? "")
            }
        }
    }

    /// A write is refused if the leader changes the service between docker's read and that write.
    private static func repeatingOutdated(_ write: () throws -> Void) throws {
        for _ in 1..<5 {
            do { return try write() } catch let failure as CommandFailure
                where failure.why.hasSuffix("out of sequence")
            {}
        }
        try write()
    }

    private func send(by docker: DockerCommand, without services: [String] = []) throws {
        var around = around
        around.options.scratch = try PrivateFolder().path
        defer { try? FileManager.default.removeItem(atPath: around.options.scratch) }
        let stack = Stack(project, in: around)
        for file in stack.contents {
            try DurableFile.replace(file.path, with: Array(file.text.utf8))
        }
        let options = ["--with-registry-auth", "--resolve-image=never", "--compose-file=-"]
        try docker.run(
            ["stack", "deploy"] + options + [project.name],
            input: stack.text(without: services),
            without: stack.emptyVariables
        )
    }

    /// It comes first, since a renamed service needs the ports of its predecessor.
    private func removeOrphans(by docker: DockerCommand) throws {
        if !orphans.isEmpty { try docker.run(["service", "rm"] + orphans) }
    }
}
