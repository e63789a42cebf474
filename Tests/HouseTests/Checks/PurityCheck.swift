/// Finds things that Core and Wire must not use: clocks, random numbers, locks, concurrency,
/// unsafe memory.
///
/// `ImportCheck` checks the imports; this check searches for words.
enum PurityCheck {
    /// Words that are not allowed anywhere in code.
    private static let words: Set = [
        "async", "await", "unsafe", "nonisolated",
        "TaskGroup", "ThrowingTaskGroup", "DiscardingTaskGroup", "withTaskGroup",
        "withThrowingTaskGroup", "withDiscardingTaskGroup", "AsyncStream", "AsyncSequence",
        "CheckedContinuation", "MainActor", "TaskLocal", "GlobalActor",
        "Mutex", "Atomic", "NSLock", "NIOLock", "DispatchQueue", "DispatchSemaphore", "pthread_t",
        "ContinuousClock", "SuspendingClock", "Date", "SystemRandomNumberGenerator",
        "hashValue",
    ]

    /// What may follow `Date`.
    private static let calendar: Set = ["ISO8601FormatStyle", "timeIntervalSince1970"]

    /// Functions that use the system's random numbers unless a generator is passed.
    private static let generator: Set = ["random", "randomElement", "shuffle", "shuffled"]

    /// Members that identify a `Task` of the concurrency library instead of a swarm's task.
    private static let taskMembers: Set = [
        "detached", "sleep", "yield", "isCancelled", "checkCancellation", "currentPriority",
        "immediate",
    ]

    /// The file whose existential never holds a value.
    private static let layoutMarker = "Sources/Core/Base/PassedByAddress.swift"

    static func violations(in sources: [String: String]) -> [Violation] {
        SourceFile.swift(in: sources)
            .filter { $0.room == "Core" || $0.room == "Wire" }
            .flatMap { file in
                file.tokens.indices.compactMap { index in
                    reason(file, index).map { file.violation(at: file.tokens[index].line, $0) }
                }
            }
    }

    private static func reason(_ file: SourceFile, _ index: Int) -> String? {
        let word = file.text(index)
        let next = file.text(index + 1)
        // As a label or member the word is a domain term, not the keyword.
        let isMember = file.text(index - 1) == "."
        // Converting a given time reads no clock.
        if word == "Date", calendar.contains(file.text(index + 2)) { return nil }
        if words.contains(word), next != ":", !isMember || word == "hashValue" {
            return "a pure room may not say \(word)"
        }
        if word.hasPrefix("Unsafe") || word.hasPrefix("ManagedBuffer") {
            return "a pure room may not hold \(word)"
        }
        // `Codable` prescribes these two types.
        if word == "any", !isMember, next != "Decoder", next != "Encoder",
            isExistential(file, index), file.path != layoutMarker
        {
            return "a pure room names its types: no any"
        }
        if word == "actor", !isMember, next.first?.isLetter == true {
            return "a pure room has no actor"
        }
        if word == "Task", !isMember, isConcurrency(file, index) {
            return "a pure room starts no Task"
        }
        if generator.contains(word), isMember, next == "(", !usesGenerator(file, index + 1) {
            return "\(word) without `using:` draws the system's random numbers"
        }
        return nil
    }

    /// Whether a type follows, so that the word is not the name of a case or a constant.
    private static func isExistential(_ file: SourceFile, _ index: Int) -> Bool {
        let next = file.text(index + 1)
        let isDeclared = ["let", "var", "case", "func"].contains(file.text(index - 1))
        return !isDeclared && (next == "~" || next.first?.isUppercase == true)
    }

    private static func isConcurrency(_ file: SourceFile, _ index: Int) -> Bool {
        switch file.text(index + 1) {
        case "{", "<": true
        case ".": taskMembers.contains(file.text(index + 2))
        case "(": ["priority", "operation", "executorPreference"].contains(file.text(index + 2))
        default: false
        }
    }

    /// Whether the call with its `(` at `index` has a `using:` argument.
    private static func usesGenerator(_ file: SourceFile, _ index: Int) -> Bool {
        let end = file.closing(index)
        return (index..<end).contains { at in
            file.text(at) == "using" && file.text(at + 1) == ":"
        }
    }
}
