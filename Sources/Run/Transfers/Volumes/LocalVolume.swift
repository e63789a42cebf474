package import Agent
import Base
import FoundationEssentials
package import JSONWire
import LinuxSystem
package import SwarmCore
import Waiting

/// A volume of this node's engine, whose files the daemon reads and writes itself.
///
/// The engine's API can neither rename a volume nor copy extended attributes.
package struct LocalVolume: Sendable {
    /// The copy is written beside the volume's files, so that a rename puts it in their place.
    private static let stagingPrefix = "waggle-staging-"
    /// ACLs travel as attributes, since `--acls` would store names.
    ///
    /// SELinux labels belong to the node.
    private static let tar = [
        "tar", "--file=-", "--numeric-owner", "--blocking-factor=512", "--xattrs",
        "--xattrs-include=*", "--xattrs-exclude=security.selinux",
    ]

    package let name: String
    package let labels: [String: String]
    /// Whether its files are in the engine's own directory.
    package let isPlain: Bool
    private let isLocal: Bool
    /// The path that a volume with `o=bind` shows.
    let device: String?
    /// The directory with `_data`, as this process reaches it; empty for other drivers.
    let folder: String

    /// Reads the engine's description of a volume.
    package init(_ json: JSONValue, of engine: EngineClient) { self.init(json, engine.settings) }

    /// The same without a connection to the engine.
    package init(_ json: JSONValue, _ settings: EngineSettings) {
        name = json["Name"]?.stringValue ?? ""
        labels = Dictionary(
            (json["Labels"]?.objectValue ?? []).map { ($0.key, $0.value.stringValue ?? "") }
        ) { $1 }
        isLocal = LocalMounts.isLocal(
            driver: json["Driver"]?.stringValue ?? "",
            type: json["Options"]?["type"]?.stringValue ?? ""
        )
        let options = json["Options"]?["o"]?.stringValue?.split(separator: ",") ?? []
        device =
            isLocal && options.contains { $0 == "bind" || $0 == "rbind" }
            ? json["Options"]?["device"]?.stringValue : nil
        let point = json["Mountpoint"]?.stringValue ?? ""
        folder =
            isLocal && point.hasSuffix("/_data")
            ? settings.root.ownPath(of: String(point.dropLast("/_data".count))) : ""
        isPlain = folder != "" && json["Options"]?.objectValue?.isEmpty != false
    }

    /// The directory that containers see.
    package var path: String { folder + "/_data" }

    // MARK: Marks

    /// The engine removes this file with the volume, so a new volume of the same name has none.
    private var markPath: String { folder + "/waggle.json" }

    /// Reads its mark, and whether it has files.
    package func sighting() throws -> VolumeSighting {
        var sighting = VolumeSighting(name)
        (sighting.isLocal, sighting.canMark) = (
            isLocal, folder != "" && FileManager.default.isWritableFile(atPath: folder)
        )
        guard sighting.canMark else { return sighting }
        sighting.isEmpty = isPlain && FileTree(path).isEmpty
        guard FileManager.default.fileExists(atPath: markPath) else { return sighting }
        let text = try TextFile.read(path: markPath, bytesMax: 4_096)
        sighting.mark = try? VolumeMark(callBytes: Array(text.utf8))
        // A damaged mark matches nothing.
        if !sighting.isValid { sighting.mark = nil }
        return sighting
    }

    func write(_ mark: VolumeMark) throws {
        try restoreDirectory()
        try DurableFile.replace(markPath, with: mark.callBytes + [0x0a])
    }

    func removeMark() throws {
        try restoreDirectory()
        try FileManager.default.removeItem(atPath: markPath)
    }

    /// A volume has no `_data` right after that was set aside.
    private func restoreDirectory() throws {
        if !FileManager.default.fileExists(atPath: path) {
            try FileManager.default.createDirectory(
                atPath: path,
                withIntermediateDirectories: false,
                attributes: [.posixPermissions: 0o755]
            )
        }
    }

    // MARK: Copies

    func staging(of move: String) -> String { "\(folder)/\(Self.stagingPrefix)\(move)" }

    /// Removes the copy of one move, or those of all.
    func discardStaging(of move: String = "") async {
        await onThread {
            for name in (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
            where name.hasPrefix(Self.stagingPrefix + move) {
                // The next move tries again.
                _ = try? Program.output(
                    of: "rm",
                    ["-rf", "--one-file-system", "\(folder)/\(name)"],
                    seconds: 3_600
                )
            }
        }
    }

    /// Passes on its archive in whole records.
    func pack(to write: ([UInt8]) async throws -> Void) async throws {
        let tar = try PipedProgram(
            Self.tar + ["--create", "--format=posix", "--sparse", "--directory=\(path)", "."],
            takesInput: false
        )
        while case let part = await onThread({ tar.read(1 << 20) }), !part.isEmpty {
            try await write(part)
        }
        try await onThread { try tar.finish() }
    }

    /// Writes an archive beside its files, and returns the first warning of `tar`.
    ///
    /// `mode`: that of the top directory, unless the archive has one.
    func unpack(
        for move: String,
        mode: Int = 0o700,
        _ read: () async throws -> [UInt8]?
    ) async throws -> [String] {
        try FileManager.default.createDirectory(
            atPath: staging(of: move),
            withIntermediateDirectories: false,
            attributes: [.posixPermissions: mode]
        )
        // Files inherit it, and podman labels a volume only at its creation.
        try FileTree.copySELinuxLabel(of: path, to: staging(of: move))
        let tar = try PipedProgram(
            Self.tar + [
                "--extract", "--same-owner", "--same-permissions", "--read-full-records",
                "--warning=no-timestamp", "--directory=\(staging(of: move))",
            ],
            takesInput: true
        )
        defer { tar.stop() }
        while let part = try await read() { try await onThread { try tar.write(part) } }
        try await onThread { try tar.finish() }
        // It only warns of attributes that this file system does not take.
        return tar.messages().split(separator: "\n").prefix(1).map { String($0) }
    }

    func syncStaging(of move: String) async throws {
        _ = try await onThread {
            try Program.output(of: "sync", ["--file-system", staging(of: move)], seconds: 3_600)
        }
    }
}

/// The engine's routes for volumes.
extension EngineClient {
    /// The volumes that match the filters of `docker volume ls`.
    package func volumes(_ filters: JSONValue = [:]) async throws(EngineFault) -> [LocalVolume] {
        let list = try await get("/volumes?filters=" + Percent.encode("\(filters)"))
        return (list["Volumes"]?.arrayValue ?? []).map { LocalVolume($0, of: self) }
    }

    func volume(_ name: String) async throws(EngineFault) -> LocalVolume? {
        do {
            // podman also takes the beginning of a name.
            let volume = LocalVolume(try await get("/volumes/" + Percent.encode(name)), of: self)
            return volume.name == name ? volume : nil
        } catch {
            if error.status == 404 { return nil }
            throw error
        }
    }

    func createVolume(_ name: String, labels: [String: String]) async throws(EngineFault) {
        _ = try await post(
            "/volumes/create",
            ["Name": .string(name), "Labels": .object(labels.map { JSONMember($0, .string($1)) })]
        )
    }

    /// Renames the contents of a volume into a new one.
    func setAside(_ old: LocalVolume, as name: String) async throws {
        try await createVolume(name, labels: [:])
        guard let new = try await volume(name) else {
            throw CallFailure.refused("the engine has not created the volume \(name)")
        }
        try await onThread { try FileTree.move(old.path, to: new.path) }
    }

    /// The running containers that mount a volume, each with the id of its task.
    ///
    /// `writing`: without those that only read it.
    func users(
        ofVolume name: String,
        writing: Bool = false
    ) async throws(EngineFault) -> [(name: String, task: String)] {
        let filters: JSONValue = ["volume": [.string(name)]]
        return
            (try await get("/containers/json?filters=" + Percent.encode("\(filters)")).arrayValue
            ?? [])
            .filter { !writing || Self.written(by: $0).contains(name) }
            .map {
                (
                    String($0["Names"]?.arrayValue?.first?.stringValue?.dropFirst() ?? ""),
                    $0["Labels"]?[ContainerLabel.task]?.stringValue ?? ""
                )
            }
    }
}

extension CallFailure {
    /// Names a helper program's first error.
    init(_ failure: Program.Failure) {
        self = .refused(
            failure.isMissing
                ? "install \(failure.program)"
                : "\(failure.program) has failed: \(failure.message.prefix { !$0.isNewline })"
        )
    }
}
