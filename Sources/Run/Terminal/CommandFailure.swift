/// Exit codes of all commands.
package enum CommandStatus: Int32, Sendable {
    case done = 0
    /// The operation failed.
    case failed = 1
    /// Wrong usage or configuration.
    case usage = 2
    /// The daemon is not reachable.
    case unreachable = 3
    /// No such object.
    case absent = 4
    /// `waggle plan` has found changes.
    case changes = 5
}

/// The error that ends a command: a status and one line of text.
package struct CommandFailure: Error, Hashable, Sendable {
    package var status: CommandStatus
    /// The command's words, such as `endpoint add`.
    package var what: String
    package var why: String
    /// Advice for the user; nil when `why` contains it.
    package var advice: String?

    package init(_ status: CommandStatus, what: String, why: String, advice: String? = nil) {
        self.status = status
        self.what = what
        self.why = why
        self.advice = advice
    }

    /// `waggle: what: why; what to do`, always one line.
    package var line: String { line(of: "waggle") }

    /// The same for another program.
    package func line(of program: String) -> String {
        let parts = [program, what, why].filter { !$0.isEmpty }.joined(separator: ": ")
        let line = advice.map { "\(parts); \($0)" } ?? parts
        return String(line.map { $0.isNewline || $0 == "\0" ? " " : $0 })
    }

    /// Converts the argument parser's message; `words` are the command's words after `program`.
    package init(parserMessage: String, in words: [String], of program: String) {
        let help = "see '\(([program] + words).joined(separator: " ")) --help'"
        self.init(
            .usage,
            what: words.joined(separator: " "),
            why: Self.oneLine(parserMessage),
            advice: help
        )
    }

    /// The parser's message on one line, without the final full stop, so that advice can follow.
    private static func oneLine(_ message: String) -> String {
        var words = message.split { $0.isWhitespace }.joined(separator: " ")
        if words.hasPrefix("Error: ") { words.removeFirst(7) }
        while words.hasSuffix(".") { words.removeLast() }
        return words
    }
}
