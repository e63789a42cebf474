import FoundationEssentials
import JSONWire
import LinuxSystem
import Sodium
import SwarmKitWire
import Terminal

/// The directory `swarm` in dockerd's data root, which makes dockerd a node of its swarm.
struct DockerSwarmDirectory {
    /// etcd's log has files of 64 MB; a snapshot has the whole state.
    private static let fileBytesMax = 1 << 30

    /// dockerd's data root.
    let root: String

    var path: String { root + "/swarm" }
    /// Where dockerd does not look for it.
    var parkedPath: String { path + ".parked" }

    /// Whether dockerd starts as a node of a swarm.
    var isInUse: Bool { Console.exists(path + "/docker-state.json") }
    var isParked: Bool { Console.exists(parkedPath) }

    init(root: String) { self.root = root }

    /// `info`: the engine's answer to `/info`.
    init(info: Docker.Info) { root = info.dockerRootDir ?? "/var/lib/docker" }

    /// A small file, parked or not; nil if there is none.
    func file(_ name: String) throws -> [UInt8]? {
        try TextFile.bytes(ifAny: "\(isInUse ? path : parkedPath)/\(name)", bytesMax: 1 << 20)
    }

    /// The addresses with which the node entered the swarm, as `POST /swarm/init` takes them.
    func addresses() throws -> JSONValue {
        let state = try file("docker-state.json").map { try JSONValue(file: $0) }
        var body = state?.only("AdvertiseAddr", "DataPathAddr") ?? [:]
        let listen = state?["ListenAddr"]?.stringValue ?? ""
        body["ListenAddr"] = .string(listen == "" ? "0.0.0.0:2377" : listen)
        return body
    }

    /// Whether it has a Raft log.
    var isOfManager: Bool { Console.exists("\(isInUse ? path : parkedPath)/raft/wal-v3-encrypted") }

    /// The number of managers in its swarm; nil unless this node is one.
    func managerCount() throws -> Int? {
        guard isOfManager else { return nil }
        return try file("state.json").map { try JSONValue(file: $0) }?.arrayValue?.count ?? 1
    }

    /// Reads the Raft log and the snapshots of a manager, which may be running.
    func secrets(versions: [String: UInt64], unlockKey: String) throws -> SwarmKitSecrets {
        let path = isInUse ? path : parkedPath
        var found = try SwarmKitSecrets(
            keyFile: try TextFile.bytes(
                path: path + "/certificates/swarm-node.key",
                bytesMax: 1 << 20
            ),
            unlockKey: unlockKey,
            versions: versions,
            cipher: SecretBox.open
        )
        for (name, isLog) in [("snap", false), ("wal", true)] {
            let directory = "\(path)/raft/\(name)-v3-encrypted"
            for file in try FileManager.default.contentsOfDirectory(atPath: directory).sorted()
            where file.hasSuffix(".\(name)") {
                // dockerd removes old files at any time, and the caller notices what is missing.
                let bytes = try TextFile.bytes(
                    ifAny: "\(directory)/\(file)",
                    bytesMax: Self.fileBytesMax
                )
                if isLog { found.read(log: bytes ?? []) } else { found.read(snapshot: bytes ?? []) }
            }
        }
        return found
    }

    /// Only while dockerd is stopped.
    func park() throws {
        if isInUse { try move(path, to: parkedPath) }
    }

    /// Only while dockerd is stopped.
    func unpark() throws {
        guard isParked else { return }
        if isInUse { throw SetupPlan.failure("\(path) belongs to another swarm") }
        // dockerd creates an empty one at each start.
        if Console.exists(path) { try FileManager.default.removeItem(atPath: path) }
        try move(parkedPath, to: path)
    }

    private func move(_ old: String, to new: String) throws {
        try FileManager.default.moveItem(atPath: old, toPath: new)
        try BackupStream.syncFolder(of: new)
    }
}
