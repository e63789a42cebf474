/// The position of a frame in a segment.
package struct FrameView: Hashable, Sendable {
    package var kind: FrameKind
    package var flags: FrameFlags
    /// The range of its payload.
    package var payload: Range<Int>

    package var end: Int {
        payload.lowerBound + JournalFormat.padded(payload.count)
    }
}

/// The position of a valid batch in a segment.
package struct BatchView: Hashable, Sendable {
    /// The whole batch, commit frame included.
    package var range: Range<Int>
    package var sequence: UInt64
    /// The checksum of the previous batch, as recorded in this one.
    package var previous: UInt32
    package var checksum: UInt32
    /// Index of its first entry; 0 when it has none.
    package var firstIndex: UInt64
    /// Last index of the log after this batch.
    package var lastIndex: UInt64
}

/// The reason why there is no valid batch at an offset.
package enum BatchFault: Error, Hashable, Sendable {
    /// No batch was started there.
    case nothing
    /// A batch was started, but its bytes are incomplete or damaged.
    case damaged
    /// The batch is valid, but its sequence number or checksum does not match the previous one.
    case strange
}

/// Parses the batches of a segment without copying: checks bounds first, then checksums.
package struct BatchReader: Sendable {
    package let salt: UInt64
    private let tag: UInt16
    /// The first eight bytes of each commit frame of this segment.
    private let commitWord: UInt64

    package init(salt: UInt64) {
        self.salt = salt
        tag = BatchWriter.tag(of: salt)
        let length = JournalFormat.commitBytes - JournalFormat.frameBytes
        commitWord =
            UInt64(length) | UInt64(FrameKind.commit.rawValue) << 32 | UInt64(tag) << 48
    }

    /// Whether these bytes may be the header of a frame in this segment.
    package func begins(_ front: Span<UInt8>) -> Bool {
        front.count == JournalFormat.frameBytes
            && UInt16(truncatingIfNeeded: front.number64(at: 0) >> 48) == tag
    }

    /// The frame at an offset; nil when there is no frame of this segment.
    package func frame(at start: Int, in span: Span<UInt8>) -> FrameView? {
        guard start + JournalFormat.frameBytes <= span.count else { return nil }
        let word = span.number64(at: start)
        guard UInt16(truncatingIfNeeded: word >> 48) == tag,
            let kind = FrameKind(rawValue: UInt8(truncatingIfNeeded: word >> 32))
        else { return nil }
        let flags = FrameFlags(rawValue: UInt8(truncatingIfNeeded: word >> 40))
        let length = Int(UInt32(truncatingIfNeeded: word))
        let payload = start + JournalFormat.frameBytes
        guard JournalFormat.padded(length) <= span.count - payload,
            Self.fits(kind, length: length)
        else { return nil }
        return FrameView(kind: kind, flags: flags, payload: payload..<payload + length)
    }

    /// The batch at an offset, whatever its sequence number.
    package func batch(at start: Int, in span: Span<UInt8>) throws(BatchFault) -> BatchView {
        var place = start
        var frames: UInt32 = 0
        while let frame = frame(at: place, in: span) {
            if frame.kind == .commit {
                guard let batch = commit(at: place, in: span), batch.range.lowerBound == start,
                    span.number32(at: place + 32) == frames, isWhole(batch, in: span)
                else { throw .damaged }
                return batch
            }
            frames += 1
            place = frame.end
        }
        throw place == start ? .nothing : .damaged
    }

    /// The next valid commit frame at or after an offset with a sequence number above `sequence`.
    ///
    /// A batch is written only after the previous one is durable, so its existence proves that all
    /// earlier batches were durable.
    package func commit(
        after sequence: UInt64,
        from start: Int,
        in span: Span<UInt8>
    ) -> BatchView? {
        var place = JournalFormat.padded(start)
        while place + JournalFormat.commitBytes <= span.count {
            if span.number64(at: place) == commitWord,
                let batch = commit(at: place, in: span), batch.sequence > sequence
            {
                return batch
            }
            place += JournalFormat.alignment
        }
        return nil
    }

    /// Parses a commit frame, if its own checksum is valid.
    private func commit(at place: Int, in span: Span<UInt8>) -> BatchView? {
        let end = place + JournalFormat.commitBytes
        guard span.number64(at: place) == commitWord, span.number32(at: place + 52) == 0,
            BatchSum.commit(span.extracting(place..<place + 48), salt: salt)
                == span.number32(at: place + 48)
        else { return nil }
        let bytes = Int(span.number32(at: place + 36))
        guard bytes >= JournalFormat.commitBytes, bytes <= end
        else { return nil }
        return BatchView(
            range: end - bytes..<end,
            sequence: span.number64(at: place + 8),
            previous: span.number32(at: place + 40),
            checksum: span.number32(at: place + 44),
            firstIndex: span.number64(at: place + 16),
            lastIndex: span.number64(at: place + 24)
        )
    }

    /// Whether the checksum of the whole batch is valid.
    package func isWhole(_ batch: BatchView, in span: Span<UInt8>) -> Bool {
        let checked = batch.range.lowerBound..<batch.range.upperBound - 12
        return BatchSum.all(span.extracting(checked), salt: salt) == batch.checksum
    }

    private static func fits(_ kind: FrameKind, length: Int) -> Bool {
        switch kind {
        case .entry: length >= JournalFormat.entryBytes
        case .hardState: length == JournalFormat.hardStateBytes
        case .mark:
            length >= JournalFormat.markBytes
                && length <= JournalFormat.markBytes + JournalMark.membershipBytesMax
        case .commit: length == JournalFormat.commitBytes - JournalFormat.frameBytes
        case .seal: length == 0
        case .chunk, .footer: false
        }
    }
}

