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
    /// As much as these rules can store.
    func stored(under rules: RulesVersion) -> ProblemList? {
        guard rules >= .calendar else { return nil }
        var all = ProblemList(
            entries.filter { rules >= .stops || $0.service == nil && $0.name == "" }
        ).entries
        for place in all.indices where rules < .problems {
            let sentence = all[place].text
            (all[place].kindName, all[place].complaint) = ("", "\(sentence)")
        }
        return ProblemList(all)
    }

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
