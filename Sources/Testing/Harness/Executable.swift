package import Foundation

/// The `waggle` executable under test.
package enum Executable {
    /// The path in `WAGGLE_BIN`, or else the executable that was built beside this test program.
    package static let path: String = {
        let environment = ProcessInfo.processInfo.environment
        if let given = environment["WAGGLE_BIN"], !given.isEmpty {
            return URL(filePath: given).path
        }
        return beside("waggle") ?? "waggle"
    }()

    /// The path of a program that was built beside this test program.
    package static func beside(_ name: String) -> String? {
        folders.map { $0.appending(path: name).path }
            .first { FileManager.default.isExecutableFile(atPath: $0) }
    }

    /// Folders in which the build may have put a program, likeliest first.
    private static var folders: [URL] {
        let programs = ["/proc/self/exe"] + CommandLine.arguments.filter { $0.hasPrefix("/") }
        let beside = programs.map {
            URL(filePath: $0).resolvingSymlinksInPath().deletingLastPathComponent()
        }
        return beside + [Repository.root.appending(path: ".build-debug/debug")]
    }
}

/// The repository from which this test was built, found through the path of this file.
package enum Repository {
    package static let root = URL(filePath: #filePath)
        .deletingLastPathComponent().deletingLastPathComponent()
        .deletingLastPathComponent().deletingLastPathComponent()

    /// The path of a file in `fixtures/node`.
    package static func fixture(_ name: String) -> String {
        root.appending(path: "fixtures/node/\(name)").path
    }
}

/// A program of this machine, looked up as a shell does.
package enum Tool {
    /// Where `.ci/tools` puts the current dockerd, `docker`, nft and ip.
    package static let currentFolder = Repository.root.appending(path: ".build-tools/bin").path
    /// Whether the machine's own versions are used although there are current ones.
    @TaskLocal package static var usesInstalled = false

    package static var searchPath: String {
        (usesInstalled ? "" : currentFolder + ":")
            + "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
    }

    /// Debian's own Python, for which python3-dnspython is installed.
    package static let python = "/usr/bin/python3"

    package static func path(_ name: String) -> String? {
        if name.hasPrefix("/") {
            return FileManager.default.isExecutableFile(atPath: name) ? name : nil
        }
        return searchPath.split(separator: ":").map { "\($0)/\(name)" }
            .first { FileManager.default.isExecutableFile(atPath: $0) }
    }

    package static func has(_ names: String...) -> Bool {
        names.allSatisfy { path($0) != nil }
    }
}
