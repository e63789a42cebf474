import Base
import FoundationEssentials
import LinuxSystem

/// Standard streams and environment of a command.
package enum Console {
    /// Writes a result for people to stdout; no text in it can control the terminal.
    package static func write(_ text: String) {
        print(text.printable(keepsLayout: true))
    }

    /// Like `write`, without waiting for more output.
    package static func tell(_ line: String) {
        StandardStream.output.write(line.printable(keepsLayout: true) + "\n")
    }

    /// Replaces what the terminal shows.
    package static func redraw(_ text: String) {
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false)
            .map { String($0).printable() + "\u{1b}[K" }
        // Moves the cursor home, clears the rest of each line, then clears the screen below.
        print("\u{1b}[H" + lines.joined(separator: "\n") + "\u{1b}[J")
    }

    /// Writes a document for programs to stdout, with its exact texts.
    package static func write(json: String) {
        print(json)
    }

    /// Writes an error to stderr.
    ///
    /// Ignores write errors: the exit status still reports the failure.
    package static func complain(_ line: String) {
        StandardStream.error.write(line.printable(keepsLayout: true) + "\n")
    }

    package static var environment: [String: String] { ProcessInfo.processInfo.environment }

    package static var isRoot: Bool { Host.isRoot }

    package static func exists(_ path: String) -> Bool {
        FileManager.default.fileExists(atPath: path)
    }

    /// Makes a path absolute, because the daemon has another working directory.
    package static func absolute(_ path: String) -> String {
        path.hasPrefix("/") ? path : FileManager.default.currentDirectoryPath + "/" + path
    }

    /// The text of a file, or of stdin for `-`.
    package static func text(_ path: String, bytesMax: Int) throws -> String {
        let bytes = try read(path, bytesMax: bytesMax)
        do {
            return try SavedText.text(bytes)
        } catch {
            throw CommandFailure(.usage, what: "", why: "\(path): \(error)")
        }
    }

    /// Reads a file, or stdin for `-`.
    ///
    /// Throws: `CommandFailure` when it cannot be read or is larger than `bytesMax`.
    package static func read(_ path: String, bytesMax: Int) throws -> [UInt8] {
        do {
            return path == "-"
                ? try TextFile.standardInput(bytesMax: bytesMax)
                : try TextFile.bytes(path: path, bytesMax: bytesMax)
        } catch {
            let (why, advice) =
                error.isTooLarge
                ? ("has more than \(bytesMax) bytes", "split it")
                : ("cannot be read", "check that it exists and is readable")
            throw CommandFailure(.usage, what: "", why: "\(path): \(why)", advice: advice)
        }
    }
}
