import FoundationEssentials
import HTTPAPI
import JSONWire
import LinuxSystem
import Terminal

/// One change that `waggle setup` makes to the machine, or a check of its result.
enum SetupStep {
    /// `purpose`: for the user who confirms it.
    case write(path: String, purpose: String, text: String)
    case remove(path: String)
    /// Removes a socket file that a stopped unit has left.
    case removeSocket(path: String)
    /// `isOptional`: whether the next step follows if it fails.
    case systemctl(String, isOptional: Bool = false)
    case park(DockerSwarmDirectory)
    case unpark(DockerSwarmDirectory)
    /// Checks that Waggle answers at Docker's socket, and reaches the engine if there is one.
    case check(hasEngine: Bool)

    /// The line in the plan that the user confirms; nil for a step that is not worth one.
    var summary: String? {
        switch self {
        case .write(let path, let purpose, _): "write \(path): \(purpose)"
        case .remove(let path): "remove \(path)"
        case .park(let swarm): "rename \(swarm.path) to \(swarm.parkedPath): dockerd is in no swarm"
        case .unpark(let swarm):
            "rename \(swarm.parkedPath) to \(swarm.path): dockerd is in its swarm again"
        case .systemctl(let words, _) where !words.hasPrefix("reset-failed"): "systemctl \(words)"
        case .systemctl, .removeSocket, .check: nil
        }
    }

    func run() async throws {
        let files = FileManager.default
        switch self {
        case .write(let path, _, let text):
            try files.createDirectory(
                atPath: Self.directory(of: path),
                withIntermediateDirectories: true,
                attributes: [.posixPermissions: 0o755]
            )
            try DurableFile.replace(path, with: Array(text.utf8))
            try files.setAttributes([.posixPermissions: 0o644], ofItemAtPath: path)
        case .remove(let path):
            try files.removeItem(atPath: path)
            let directory = Self.directory(of: path)
            if directory.hasSuffix(".d"), try files.contentsOfDirectory(atPath: directory).isEmpty {
                try files.removeItem(atPath: directory)
            }
        case .removeSocket(let path):
            if (try? FileAccess(path: path))?.isSocket == true {
                try files.removeItem(atPath: path)
            }
        case .systemctl(let words, let isOptional):
            do throws(CommandFailure) {
                try SystemdUnit.systemctl(words.split(separator: " ").map { String($0) })
            } catch {
                if !isOptional { throw error }
            }
        case .park(let swarm): try swarm.park()
        case .unpark(let swarm): try swarm.unpark()
        case .check(let hasEngine):
            guard await DockerSocket.isWaggle else {
                throw SetupPlan.failure("Waggle does not answer at \(DockerSocket.path)")
            }
            if hasEngine, await DockerSocket.get(["containers", "json"]) == nil {
                throw SetupPlan.failure("Waggle does not reach the container engine")
            }
        }
    }

    private static func directory(of path: String) -> String {
        String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)])
    }
}

/// The socket that the `docker` command and other tools use by default.
enum DockerSocket {
    static let path = "/run/docker.sock"
    /// Both of its names.
    static let paths = [path, "/var" + path]

    static var isWaggle: Bool {
        get async { await send(["_ping"])?.header("Server")?.hasPrefix("Waggle/") == true }
    }

    /// The document at a route; nil if there is none.
    static func get(_ route: [String], at socket: String = path) async -> JSONValue? {
        guard let body = await send(route, to: socket)?.body else { return nil }
        return try? JSONValue(parsing: body, limits: JSONLimits(bytesMax: body.count))
    }

    private static func send(_ route: [String], to socket: String = path) async -> APIResponse? {
        let request = APIRequest(method: "GET", path: route)
        let response = try? await APIClient(socketPath: socket).send(request)
        return response?.status == 200 ? response : nil
    }
}
