import Agent
import FoundationEssentials
import JSONWire
import LinuxSystem
import OpenSSL
import SwarmCore
import Waiting

/// A volume of this node's engine, whose files the daemon reads and writes itself.
///
/// The engine's API can neither rename a volume nor copy extended attributes.
struct LocalVolume: Sendable {
    /// The copy is written beside the volume's files, so that a rename puts it in their place.
    private static let stagingPrefix = "waggle-staging-"
    /// SELinux labels belong to the node.
    private static let tar = [
        "tar", "--file=-", "--numeric-owner", "--blocking-factor=512", "--acls", "--xattrs",
        "--xattrs-include=*", "--xattrs-exclude=security.selinux",
    ]

    let name: String
    let labels: [String: String]
    /// The directory with `_data`, as this process reaches it.
    let folder: String

    var path: String { folder + "/_data" }
    var hasData: Bool {
        get throws {
            try FileManager.default.fileExists(atPath: path)
                && !FileManager.default.contentsOfDirectory(atPath: path).isEmpty
        }
    }

    /// `labels`: creates the volume with these if it is missing.
    init(
        _ name: String,
        of engine: EngineClient,
        creatingWith labels: [String: String]? = nil
    ) async throws {
        let target = "/volumes/" + EngineClient.escape(name)
        let volume: JSONValue
        do throws(EngineFault) {
            volume = try await engine.get(target)
        } catch {
            guard error.status == 404, let labels else { throw error }
            let members = labels.map { JSONMember($0, .string($1)) }
            _ = try await engine.post(
                "/volumes/create",
                ["Name": .string(name), "Labels": .object(members)]
            )
            volume = try await engine.get(target)
        }
        guard volume["Driver"] == "local", volume["Options"]?.objectValue?.isEmpty ?? true,
            let point = volume["Mountpoint"]?.stringValue, point.hasSuffix("/_data")
        else {
            throw CallFailure.refused(
                "the volume \(name) has a driver or options of its own; copy it yourself, and use --no-copy"
            )
        }
        self.name = name
        self.labels = Dictionary(
            (volume["Labels"]?.objectValue ?? []).map { ($0.key, $0.value.stringValue ?? "") }
        ) { $1 }
        folder = engine.settings.root.ownPath(of: String(point.dropLast("/_data".count)))
    }

    /// Throws if a running container has the volume, other than those of these tasks.
    func checkUnused(by engine: EngineClient, besides tasks: [String] = []) async throws {
        let filters: JSONValue = ["volume": [.string(name)]]
        let users =
            try await engine.get("/containers/json?filters=" + EngineClient.escape("\(filters)"))
            .arrayValue ?? []
        guard
            let other = users.first(where: {
                !tasks.contains($0["Labels"]?[ContainerLabel.task]?.stringValue ?? "")
            })
        else { return }
        let container = other["Names"]?.arrayValue?.first?.stringValue?.dropFirst() ?? ""
        throw CallFailure.refused(
            "the container \(container) uses the volume \(name); stop it first"
        )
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

    func pack() throws -> PipedProgram {
        try PipedProgram(
            Self.tar + ["--create", "--format=posix", "--sparse", "--directory=\(path)", "."],
            takesInput: false
        )
    }

    func unpack(for move: String) throws -> PipedProgram {
        try FileManager.default.createDirectory(
            atPath: staging(of: move),
            withIntermediateDirectories: false,
            attributes: [.posixPermissions: 0o700]
        )
        return try PipedProgram(
            Self.tar + [
                "--extract", "--same-owner", "--same-permissions", "--read-full-records",
                "--warning=no-timestamp", "--directory=\(staging(of: move))",
            ],
            takesInput: true
        )
    }

    /// Reads a directory again, without `tar`; equal trees have equal digests.
    static func digest(of path: String) async throws -> [UInt8] {
        let isCancelled = Watched(false)
        let digest = try await withTaskCancellationHandler {
            try await onThread { () throws -> [UInt8] in
                var digest: [UInt8] = []
                try FileTree(path).describe { part in
                    let both = digest + SHA256.hash(part)
                    digest = SHA256.hash(both.span)
                    return !isCancelled.value
                }
                return digest
            }
        } onCancel: {
            isCancelled.publish(true)
        }
        try Task.checkCancellation()
        return digest
    }
}
