import FoundationEssentials
import LinuxSystem

/// Standard streams and environment of a command.
enum Console {
    /// Writes a result to stdout.
    static func write(_ text: String) {
        print(text)
    }

    /// Writes an error to stderr.
    ///
    /// Ignores write errors: the exit status still reports the failure.
    static func complain(_ line: String) {
        StandardStream.error.write(line + "\n")
    }

    static var environment: [String: String] { ProcessInfo.processInfo.environment }

    static var isRoot: Bool { Host.isRoot }

    static func exists(_ path: String) -> Bool { FileManager.default.fileExists(atPath: path) }

    /// Makes a path absolute, because the daemon has another working directory.
    static func absolute(_ path: String) -> String {
        path.hasPrefix("/") ? path : FileManager.default.currentDirectoryPath + "/" + path
    }

    /// Reads a file, or stdin for `-`.
    ///
    /// Throws: `CommandFailure` when it cannot be read or is larger than `bytesMax`.
    static func read(_ path: String, bytesMax: Int) throws -> [UInt8] {
        var bytes: [UInt8] = []
        if path == "-" {
            while bytes.count <= bytesMax, let line = readLine(strippingNewline: false) {
                bytes += line.utf8
            }
        } else {
            guard let data = FileManager.default.contents(atPath: path) else {
                throw CommandFailure(
                    .usage,
                    what: "",
                    why: "\(path): cannot be read",
                    advice: "check that it exists and is readable"
                )
            }
            bytes = Array(data)
        }
        guard bytes.count <= bytesMax else {
            throw CommandFailure(
                .usage,
                what: "",
                why: "\(path): has more than \(bytesMax) bytes",
                advice: "split it"
            )
        }
        return bytes
    }
}
