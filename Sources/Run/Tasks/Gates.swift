package import Base
import FoundationEssentials
package import Agent
import DockerWire
import Gate
package import JSONWire
import LinuxSystem
package import Overlay
package import SwarmCore
import Synchronization
import Waiting

/// Gives new containers the gate, and opens it.
///
/// Its files are in the state directory, because `/run` is usually mounted with `noexec`. They stay
/// when the node leaves its swarm: `docker cp` needs every file that a container has mounted.
package final class Gates: Sendable {
    /// How runc begins the reason why a command cannot be started.
    private static let commandFailure = "unable to start container process: "

    /// In the engine's data root, so that standalone containers outlast the state directory.
    private static let lastingFolder = "waggle-gate"

    package let names: NameFolders
    private let folder: String
    /// The engine's paths of the files that this process has written.
    private let installed = Mutex<[String: String]>([:])
    /// The names of containers that wait at a gate, and that this node has no record of.
    private let strays = Mutex<[String]>([])

    package init(stateDirectory: String) {
        folder = stateDirectory + "/gate"
        names = NameFolders(path: stateDirectory + "/hosts")
    }

    /// Whether a container's first process waits at its gate.
    package func isWaiting(_ pid: Int32) -> Bool { Gate.progress(of: pid) == .waiting }

    /// Whether a container's first process has exited.
    package func hasEnded(_ pid: Int32) -> Bool { Gate.progress(of: pid) == .ended }

    /// Returns the body of `containers/create` with the gate, and writes the files that it mounts.
    package func add(
        to body: JSONValue,
        of id: TaskID,
        isTask: Bool,
        _ engine: EngineClient
    ) async throws -> JSONValue {
        let request = GateRequest(body, on: GateRequest.Engine(engine), isTask: isTask)
        let gate = try await install(request.program, for: engine)
        var image = JSONValue.null
        if request.isEntrypoint {
            image = try await engine.configuration(of: body["Image"]?.stringValue ?? "")
        }
        // Both directories are in the state directory.
        let files = gate.dropLast("gate/\(request.program.rawValue)".count) + "hosts/\(id)/own"
        var new = try request.body(gate: gate, folder: String(files), image: image)
        if request.canOpenAlone, (try? await installLasting(request.program, for: engine)) != nil {
            let presence = gate.dropLast(request.program.rawValue.count) + "presence"
            new = try request.body(
                gate:
                    "\(engine.settings.dataRoot)/\(Self.lastingFolder)/\(request.program.rawValue)",
                folder: String(files),
                image: image,
                presence: String(presence)
            )
        }
        if !request.files.isEmpty { try await names.write(for: id, like: request.host, engine) }
        return new
    }

    /// Writes all files again, for containers that may be started at the engine.
    func renew(for engine: EngineClient) async throws {
        for program in GateRequest.Program.allCases {
            _ = try await install(program, for: engine)
        }
        // On a full disk, the file of the last run will do.
        try? await markPresence()
    }

    private func installLasting(
        _ program: GateRequest.Program,
        for engine: EngineClient
    ) async throws {
        let root = engine.settings.dataRoot
        guard root != "" else {
            throw TaskRefusal(description: "the engine has no data root")
        }
        _ = try await install(
            program,
            in: "\(engine.settings.root.ownPath(of: root))/\(Self.lastingFolder)",
            for: engine
        )
        try await markPresence()
    }

    private func markPresence() async throws {
        let file = folder.dropLast("gate".count) + GateRequest.presenceFile
        if FileManager.default.fileExists(atPath: String(file)) { return }
        try await onThread { [folder] () throws in
            // Any user in a container has to see the file.
            try DurableFile.makeDirectories(folder + "/presence", mode: 0o755)
            try FileManager.default.setAttributes(
                [.posixPermissions: 0o755],
                ofItemAtPath: folder + "/presence"
            )
            try DurableFile.replace(String(file), with: [])
        }
    }

    /// Removes the file that makes standalone containers wait, unless the engine still has such a container.
    func removePresence(in engine: EngineClient) async throws {
        let listed = try await engine.get("/containers/json?all=true").arrayValue ?? []
        let isNeeded = listed.contains {
            GateLabel(of: $0) != nil && $0["Labels"]?[ContainerLabel.task] == nil
        }
        let file = String(folder.dropLast("gate".count) + GateRequest.presenceFile)
        if !isNeeded { try FileManager.default.removeItem(atPath: file) }
    }

    /// Returns the engine's path of the file.
    private func install(
        _ program: GateRequest.Program,
        in other: String? = nil,
        for engine: EngineClient
    ) async throws -> String {
        let path = "\(other ?? folder)/\(program.rawValue)"
        let bytes = Gate.program(isInit: program == .supervisor)
        let isIntact = { @Sendable in
            (try? TextFile.bytes(path: path, bytesMax: bytes.count)) == bytes
        }
        if let known = installed.withLockIfAvailable({ $0[path] }) ?? nil, isIntact() {
            return known
        }
        return try await onThread { [self] () throws in
            try installed.withLock { installed in
                if let known = installed[path], isIntact() { return known }
                do throws(SystemError) {
                    try ProgramFile.install(bytes, at: path, capabilities: program.capabilities)
                } catch {
                    if error.isNotPermitted {
                        throw TaskRefusal(
                            description: "containers cannot execute \(path) (\(error)); "
                                + "mount the state directory without noexec"
                        )
                    }
                    // On a full disk, the file of the last run will do.
                    if !isIntact() { throw error }
                }
                let outside = engine.settings.root.path(ofOwn: path)
                installed[path] = outside
                return outside
            }
        }
    }

    /// Sets the sysctls of a waiting container's interfaces, and lets its program start.
    ///
    /// Throws: `TaskRefusal` if it never can.
    package func open(in pid: Int32, after settings: [KernelSetting]) async throws {
        let failure: String?
        do {
            failure = try await onThread { () throws(SystemError) -> String? in
                if let failure = try Self.set(settings, in: pid) { return failure }
                return try Gate.open(in: pid)
            }
        } catch {
            if hasEnded(pid) { throw TaskNotReady("the container has ended") }
            guard error.isRefused else { throw error }
            if Gate.progress(of: pid) == .waiting {
                throw TaskNotReady("the container is starting")
            }
            throw TaskRefusal(
                description:
                    "Waggle cannot reach the container's first process; use a runtime that "
                    + "shares the machine's kernel, such as runc or crun"
            )
        }
        if let failure { throw TaskRefusal(description: Self.commandFailure + failure) }
    }

    /// One for each waiting container that this node has no record of.
    package var problems: [Complaint] {
        strays.withLock { $0 }.map { name in
            Complaint(
                "container \(name) waits for networks of a swarm that this node does not know it on",
                fix: "create it again through Waggle's socket"
            )
        }
    }

    /// Looks for such containers among the listed ones, which are neither tasks nor standalone.
    package func findStrays(_ listed: [JSONValue], _ engine: EngineClient) async {
        var found: [String] = []
        for entry in listed where entry["State"] == "running" && GateLabel(of: entry) != nil {
            guard let id = entry["Id"]?.stringValue,
                let container = try? await engine.get("/containers/\(id)/json"),
                let pid = container["State"]?["Pid"]?.intValue.flatMap({ Int32(exactly: $0) }),
                Gate.progress(of: pid) == .waiting
            else { continue }
            found.append(String(container["Name"]?.stringValue?.dropFirst() ?? ""))
        }
        strays.withLock { $0 = Array(found.sorted().prefix(20)) }
    }

    /// Returns why one of them cannot be set.
    private static func set(
        _ settings: [KernelSetting],
        in pid: Int32
    ) throws(SystemError) -> String? {
        if settings.isEmpty { return nil }
        return try NetworkNamespace.inside(path: "\(NamespacePath(pid: pid))") { () -> String? in
            for setting in settings {
                do throws(SystemError) {
                    try TextFile.overwrite(
                        path: "/proc/sys/net/\(setting.name)",
                        with: setting.value
                    )
                } catch {
                    return "\(error)"
                }
            }
            return nil
        }
    }
}

extension GateRequest.Engine {
    fileprivate init(_ engine: EngineClient) {
        let settings = engine.settings
        self.init()
        (isPodman, relabels) = (engine.isPodman, engine.isPodman || settings.hasSELinux)
        (hasInitProgram, usesInit) = (settings.hasInitProgram, settings.usesInit)
        forbidsNewPrivileges = settings.forbidsNewPrivileges
        limitsStack = settings.limitsStack
    }
}
