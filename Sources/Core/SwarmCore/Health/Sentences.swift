package import Base

// The only code that reads a problem's words: some formats have one sentence in place of fields.

extension Complaint {
    /// Reads a manager's refusal, the error in a task's status, or a problem of release 0.1.0.
    package init(sentence: String) {
        let parts = sentence.split(separator: "; ", maxSplits: 1)
        self.init("\(parts.first ?? "")", fix: String(parts.dropFirst().first ?? ""))
    }
}

extension ProblemList {
    /// The node's own entries with their fixes, also those that were stored as sentences.
    var problems: [Problem] {
        entries.filter { $0.service == nil }.map { entry in
            var problem = entry
            if entry.kindName.isEmpty { problem.complaint = Complaint(sentence: entry.text) }
            return problem
        }
    }
}

extension TaskStatus {
    /// Whether the task has ended because its gate could not work.
    var isGateFailure: Bool { error.hasPrefix(TaskRun.gateFailure) }
}
