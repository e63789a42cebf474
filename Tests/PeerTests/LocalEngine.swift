import Foundation
import Harness
import Synchronization

/// A dockerd or podman of the test's own.
final class LocalEngine: Sendable {
    /// The script in `fixtures/docker` that starts it.
    enum Kind: String {
        case dockerd = "engine"
        case podman
    }

    let socketPath: String
    /// The name of its network namespace.
    let space: String
    private static let number = Atomic(0)
    private let process: Background
    private let lines: Pipe

    private init(
        _ socketPath: String,
        in space: String,
        _ process: Background,
        _ lines: Pipe
    ) {
        self.socketPath = socketPath
        self.space = space
        self.process = process
        self.lines = lines
    }

    /// Runs `body` with a new engine, and removes it in every case.
    ///
    /// `hasNetworks`: whether it can take part in a swarm of its own. `flags`: for dockerd.
    static func run<Result: Sendable>(
        _ kind: Kind = .dockerd,
        hasNetworks: Bool = false,
        flags: [String] = [],
        _ body: (LocalEngine) async throws -> Result
    ) async throws -> Result {
        let folder = try Folder()
        defer { folder.remove() }
        let directory = folder.file("engine")
        let space = "waggle-\(getpid())-engine-\(number.add(1, ordering: .relaxed).newValue)"
        let lines = Pipe()
        let process = try Background(
            [
                Repository.root.appending(path: "fixtures/docker/\(kind.rawValue)").path,
                space, directory,
                hasNetworks ? "networks" : "alone",
            ] + flags,
            in: folder,
            lines: lines
        )
        let engine = LocalEngine("\(directory)/engine.sock", in: space, process, lines)
        do {
            try await engine.wait(for: "ready\n")
            let result = try await body(engine)
            await engine.finish()
            return result
        } catch {
            await engine.finish()
            throw error
        }
    }

    /// Sends a command to the fixture and waits until it is done.
    func tell(_ word: String) async throws {
        let count = process.output.split(separator: "\n").count
        try lines.fileHandleForWriting.write(contentsOf: Data("\(word)\n".utf8))
        let isDone = await eventually {
            process.output.split(separator: "\n").count > count || !process.isRunning
        }
        guard isDone, process.isRunning else { throw HarnessError("\(word): \(process.error)") }
    }

    func docker(_ words: String...) async throws -> String {
        let outcome = try await Harness.run(["docker", "-H", "unix://\(socketPath)"] + words)
        guard outcome.status == 0 else { throw HarnessError("docker \(words): \(outcome)") }
        return outcome.text
    }

    private func wait(for text: String) async throws {
        let isThere = await eventually { process.output.contains(text) || !process.isRunning }
        guard isThere, process.isRunning else {
            throw HarnessError("the engine did not start: \(process.error)")
        }
    }

    private func finish() async {
        try? lines.fileHandleForWriting.close()
        if await process.end() == nil { await process.stop() }
    }
}
