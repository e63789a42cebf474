import Base

/// A summary of all batches up to a position: the log without its payloads.
///
/// The writer and the scan maintain it with the same code, so that recovery restores what was
/// written. A later entry replaces the one with its index and all entries after that.
package struct LogSummary: Hashable, Sendable {
    /// Consecutive entries of one term.
    package struct TermRun: Hashable, Sendable {
        package var firstIndex: UInt64
        package var term: UInt64
    }

    /// The position of consecutive entries.
    package struct Place: Hashable, Sendable {
        package var firstIndex: UInt64
        package var lastIndex: UInt64
        /// The sequence number of their segment's first batch.
        package var segment: UInt64
        /// The range of their batches.
        package var bytes: Range<Int>
    }

    /// Maximum size of batches that share a place.
    private static let placeBytesMax = 64 << 10

    package private(set) var hardState = JournalHardState()
    package private(set) var mark: JournalMark?
    package private(set) var firstIndex: UInt64 = 1
    package private(set) var lastIndex: UInt64 = 0
    /// The term of the entry before the first one.
    package private(set) var previousTerm: UInt64 = 0
    package private(set) var runs: [TermRun] = []
    package private(set) var places: [Place] = []
    /// Whether the next batch must start a new place.
    private var isPlaceClosed = true

    package init() {}

    /// Creates an empty log after entries that were dropped, if any.
    package init(firstIndex: UInt64, previousTerm: UInt64) {
        self.firstIndex = firstIndex
        lastIndex = firstIndex &- 1
        self.previousTerm = previousTerm
    }

    package var lastTerm: UInt64 { runs.last?.term ?? previousTerm }

    /// The term of an entry, or of the one before the first; nil for other indexes.
    package func term(at index: UInt64) -> UInt64? {
        if index &+ 1 == firstIndex { return previousTerm }
        guard index >= firstIndex, index <= lastIndex else { return nil }
        return runs.last { $0.firstIndex <= index }?.term
    }

    /// The index in `places` of an entry's place.
    package func place(of index: UInt64) -> Int? {
        let low = places.partitioningIndex { $0.lastIndex >= index }
        return low < places.count && places[low].firstIndex <= index ? low : nil
    }

    package mutating func note(_ state: JournalHardState) {
        hardState = state
    }

    package mutating func note(_ mark: JournalMark, replacesLog: Bool) {
        self.mark = mark
        guard replacesLog else { return }
        firstIndex = mark.index &+ 1
        lastIndex = mark.index
        previousTerm = mark.term
        runs = []
        places = []
        isPlaceClosed = true
    }

    package mutating func noteEntry(term: UInt64, index: UInt64) {
        if index < firstIndex {
            // The entries before it were dropped; a later snapshot mark covers them.
            self = rebased(to: index)
        } else if index <= lastIndex {
            truncate(from: index)
        }
        if runs.last?.term != term { runs.append(TermRun(firstIndex: index, term: term)) }
        lastIndex = index
    }

    private func rebased(to index: UInt64) -> LogSummary {
        var summary = LogSummary(firstIndex: index, previousTerm: 0)
        summary.hardState = hardState
        summary.mark = mark
        return summary
    }

    /// Records the position of the batch with the entries noted since the last one.
    package mutating func noteBatch(firstIndex: UInt64, segment: UInt64, bytes: Range<Int>) {
        guard firstIndex > 0 else {
            extendPlace(segment, bytes)
            return
        }
        let last = places.indices.last
        if let last, !isPlaceClosed, places[last].segment == segment,
            places[last].bytes.upperBound == bytes.lowerBound,
            places[last].lastIndex &+ 1 == firstIndex,
            bytes.upperBound - places[last].bytes.lowerBound <= Self.placeBytesMax
        {
            places[last].bytes = places[last].bytes.lowerBound..<bytes.upperBound
            places[last].lastIndex = lastIndex
            return
        }
        isPlaceClosed = false
        places.append(
            Place(firstIndex: firstIndex, lastIndex: lastIndex, segment: segment, bytes: bytes)
        )
    }

    /// Extends the last place by a batch without entries, so that the next batch can share it.
    private mutating func extendPlace(_ segment: UInt64, _ bytes: Range<Int>) {
        guard let last = places.indices.last, !isPlaceClosed, places[last].segment == segment,
            places[last].bytes.upperBound == bytes.lowerBound,
            bytes.upperBound - places[last].bytes.lowerBound <= Self.placeBytesMax
        else { return }
        places[last].bytes = places[last].bytes.lowerBound..<bytes.upperBound
    }

    private mutating func truncate(from index: UInt64) {
        guard index <= lastIndex else { return }
        lastIndex = max(index, 1) - 1
        while let run = runs.last, run.firstIndex > lastIndex { runs.removeLast() }
        while let place = places.last, place.firstIndex > lastIndex { places.removeLast() }
        if let last = places.indices.last, places[last].lastIndex > lastIndex {
            places[last].lastIndex = lastIndex
        }
        isPlaceClosed = true
    }

    /// Removes the entries before an index, whose segments were deleted.
    package mutating func drop(before index: UInt64) {
        guard index > firstIndex, index <= lastIndex &+ 1 else { return }
        previousTerm = term(at: index - 1) ?? previousTerm
        firstIndex = index
        if let place = places.firstIndex(where: { $0.lastIndex >= index }) {
            places.removeFirst(place)
            places[0].firstIndex = max(places[0].firstIndex, index)
        } else {
            places = []
            isPlaceClosed = true
        }
        if let run = runs.lastIndex(where: { $0.firstIndex <= index }) {
            runs.removeFirst(run)
            runs[0].firstIndex = max(runs[0].firstIndex, index)
        }
        if lastIndex < index { runs = [] }
    }
}
