/// One round of one server in a row.
struct Sample {
    /// CPU of the server per answered question, in microseconds.
    let cpu: Double
    /// Microseconds.
    let p50: Double
    let p99: Double
    let lost: Int
}

/// One server under the load of a row.
struct Entry {
    let label: String
    let peer: Peer
    let questions: Questions

    init(_ peer: Peer, _ questions: Questions, label: String? = nil) {
        self.label = label ?? peer.name
        self.peer = peer
        self.questions = questions
    }
}

/// A row of the table: one load, applied to each server in turn, round after round.
///
/// Rounds are interleaved, so that other load on the machine affects all servers equally. Ratios
/// are taken within a round, and their median is reported. The first server is the reference.
struct Row {
    let title: String
    let load: Load
    let entries: [Entry]

    func run(rounds: Int) throws -> Results {
        var samples = [[Sample]](repeating: [], count: entries.count)
        for round in 0..<rounds + 1 {
            for (index, entry) in entries.enumerated() {
                let before = entry.peer.cpuNanoseconds
                let outcome = try load.run(entry.questions, at: entry.peer.place)
                // By thread, since an idle one may end during the round.
                let spent = entry.peer.cpuNanoseconds.map { $1 - (before[$0] ?? 0) }.reduce(0, +)
                // The first round warms caches and branch predictors.
                if round == 0 || outcome.answered == 0 { continue }
                samples[index].append(
                    Sample(
                        cpu: Double(spent) / Double(outcome.answered) / 1000,
                        p50: Double(outcome.p50) / 1000,
                        p99: Double(outcome.p99) / 1000,
                        lost: outcome.sent - outcome.answered
                    )
                )
            }
        }
        return Results(
            title: title,
            // Otherwise latencies would include the pauses of the load generator.
            hasLatency: load.spins || load.rate == 0,
            labels: entries.map { $0.label },
            samples: samples
        )
    }
}

/// The results of a row.
struct Results {
    let title: String
    /// Whether the load generator polled for replies, so that latencies are meaningful.
    let hasLatency: Bool
    let labels: [String]
    let samples: [[Sample]]

    static let heading = [
        line([
            "question and load", "server", "CPU us", "least", "most", "x first", "p50 us", "p99 us",
            "lost",
        ]),
        line(widths.map { String(repeating: "-", count: $0) }),
    ]

    /// Each line repeats the load, so that it can be read, sorted and copied on its own.
    var lines: [String] {
        labels.indices.map { index in
            let own = samples[index]
            if own.isEmpty { return Self.line([title, labels[index], "no answer"]) }
            return Self.line([
                title, labels[index],
                Self.text(Self.median(own.map { $0.cpu })),
                Self.text(own.map { $0.cpu }.min() ?? 0),
                Self.text(own.map { $0.cpu }.max() ?? 0),
                Self.text(ratio(labels[index], to: labels[0]) { $0.cpu } ?? 0),
                hasLatency ? Self.text(Self.median(own.map { $0.p50 })) : "-",
                hasLatency ? Self.text(Self.median(own.map { $0.p99 })) : "-",
                "\(own.reduce(0) { $0 + $1.lost })",
            ])
        }
    }

    /// The median ratio of two servers within each round; nil if one of them has no samples.
    func ratio(_ server: String, to other: String, _ value: (Sample) -> Double) -> Double? {
        guard let left = labels.firstIndex(of: server), let right = labels.firstIndex(of: other),
            !samples[left].isEmpty, !samples[right].isEmpty
        else { return nil }
        return Self.median(zip(samples[left], samples[right]).map { value($0) / value($1) })
    }

    /// The median over all rounds of a server's latency above `floor`, relative to that of
    /// `other`.
    func added(_ server: String, over floor: String, than other: String) -> Double? {
        guard let own = labels.firstIndex(of: server), let base = labels.firstIndex(of: floor),
            let third = labels.firstIndex(of: other)
        else { return nil }
        let rounds = samples[own].indices.filter {
            samples[base].indices.contains($0) && samples[third].indices.contains($0)
        }
        if rounds.isEmpty { return nil }
        return Self.median(
            rounds.map {
                (samples[own][$0].p50 - samples[base][$0].p50)
                    / (samples[third][$0].p50 - samples[base][$0].p50)
            }
        )
    }

    static func median(_ values: [Double]) -> Double {
        let sorted = values.sorted()
        if sorted.isEmpty { return 0 }
        let middle = sorted.count / 2
        return sorted.count % 2 == 1 ? sorted[middle] : (sorted[middle - 1] + sorted[middle]) / 2
    }

    static func text(_ value: Double) -> String {
        let hundredths = Int((abs(value) * 100).rounded())
        let digits = "\(hundredths % 100)"
        return (value < 0 ? "-" : "") + "\(hundredths / 100)." + (digits.count < 2 ? "0" : "")
            + digits
    }

    private static let widths = [46, 17, 7, 7, 7, 7, 8, 8, 6]

    private static func line(_ cells: [String]) -> String {
        "| "
            + widths.enumerated().map { index, width in
                let cell = index < cells.count ? cells[index] : ""
                let padding = String(repeating: " ", count: max(0, width - cell.count))
                return index < 2 ? cell + padding : padding + cell
            }.joined(separator: " | ") + " |"
    }
}
