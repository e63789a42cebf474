package import Foundation
import Glibc
import Synchronization

#if canImport(Testing)
import Testing
#endif

/// The result of a program that has ended.
package struct Outcome: Sendable, CustomStringConvertible {
    /// The exit status, or the negative number of the signal that ended it.
    package let status: Int32
    package let output: String
    package let error: String

    /// Standard output without surrounding white space.
    package var text: String { output.trimmingCharacters(in: .whitespacesAndNewlines) }

    /// The non-empty lines of standard output.
    package var lines: [String] { output.split(separator: "\n").map { String($0) } }

    /// The non-empty lines of standard error.
    package var complaints: [String] { error.split(separator: "\n").map { String($0) } }

    package var description: String { "status \(status), output \"\(text)\", error \"\(error)\"" }
}

/// Why a test cannot continue.
package struct HarnessError: Error, CustomStringConvertible {
    package let description: String

    package init(_ description: String) {
        self.description = description
    }
}

/// A program that runs beside the test until it is ended by its process id.
///
/// Its output goes to files. So no thread has to read along, and a child that the program leaves
/// behind holds no pipe open.
package final class Background: Sendable {
    /// The seconds that a program has to finish.
    ///
    /// Long, because `ip netns add` waits for the kernel. It took more than half a minute while
    /// many namespaces were being removed and a kernel module that handles namespaces was being
    /// loaded.
    package static let patience = 120.0
    /// The seconds after which an event that has not happened counts as one that never will.
    package static let inTheEnd = 60.0

    package let pid: Int32
    package let outputPath: String
    package let errorPath: String
    private let process: Mutex<Process>
    /// Whether it is the program under test.
    private let isOurs: Bool

    /// Starts `words`.
    ///
    /// The first one is looked up as a shell does.
    ///
    /// `lines`: a pipe that the program reads while it is written, instead of `input`.
    package init(
        _ words: [String],
        in folder: Folder,
        input: String? = nil,
        lines: Pipe? = nil,
        environment: [String: String] = [:]
    ) throws {
        guard let first = words.first, let program = Tool.path(first) else {
            throw HarnessError("\(words.first ?? "nothing"): not found")
        }
        isOurs = words.contains(Executable.path)
        let files = folder.files()
        outputPath = files.output
        errorPath = files.error
        let process = Process()
        process.executableURL = URL(filePath: program)
        process.arguments = Array(words.dropFirst())
        process.environment = ["PATH": Tool.searchPath, "LC_ALL": "C.UTF-8"]
            .merging(Self.sanitizerOptions) { $1 }
            .merging(environment) { $1 }
        process.currentDirectoryURL = URL(filePath: folder.path)
        var handles = [try Self.file(files.output), try Self.file(files.error)]
        process.standardOutput = handles[0]
        process.standardError = handles[1]
        if let input {
            try Data(input.utf8).write(to: URL(filePath: files.input))
            guard let handle = FileHandle(forReadingAtPath: files.input) else {
                throw HarnessError("\(files.input): cannot be read")
            }
            process.standardInput = handle
            handles.append(handle)
        } else if let lines {
            process.standardInput = lines
        } else {
            process.standardInput = FileHandle.nullDevice
        }
        try Self.starting.withLock { _ in try process.run() }
        pid = process.processIdentifier
        // The program has its own copies by now, and Foundation would keep these open as long as
        // the process object.
        for handle in handles { try handle.close() }
        self.process = Mutex(process)
    }

    /// Held while a program starts.
    ///
    /// Foundation detects the end of a program by a socket that the program inherits. Another
    /// program that starts at that moment inherits it, too, and the first one would count as
    /// running until both have ended.
    private static let starting = Mutex(())

    /// Options of sanitizers and of Go for the program: those of the test process.
    private static let sanitizerOptions = ProcessInfo.processInfo.environment
        .filter { ["ASAN_OPTIONS", "LSAN_OPTIONS", "TSAN_OPTIONS", "GOGC"].contains($0.key) }

    private static func file(_ path: String) throws -> FileHandle {
        guard FileManager.default.createFile(atPath: path, contents: nil),
            let handle = FileHandle(forWritingAtPath: path)
        else { throw HarnessError("\(path): cannot be made") }
        return handle
    }

    package var isRunning: Bool { process.withLock { $0.isRunning } }

    package var output: String { Folder.text(outputPath) }

    package var error: String { Folder.text(errorPath) }

    package func send(_ signal: Int32) {
        // The id of a process that has ended may belong to another one.
        if isRunning { kill(pid, signal) }
    }

    /// The exit status; nil if the program still runs after `seconds`.
    ///
    /// If the program under test crashed or a sanitizer reports an error, that is a broken
    /// promise, even if the test does not check the status.
    package func end(within seconds: Double = inTheEnd) async -> Int32? {
        guard await eventually(within: seconds, { !isRunning }) else { return nil }
        if error.contains("Sanitizer: ") { breakPromise("a sanitizer reports: \(error)") }
        let status = process.withLock { process in
            process.terminationReason == .exit
                ? process.terminationStatus : -process.terminationStatus
        }
        if isOurs, Self.crashes.contains(-status) {
            breakPromise("process \(pid) crashed with signal \(-status): \(error.suffix(2000))")
        }
        return status
    }

    /// Signals that only a bug of the program itself causes.
    private static let crashes: Set = [SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGFPE, SIGSEGV]

    /// Kills the program and waits until it has ended.
    package func stop() async {
        send(SIGKILL)
        _ = await end()
    }
}

