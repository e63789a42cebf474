import Foundation
import Glibc
import MemberService

/// The services under test, and folders for their members.
enum Service {
    /// Members of a key-value store.
    static let path = program("KeyValueService", givenBy: "WAGGLE_KEY_VALUE_BIN")

    /// The program named by the variable, or the one built beside this test program.
    private static func program(_ name: String, givenBy variable: String) -> String {
        if let given = ProcessInfo.processInfo.environment[variable], !given.isEmpty {
            return URL(filePath: given).path
        }
        let root = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
            .deletingLastPathComponent().deletingLastPathComponent()
        let programs = ["/proc/self/exe"] + CommandLine.arguments.filter { $0.hasPrefix("/") }
        let folders =
            programs.map { URL(filePath: $0).resolvingSymlinksInPath().deletingLastPathComponent() }
            + [root.appending(path: ".build-debug/debug")]
        return folders.map { $0.appending(path: name).path }
            .first { FileManager.default.isExecutableFile(atPath: $0) } ?? name
    }

    /// Small segments and frequent snapshots, so that a short run has many of both.
    static let small = ["--segment", "1048576", "--snapshot", "2000", "--kept", "200"]

    /// Runs `body` with a temporary folder, which is always removed.
    static func withFolder(_ body: (String) throws -> Void) throws {
        let folder = FileManager.default.temporaryDirectory
            .appending(path: "waggle-cluster-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        try body(folder.path)
    }

    static func cluster(_ folder: String, _ options: [String] = small) throws -> MemberCluster {
        try MemberCluster(program: path, folder: folder, options: options)
    }
}