extension FrameView {
    /// The term and index of an entry or snapshot mark.
    package func position(in span: Span<UInt8>) -> (term: UInt64, index: UInt64) {
        let start = payload.lowerBound
        return kind == .entry
            ? (span.number64(at: start), span.number64(at: start + 8))
            : (span.number64(at: start + 8), span.number64(at: start))
    }

    /// An entry with its payload as stored; `key` is 0 when the payload is not encrypted.
    package func entry(in span: Span<UInt8>) -> (entry: JournalEntry, key: UInt32) {
        (entry(in: span, with: span.copy(entryPayload)), key(in: span))
    }

    /// An entry with another payload, such as the decrypted one.
    package func entry(in span: Span<UInt8>, with bytes: [UInt8]) -> JournalEntry {
        let (term, index) = position(in: span)
        let kind = UInt8(truncatingIfNeeded: span.number32(at: payload.lowerBound + 16))
        return JournalEntry(term: term, index: index, kind: kind, payload: bytes)
    }

    /// The number of the key that has encrypted an entry.
    package func key(in span: Span<UInt8>) -> UInt32 { span.number32(at: payload.lowerBound + 20) }

    /// The range of an entry's fields, which its encryption authenticates.
    package var entryFields: Range<Int> { payload.lowerBound..<entryPayload.lowerBound }

    /// The range of an entry's own payload.
    package var entryPayload: Range<Int> {
        payload.lowerBound + JournalFormat.entryBytes..<payload.upperBound
    }

    package func hardState(in span: Span<UInt8>) -> JournalHardState {
        let start = payload.lowerBound
        return JournalHardState(
            term: span.number64(at: start),
            vote: span.number64(at: start + 8),
            commit: span.number64(at: start + 16),
            fence: span.number64(at: start + 24),
            boots: span.number32(at: start + 32),
            isIncomplete: span.number32(at: start + 36) & 1 == 1
        )
    }

    package func mark(in span: Span<UInt8>) -> JournalMark {
        let start = payload.lowerBound
        return JournalMark(
            index: span.number64(at: start),
            term: span.number64(at: start + 8),
            id: span.number64(at: start + 16),
            bytes: span.number64(at: start + 24),
            membership: span.copy(start + JournalFormat.markBytes..<payload.upperBound)
        )
    }
}
