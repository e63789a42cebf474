import ComposeWire
import FoundationEssentials
import HTTPAPI
import JSONWire
import LinuxSystem
import SwarmCore
import Terminal

/// A project on its way into the swarm: its checks, its images, and the runs of `docker` that write it.
struct ProjectDeploy: Sendable {
    let project: Project
    private let compose: Compose
    let daemon: LocalAPI
    private var around: Surroundings
    private(set) var stack: Stack
    /// The services to remove.
    private(set) var orphans: [String] = []

    var options = Deploy.Options()
    /// Whether the nodes get the user's registry login.
    var sendsLogin = false

    var docker: DockerCommand { DockerCommand(socket: daemon.client.socketPath) }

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
        options.externalVolumes = project.externalVolumes
        options.leftOut = project.serviceNames.filter {
            around.options.selected?.contains($0) == false
        }.map(project.swarmName)
        var others = Set(around.services.filter { $0.stack == project.name }.map(\.name))
        others.subtract(project.serviceNames.map(project.swarmName))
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
        (around.services, around.networks, around.containers, around.registries.pullable) = (
            now.services, now.networks, now.containers, []
        )
        try await around.read(for: project, daemon)
        let shown = stack.remarks
        stack = Stack(project, in: around)
        try stack.check(shown: shown)
    }

    /// Asks the registries, without a login, for the images that nodes would pull and that are not known yet.
    mutating func findPrivateImages() async {
        let client = APIClient(socketPath: daemon.client.socketPath, timeoutMilliseconds: 5_000)
        let questions = Set(stack.services.compactMap(\.unaskedImage)).map { image in
            let path = ["distribution"] + image.split(separator: "/").map { String($0) } + ["json"]
            return (image, Task { try? await client.send(APIRequest(method: "GET", path: path)) })
        }
        for (image, question) in questions {
            let response = await question.value
            // The engine passes on some registries' refusals only as words.
            let text = String(decoding: response?.body ?? [], as: UTF8.self)
            let isRefused =
                [401, 403].contains(response?.status)
                || ["unauthorized", "denied", "no basic auth credentials"].contains(
                    where: text.contains
                )
            around.registries.access[image] =
                response?.status == 200 ? .open : isRefused ? .login : .unknown
        }
    }

    func plan() async throws -> Plan {
        for service in stack.services
        where around.options.isPlan && (service.isBuilt || service.pull != nil) {
            Console.complain(
                "note: service \(service.name): the plan does not \(service.isBuilt ? "build" : "pull") its image, which may change more"
            )
        }
        let query: [APIRequest.Parameter] = [
            .init("deploy", "true"), .init("takeOver", "\(around.options.takesOver)"),
            .init("accept", "\(around.options.acceptsDifference)"),
        ]
        return try await Plan(at: daemon, query: query) { docker in
            if !orphans.isEmpty { try docker.run(["service", "rm"] + orphans) }
            try send(by: docker)
        }
    }

    func createFolders() throws {
        for folder in stack.services.flatMap(\.folders) {
            do {
                try FileManager.default.createDirectory(
                    atPath: folder,
                    withIntermediateDirectories: true
                )
            } catch {
                throw CommandFailure(
                    .failed,
                    what: "",
                    why: "the folder \(folder) cannot be created; run 'sudo mkdir -p \(folder)'"
                )
            }
        }
    }

    func send(by docker: DockerCommand, without services: [String] = []) throws {
        var around = around
        around.options.dropsLogins = !sendsLogin
        around.options.scratch = try PrivateFolder().path
        defer { try? FileManager.default.removeItem(atPath: around.options.scratch) }
        let stack = Stack(project, in: around)
        for file in stack.contents {
            try DurableFile.replace(file.path, with: Array(file.text.utf8))
        }
        let options =
            (sendsLogin ? ["--with-registry-auth"] : []) + [
                "--resolve-image=never", "--compose-file=-",
            ]
        try docker.run(
            ["stack", "deploy"] + options + [project.name],
            input: stack.text(without: services),
            without: stack.emptyVariables
        )
    }
}
