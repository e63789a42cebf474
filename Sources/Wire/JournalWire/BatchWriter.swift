import Base

/// Encodes an atomic batch: frames, and a commit frame with their number and checksum.
///
/// The buffer is reused for the next batch. A batch is valid only in the segment with its salt,
/// and only after the batch whose checksum it contains.
package struct BatchWriter: Sendable {
    package private(set) var bytes: [UInt8] = []
    package let salt: UInt64
    private var start = 0
    private var sequence: UInt64 = 0
    private var previous: UInt32 = 0
    private var frames: UInt32 = 0
    private var firstIndex: UInt64 = 0

    package init(salt: UInt64) {
        self.salt = salt
    }

    /// Part of each frame's header: distinguishes the frames of this segment from those of an
    /// earlier use of the file.
    static func tag(of salt: UInt64) -> UInt16 {
        UInt16(truncatingIfNeeded: salt ^ salt >> 16 ^ salt >> 32 ^ salt >> 48) | 1
    }

    /// Starts a batch, after the segment's header if there is one.
    package mutating func begin(sequence: UInt64, previous: UInt32, header: [UInt8] = []) {
        bytes.removeAll(keepingCapacity: true)
        bytes += header
        start = header.count
        self.sequence = sequence
        self.previous = previous
        frames = 0
        firstIndex = 0
    }

    /// Adds an entry with an unencrypted payload.
    package mutating func add(_ entry: JournalEntry) {
        begin(entry, key: 0, payload: entry.payload, flags: [])
    }

    /// Adds an entry whose payload is encrypted with the key of that number.
    package mutating func add(_ entry: JournalEntry, key: UInt32, sealed: [UInt8]) {
        begin(entry, key: key, payload: sealed, flags: .sealed)
    }

    /// The additional authenticated data of an entry's payload, so that it cannot be moved to
    /// another entry.
    package static func additional(_ entry: JournalEntry, key: UInt32) -> [UInt8] {
        var out: [UInt8] = []
        out.reserveCapacity(JournalFormat.entryBytes)
        fields(of: entry, key: key, to: &out)
        return out
    }

    package mutating func add(_ state: JournalHardState) {
        header(.hardState, bytes: JournalFormat.hardStateBytes)
        for number in [state.term, state.vote, state.commit, state.fence] { bytes.put(number) }
        bytes.put(state.boots)
        bytes.put(UInt32(state.isIncomplete ? 1 : 0))
    }

    package mutating func add(_ mark: JournalMark, replacesLog: Bool) {
        let length = JournalFormat.markBytes + mark.membership.count
        header(.mark, replacesLog ? .replacesLog : [], bytes: length)
        for number in [mark.index, mark.term, mark.id, mark.bytes] { bytes.put(number) }
        bytes += mark.membership
        bytes.fill(to: start + JournalFormat.padded(bytes.count - start))
    }

    /// Marks the end of the segment.
    package mutating func addSeal() {
        header(.seal, bytes: 0)
    }

    /// Ends the batch; `lastIndex` is the last index of the log after it.
    ///
    /// Returns the checksum that the next batch must contain.
    package mutating func commit(lastIndex: UInt64) -> UInt32 {
        let here = bytes.count
        header(.commit, bytes: JournalFormat.commitBytes - JournalFormat.frameBytes)
        bytes.put(sequence)
        bytes.put(firstIndex)
        bytes.put(lastIndex)
        bytes.put(frames - 1)
        bytes.put(UInt32(here - start + JournalFormat.commitBytes))
        bytes.put(previous)
        let checksum = BatchSum.all(bytes.span.extracting(start..<bytes.count), salt: salt)
        bytes.put(checksum)
        bytes.put(BatchSum.commit(bytes.span.extracting(here..<bytes.count), salt: salt))
        bytes.put(UInt32(0))
        return checksum
    }

    /// Size of an entry in a batch.
    package static func bytes(of entry: JournalEntry, isSealed: Bool) -> Int {
        JournalFormat.frameBytes + JournalFormat.entryBytes
            + JournalFormat.padded(
                entry.payload.count + (isSealed ? JournalFormat.sealingBytes : 0)
            )
    }

    private mutating func begin(
        _ entry: JournalEntry,
        key: UInt32,
        payload: [UInt8],
        flags: FrameFlags
    ) {
        if firstIndex == 0 { firstIndex = entry.index }
        header(.entry, flags, bytes: JournalFormat.entryBytes + payload.count)
        Self.fields(of: entry, key: key, to: &bytes)
        bytes += payload
        bytes.fill(to: start + JournalFormat.padded(bytes.count - start))
    }

    private static func fields(of entry: JournalEntry, key: UInt32, to out: inout [UInt8]) {
        out.put(entry.term)
        out.put(entry.index)
        out.put(UInt32(entry.kind))
        out.put(key)
    }

    private mutating func header(_ kind: FrameKind, _ flags: FrameFlags = [], bytes length: Int) {
        bytes.put(
            UInt64(UInt32(length)) | UInt64(kind.rawValue) << 32 | UInt64(flags.rawValue) << 40
                | UInt64(Self.tag(of: salt)) << 48
        )
        frames += 1
    }
}

/// The two checksums of a commit frame.
enum BatchSum {
    /// The checksum of the whole batch up to the checksum itself.
    static func all(_ bytes: Span<UInt8>, salt: UInt64) -> UInt32 {
        var sum = CRC32()
        sum.add(salt)
        sum.add(bytes)
        return sum.value
    }

    /// The checksum of the commit frame alone, so that it can be found after damaged bytes.
    static func commit(_ bytes: Span<UInt8>, salt: UInt64) -> UInt32 {
        var sum = CRC32()
        sum.add(~salt)
        sum.add(bytes)
        return sum.value
    }
}
