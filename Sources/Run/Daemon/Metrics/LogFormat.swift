import Base
import Configuration
import HTTPAPI
import JSONWire
import LinuxSystem
import Logging

/// Writes log lines to stderr, as text or as JSON.
struct LineLogHandler: LogHandler {
    /// The journal adds the time itself.
    private static let isFile = StandardStream.error.isFile

    let format: Configuration.Log.Format
    var logLevel: Logger.Level
    var metadata: Logger.Metadata = [:]

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    func log(event: LogEvent) { LogQueue.standardError.add { line(of: event, after: $0) } }

    private func line(of event: LogEvent, after dropped: Int) -> String {
        var all = metadata.merging(event.metadata ?? [:]) { $1 }
        if dropped > 0 { all["droppedLines"] = "\(dropped)" }
        let details = all.sorted { $0.key < $1.key }
        switch format {
        case .text:
            let pairs = details.map { " \($0.key)=\(Self.quoted("\($0.value)"))" }.joined()
            let now = JSONValue.time(nanoseconds: Clock.unixSeconds() * 1_000_000_000)
            let time = Self.isFile ? " time=\(now.stringValue ?? "")" : ""
            return "\(event.level) \(event.message)\(pairs)\(time)".printable() + "\n"
        case .json:
            var line: JSONValue = [
                "time": .integer(Clock.unixSeconds()), "level": .string(event.level.rawValue),
                "message": .string("\(event.message)"),
            ]
            for (key, value) in details { line[key] = .string("\(value)") }
            return String(decoding: line.bytes, as: UTF8.self) + "\n"
        }
    }

    private static func quoted(_ text: String) -> String {
        let isPlain = !text.isEmpty && text.utf8.allSatisfy { $0 > 0x20 && $0 != 0x22 && $0 < 0x7f }
        return isPlain ? text : JSONValue.string(text).bytes.withText { $0 }
    }
}

extension [UInt8] {
    fileprivate func withText<Result>(_ body: (String) -> Result) -> Result {
        body(String(decoding: self, as: UTF8.self))
    }
}
