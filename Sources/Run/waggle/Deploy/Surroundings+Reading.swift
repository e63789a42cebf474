import ComposeWire
import FoundationEssentials
import HTTPAPI
import JSONWire
import LinuxSystem
import Terminal

extension Surroundings {
    /// Reads what does not depend on the project.
    init(_ daemon: LocalAPI, folder: String) async throws {
        async let networks = daemon.networks()
        async let containers = daemon.docker(
            "GET",
            ["containers", "json"],
            query: [
                .init("all", "1"), .init("filters", #"{"label":["com.docker.compose.oneoff"]}"#),
            ]
        )
        let info: Docker.Info = try await daemon.docker("GET", ["info"]).fields()
        if info.swarm.localNodeState == "inactive" {
            throw CommandFailure(
                .failed,
                what: "",
                why: "this node is in no swarm",
                advice: "run 'docker swarm init'"
            )
        }
        if info.swarm.localNodeState == "active", !info.swarm.controlAvailable {
            throw CommandFailure(
                .failed,
                what: "",
                why: "this node is a worker",
                advice:
                    "deploy on a manager, or run 'docker node promote \(info.swarm.nodeID)' on one"
            )
        }
        self.init(node: info.swarm.nodeID, folder: folder)
        options.hasProxies =
            DockerEndpoint.clientSettings?["proxies"]?.objectValue?.isEmpty == false
        engine = (
            info.securityOptions.contains("name=selinux"), info.loggingDriver, info.architecture
        )
        services = try await daemon.services().map { DeployedService($0.json) }
        for node in try await daemon.nodes() { hostnames[node.id] = node.description.hostname }
        self.networks = try await networks.map(\.json)
        self.containers = try await containers.fields()
        guard hasSocketMount else { return }
        for home in try await daemon.swarm("volumes").arrayValue ?? [] {
            for volume in [String](reading: home["volumes"]) {
                homes[volume, default: []].insert(home["node"]?.stringValue ?? "")
            }
        }
    }

    /// Reads the paths, volumes and images that a project names.
    mutating func read(for project: Project, _ daemon: LocalAPI) async throws {
        for path in project.paths { paths[path] = Path(at: path) }
        if project.hasPortWithoutAddress {
            options.portAddress = try await daemon.swarm("deploys/defaults")["portAddress"]?
                .stringValue
        }
        for name in project.externalVolumes {
            volumes[name] = try await daemon.find(["volumes", name])
        }
        let reads = project.images.map { name in
            Task {
                guard
                    let image = try await daemon.find(
                        ["images"] + name.split(separator: "/").map { String($0) } + ["json"]
                    )
                else { return (JSONValue?.none, false) }
                if image["RepoDigests"] == [] { return (image, false) }
                let answer = try await daemon.swarm("origin", .init("image", name))
                return (image, answer["fromRegistry"] == true)
            }
        }
        for (name, read) in zip(project.images, reads) {
            let (image, isPullable) = try await read.value
            images[name] = image
            if isPullable { registries.pullable.insert(name) }
        }
    }
}

extension Surroundings.Path {
    fileprivate init(at path: String) {
        do {
            let found = try FileManager.default.attributesOfItem(
                atPath: URL(filePath: path).resolvingSymlinksInPath().path
            )
            func number(_ key: FileAttributeKey) -> Int {
                (found[key] as? any BinaryInteger).map { Int(clamping: $0) } ?? 0
            }
            let isFile =
                found[.type] as? FileAttributeType == .typeRegular
                && FileManager.default.isReadableFile(atPath: path)
            self =
                isFile
                ? .file(
                    bytes: number(.size),
                    user: number(.ownerAccountID),
                    group: number(.groupOwnerAccountID),
                    mode: number(.posixPermissions) & 0o777
                ) : .other
        } catch {
            self = (error as? CocoaError)?.code == .fileReadNoSuchFile ? .missing : .other
        }
    }
}

extension LocalAPI {
    /// An object of Docker's API; nil if there is none.
    fileprivate func find(_ path: [String]) async throws -> JSONValue? {
        let response = try await client.send(APIRequest(method: "GET", path: path))
        return response.status == 404 ? .none : try response.document(in: words)
    }

    /// A document of Waggle's own routes for the swarm.
    func swarm(_ route: String, _ query: APIRequest.Parameter...) async throws -> JSONValue {
        let response = try await client.send(
            APIRequest(
                method: "GET",
                path: WaggleRoute.prefix + ["swarm"]
                    + route.split(separator: "/").map { String($0) },
                query: query
            )
        )
        return try response.document(in: words)
    }
}
