import Base

/// A page outside the segments that records which batches are durable.
///
/// It distinguishes a damaged last batch from one that a crash left incomplete. Two slots are
/// written in turn, so that one is always valid. They also hold a second copy of the term and
/// vote: a node whose first copy is damaged must not vote twice.
package struct Watermark: Hashable, Sendable {
    /// The valid slot with the higher counter is the current one.
    package var counter: UInt64
    /// Every batch up to this one was durable.
    package var sequence: UInt64
    package var term: UInt64
    package var vote: UInt64
    package var fence: UInt64
    package var boots: UInt32
    package var isIncomplete: Bool
    /// Whether the journal was closed after the batch `sequence`.
    package var isClosed: Bool

    package static let slotBytes = 4096
    package static let fileBytes = 2 * slotBytes

    package init(
        counter: UInt64 = 0,
        sequence: UInt64 = 0,
        term: UInt64 = 0,
        vote: UInt64 = 0,
        fence: UInt64 = 0,
        boots: UInt32 = 0,
        isIncomplete: Bool = false,
        isClosed: Bool = false
    ) {
        self.counter = counter
        self.sequence = sequence
        self.term = term
        self.vote = vote
        self.fence = fence
        self.boots = boots
        self.isIncomplete = isIncomplete
        self.isClosed = isClosed
    }

    /// The slot's offset in the file.
    package var offset: Int { counter % 2 == 0 ? 0 : Self.slotBytes }

    private static let checkedBytes = 96

    /// The encoded slot.
    package func encoded(for identity: JournalIdentity) -> [UInt8] {
        var out: [UInt8] = []
        out.put(JournalFormat.watermarkMagic)
        out.put(UInt32(JournalFormat.version))
        out.put(UInt32((isClosed ? 1 : 0) | (isIncomplete ? 2 : 0)))
        for number in [identity.high, identity.low, identity.node] { out.put(number) }
        for number in [counter, sequence, term, vote, fence] { out.put(number) }
        out.put(boots)
        out.fill(to: Self.checkedBytes)
        out.put(CRC32.of(out.span))
        out.fill(to: Self.slotBytes)
        return out
    }

    /// The current slot; nil when neither is valid and belongs to this journal.
    package static func newest(in span: Span<UInt8>, of identity: JournalIdentity) -> Watermark? {
        var newest: Watermark?
        for start in stride(from: 0, to: span.count - checkedBytes - 3, by: slotBytes) {
            guard let slot = Watermark(span.extracting(start..<span.count), of: identity)
            else { continue }
            if newest.map({ $0.counter < slot.counter }) ?? true { newest = slot }
        }
        return newest
    }

    private init?(_ span: Span<UInt8>, of identity: JournalIdentity) {
        guard span.number64(at: 0) == JournalFormat.watermarkMagic,
            CRC32.of(span.extracting(0..<Self.checkedBytes))
                == span.number32(at: Self.checkedBytes),
            span.number16(at: 8) == JournalFormat.version,
            span.number64(at: 16) == identity.high, span.number64(at: 24) == identity.low,
            span.number64(at: 32) == identity.node
        else { return nil }
        isClosed = span.number32(at: 12) & 1 == 1
        isIncomplete = span.number32(at: 12) & 2 == 2
        counter = span.number64(at: 40)
        sequence = span.number64(at: 48)
        term = span.number64(at: 56)
        vote = span.number64(at: 64)
        fence = span.number64(at: 72)
        boots = span.number32(at: 80)
    }
}
