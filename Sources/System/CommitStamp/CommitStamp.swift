import Foundation
import PackagePlugin

/// Gives the executable the commit from which it is built, as the constant `buildCommit`.
///
/// Sources without git's directory take it from the variable `WAGGLE_COMMIT`.
@main
struct CommitStamp: BuildToolPlugin {
    /// Leaves the file alone while the commit is the same, so that nothing is compiled again.
    ///
    /// It has backticks, since Swift Build takes `$(...)` for one of its own settings.
    private static let script = """
        commit=`git --git-dir "$1/.git" rev-parse -q --verify HEAD 2> /dev/null || echo "$3"`
        commit=`echo "$commit" | grep -Eom1 '^[0-9a-f]{7,8}' || echo unknown`
        line="let buildCommit = \\"$commit\\""
        grep -qsxF "$line" "$2" || echo "$line" > "$2"
        """

    func createBuildCommands(context: PluginContext, target: any Target) throws -> [Command] {
        let root = context.package.directoryURL
        let output = context.pluginWorkDirectoryURL.appending(path: "BuildCommit.swift")
        let given = ProcessInfo.processInfo.environment["WAGGLE_COMMIT"] ?? ""
        return [
            .buildCommand(
                displayName: "Reading the commit",
                executable: URL(filePath: "/bin/sh"),
                arguments: ["-c", Self.script, "sh", root.path, output.path, given],
                inputFiles: Self.headFiles(in: root),
                outputFiles: [output]
            )
        ]
    }

    /// The files that git writes at a commit or a checkout.
    private static func headFiles(in root: URL) -> [URL] {
        var folder = root.appending(path: ".git")
        // In a linked work tree, that is a file which names the directory.
        if let text = try? String(contentsOf: folder, encoding: .utf8), text.hasPrefix("gitdir: ") {
            let path = String(text.dropFirst("gitdir: ".count).prefix { !$0.isNewline })
            folder = path.hasPrefix("/") ? URL(filePath: path) : root.appending(path: path)
        }
        return ["HEAD", "logs/HEAD", "index"].map { folder.appending(path: $0) }
            .filter { FileManager.default.fileExists(atPath: $0.path) }
    }
}
