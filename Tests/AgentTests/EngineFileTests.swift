import Agent
import Foundation
import Testing

@Suite("dockerd's daemon.json")
struct EngineFileTests {
    /// The settings of a shell that has dockerd's name and flags; nil `bytes` leave the file out.
    private func settings(_ bytes: Data?) throws -> EngineSettings {
        let folder = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString)
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        let (file, socket) = (folder.appending(path: "daemon.json"), folder.path + "/docker.sock")
        try bytes?.write(to: file)
        let (process, input, output) = (Process(), Pipe(), Pipe())
        let program = folder.appending(path: "dockerd")
        try FileManager.default.createSymbolicLink(
            at: program,
            withDestinationURL: URL(filePath: "/bin/sh")
        )
        process.executableURL = program
        process.arguments = ["-c", "echo; read x", "--config-file=" + file.path, socket]
        (process.standardInput, process.standardOutput) = (input, output)
        try process.run()
        defer { try? input.fileHandleForWriting.close() }
        _ = try output.fileHandleForReading.read(upToCount: 1)
        return try EngineSettings(ofDockerdAt: socket)
    }

    @Test("a missing or empty file has no settings, and a damaged one is named")
    func unreadable() throws {
        let text = "{\r\n\"host-gateway-ips\": [\"192.0.2.7\"]\r\n}\r\n"
        #expect(try settings(Data(("\u{feff}" + text).utf8)).hostGateways == ["192.0.2.7"])
        #expect(try settings(nil).hostGateways == [])
        #expect(try settings(Data()).hostGateways == [])
        let problem = #expect(throws: EngineProblem.self) {
            try settings(Data(text.dropLast(2).utf8))
        }
        #expect(problem.map { "\($0)" }?.contains("daemon.json") == true)
    }
}
