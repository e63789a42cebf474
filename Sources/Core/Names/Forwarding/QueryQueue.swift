import Base
import DequeModule

/// The queries that wait for a free exchange, with one line for each sandbox.
struct QueryQueue {
    struct Entry {
        let question: Forwarder.Question
        let client: Forwarder.ClientID
        let since: Moment

        /// Its upstream then still has a second to answer.
        var deadline: Moment {
            since.advanced(milliseconds: Forwarder.exchangeMilliseconds - 1_000)
        }
    }

    /// None is empty, and each has its oldest query first.
    private var lines: [(sandbox: Int, entries: Deque<Entry>)] = []
    private(set) var count = 0
    /// The number of exchanges of each sandbox, by its slot plus 1.
    var loads = NumberTable<Int>()

    func load(of sandbox: Int) -> Int { loads[UInt64(sandbox) + 1] ?? 0 }

    var nextDeadline: Moment? { lines.lazy.compactMap(\.entries.first?.deadline).min() }

    mutating func add(_ entry: Entry) {
        count += 1
        guard let line = lines.firstIndex(where: { $0.sandbox == entry.question.sandbox }) else {
            return lines.append((entry.question.sandbox, [entry]))
        }
        // A query that has lost its exchange is older than those that had none yet.
        let isNewest = lines[line].entries.last?.since ?? .zero <= entry.since
        let index = isNewest ? nil : lines[line].entries.firstIndex { $0.since > entry.since }
        lines[line].entries.insert(entry, at: index ?? lines[line].entries.count)
    }

    /// The next query of the sandbox with the fewest exchanges.
    mutating func takeNext() -> Entry? {
        take(from: lines.indices.min { load(of: lines[$0].sandbox) < load(of: lines[$1].sandbox) })
    }

    mutating func takeExpired(at now: Moment) -> Entry? {
        take(from: lines.firstIndex { $0.entries[0].deadline <= now })
    }

    /// The newest query of the longest line, so that one sandbox cannot fill the queue for all.
    mutating func takeSurplus() -> Entry? {
        take(
            from: lines.indices.max { lines[$0].entries.count < lines[$1].entries.count },
            isNewest: true
        )
    }

    private mutating func take(from line: Int?, isNewest: Bool = false) -> Entry? {
        guard let line else { return nil }
        let entry = isNewest ? lines[line].entries.removeLast() : lines[line].entries.removeFirst()
        if lines[line].entries.isEmpty { lines.remove(at: line) }
        count -= 1
        return entry
    }
}
