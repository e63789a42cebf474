import Foundation
import PackagePlugin

/// Builds the gate from its C source, with the clang and lld of the Swift toolchain.
@main
struct GateCompiler: BuildToolPlugin {
    func createBuildCommands(context: PluginContext, target: any Target) throws -> [Command] {
        let folder = target.directoryURL.appending(path: "Program")
        let script = folder.appending(path: "compile")
        let output = context.pluginWorkDirectoryURL.appending(path: "GateBytes.swift")
        return [
            .buildCommand(
                displayName: "Compiling the gate",
                executable: URL(filePath: "/bin/sh"),
                arguments: [script.path, try context.tool(named: "clang").url.path, output.path],
                inputFiles: [script] + ["gate.c", "linux.h"].map { folder.appending(path: $0) },
                outputFiles: [output]
            )
        ]
    }
}