/// Runs a program until it ends, for at most `seconds`.
///
/// Throws: `HarnessError` if it cannot be started, or if it takes longer and was killed.
package func run(
    _ words: [String],
    input: String? = nil,
    environment: [String: String] = [:],
    seconds: Double = Background.patience
) async throws -> Outcome {
    let folder = try Folder()
    defer { folder.remove() }
    let program = try Background(words, in: folder, input: input, environment: environment)
    guard let status = await program.end(within: seconds) else {
        await program.stop()
        throw HarnessError("\(words.joined(separator: " ")): still running after \(seconds) s")
    }
    return Outcome(status: status, output: program.output, error: program.error)
}

/// Runs a command that must succeed.
///
/// Spaces separate its words.
@discardableResult
package func require(_ command: String, input: String? = nil) async throws -> Outcome {
    let outcome = try await run(words(command), input: input)
    guard outcome.status == 0 else { throw HarnessError("\(command): \(outcome)") }
    return outcome
}

/// Runs a program that must succeed.
///
/// Its arguments may contain spaces.
@discardableResult
package func require(_ program: String, _ first: String, _ rest: String...) async throws -> Outcome
{
    let words = [program, first] + rest
    let outcome = try await run(words)
    guard outcome.status == 0 else {
        throw HarnessError("\(words.joined(separator: " ")): \(outcome)")
    }
    return outcome
}

/// Splits a command at its spaces.
package func words(_ command: String) -> [String] {
    command.split(separator: " ").map { String($0) }
}

/// Whether the condition becomes true in time.
///
/// The first check is immediate, the next ones follow after 5 ms and up to 250 ms: frequent
/// checks take processor time from the program under test. `seconds`: a smaller number would test
/// the machine's speed.
package func eventually(
    within seconds: Double = Background.inTheEnd,
    _ condition: () async throws -> Bool
) async rethrows -> Bool {
    let clock = ContinuousClock()
    let end = clock.now + .seconds(seconds)
    var pause = Duration.milliseconds(5)
    while true {
        if try await condition() { return true }
        if clock.now >= end { return false }
        try? await Task.sleep(for: pause)
        pause = min(pause * 2, .milliseconds(250))
    }
}

/// A folder for one test, removed at its end.
package final class Folder: Sendable {
    package let path: String
    private let count = Atomic<Int>(0)

    package init() throws {
        let name = "waggle-\(getpid())-\(UUID().uuidString.prefix(8))"
        path = FileManager.default.temporaryDirectory.appending(path: name).path
        try FileManager.default.createDirectory(
            atPath: path,
            withIntermediateDirectories: true,
            attributes: [.posixPermissions: 0o700]
        )
    }

    package func remove() {
        try? FileManager.default.removeItem(atPath: path)
    }

    /// The path of a file in the folder.
    package func file(_ name: String) -> String { "\(path)/\(name)" }

    /// Writes a file in the folder; returns its path.
    @discardableResult
    package func write(_ name: String, _ text: String) throws -> String {
        try Data(text.utf8).write(to: URL(filePath: file(name)))
        return file(name)
    }

    /// New file names for the streams of one program.
    fileprivate func files() -> (input: String, output: String, error: String) {
        let number = count.add(1, ordering: .relaxed).newValue
        return (file("\(number).in"), file("\(number).out"), file("\(number).err"))
    }

    /// The text of a file; empty if the file does not exist.
    package static func text(_ path: String) -> String {
        String(decoding: FileManager.default.contents(atPath: path) ?? Data(), as: UTF8.self)
    }
}
