import Base

/// The header of a segment: its owner and its position in the journal.
package struct SegmentHeader: Hashable, Sendable {
    package var high: UInt64
    package var low: UInt64
    package var node: UInt64
    /// Random for each use of the file, so that batches of an earlier use are not valid.
    package var salt: UInt64
    /// The sequence number of its first batch.
    package var firstSequence: UInt64
    /// The index of the next entry when the segment was started.
    package var firstIndex: UInt64
    /// The term of the entry before that one.
    package var previousTerm: UInt64
    /// The size of the file, which is constant.
    package var bytes: UInt64

    package init(
        identity: JournalIdentity,
        salt: UInt64,
        firstSequence: UInt64,
        firstIndex: UInt64,
        previousTerm: UInt64,
        bytes: UInt64
    ) {
        high = identity.high
        low = identity.low
        node = identity.node
        self.salt = salt
        self.firstSequence = firstSequence
        self.firstIndex = firstIndex
        self.previousTerm = previousTerm
        self.bytes = bytes
    }

    package var name: SegmentName {
        SegmentName(firstSequence: firstSequence, firstIndex: firstIndex)
    }

    package func belongs(to identity: JournalIdentity) -> Bool {
        high == identity.high && low == identity.low && node == identity.node
    }

    /// The encoded header.
    package var encoded: [UInt8] {
        var out: [UInt8] = []
        out.put(JournalFormat.segmentMagic)
        out.put(UInt32(JournalFormat.version))
        out.put(UInt32(0))
        for number in [high, low, node, salt, firstSequence, firstIndex, previousTerm, bytes] {
            out.put(number)
        }
        out.fill(to: Self.checkedBytes)
        out.put(CRC32.of(out.span))
        out.fill(to: JournalFormat.headerBytes)
        return out
    }

    private static let checkedBytes = 120

    package init(_ span: Span<UInt8>) throws(FileFault) {
        guard span.count >= JournalFormat.headerBytes else {
            throw .short(needed: JournalFormat.headerBytes, have: span.count)
        }
        guard span.number64(at: 0) == JournalFormat.segmentMagic else { throw .notOurs }
        guard CRC32.of(span.extracting(0..<Self.checkedBytes)) == span.number32(at: 120) else {
            throw .checksum
        }
        guard span.number16(at: 8) == JournalFormat.version else {
            throw .version(span.number16(at: 8))
        }
        high = span.number64(at: 16)
        low = span.number64(at: 24)
        node = span.number64(at: 32)
        salt = span.number64(at: 40)
        firstSequence = span.number64(at: 48)
        firstIndex = span.number64(at: 56)
        previousTerm = span.number64(at: 64)
        bytes = span.number64(at: 72)
        guard firstSequence > 0, firstIndex > 0 else { throw .notOurs }
    }
}

/// A segment's file name: two numbers of sixteen hexadecimal digits, so that names sort in the
/// order of segments.
package struct SegmentName: Hashable, Comparable, Sendable, CustomStringConvertible {
    package var firstSequence: UInt64
    package var firstIndex: UInt64

    package init(firstSequence: UInt64, firstIndex: UInt64) {
        self.firstSequence = firstSequence
        self.firstIndex = firstIndex
    }

    /// Nil when the text is not a segment's name.
    package init?(_ text: String) {
        guard let numbers = HexName.numbers(text, count: 2, suffix: ".seg") else { return nil }
        self.init(firstSequence: numbers[0], firstIndex: numbers[1])
    }

    package var description: String { HexName.text([firstSequence, firstIndex], suffix: ".seg") }

    package static func < (left: SegmentName, right: SegmentName) -> Bool {
        (left.firstSequence, left.firstIndex) < (right.firstSequence, right.firstIndex)
    }
}

/// A snapshot's file name; names sort by index.
package struct SnapshotName: Hashable, Comparable, Sendable, CustomStringConvertible {
    package var index: UInt64
    package var term: UInt64
    package var id: UInt64

    package init(_ mark: JournalMark) {
        index = mark.index
        term = mark.term
        id = mark.id
    }

    /// Nil when the text is not a snapshot's name.
    package init?(_ text: String) {
        guard let numbers = HexName.numbers(text, count: 3, suffix: ".snap") else { return nil }
        (index, term, id) = (numbers[0], numbers[1], numbers[2])
    }

    package var description: String { HexName.text([index, term, id], suffix: ".snap") }

    package static func < (left: SnapshotName, right: SnapshotName) -> Bool {
        (left.index, left.term, left.id) < (right.index, right.term, right.id)
    }
}

/// File names that consist of numbers.
enum HexName {
    static func text(_ numbers: [UInt64], suffix: String) -> String {
        numbers.map { $0.hexadecimal(digits: 16) }.joined(separator: "-") + suffix
    }

    /// Accepts only the exact form that `text` produces.
    static func numbers(_ text: String, count: Int, suffix: String) -> [UInt64]? {
        guard text.hasSuffix(suffix) else { return nil }
        let parts = text.dropLast(suffix.count).split(
            separator: "-",
            omittingEmptySubsequences: false
        )
        let numbers = parts.compactMap { UInt64($0, radix: 16) }
        guard numbers.count == count, self.text(numbers, suffix: suffix) == text else { return nil }
        return numbers
    }
}
