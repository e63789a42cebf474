import JournalWire

/// Segments, snapshots and the small files of a journal, from bytes with any corruption.
///
/// The first byte chooses: a segment whose batches are laid out by the input and then corrupted,
/// or any bytes as one of the files. Checksums are corrected where the input could not guess
/// them.
func fuzzJournal(_ bytes: [UInt8]) {
    guard let choice = bytes.first, bytes.count <= 8192 else { return }
    var rest = Reader(bytes: Array(bytes.dropFirst()))
    switch choice % 4 {
    case 0: written(&rest)
    case 1: raw(rest.bytes)
    case 2: snapshot(rest.bytes)
    default: small(rest.bytes)
    }
}

private let identity = JournalIdentity(high: 1, low: 2, epoch: 3, node: 4)

/// Returns the input in small pieces, and zeros after its end.
private struct Reader {
    var bytes: [UInt8]
    var place = 0

    var isEmpty: Bool { place >= bytes.count }

    mutating func byte() -> UInt8 {
        defer { place += 1 }
        return place < bytes.count ? bytes[place] : 0
    }

    /// Mostly small numbers, sometimes the largest possible ones.
    mutating func number() -> UInt64 {
        let first = byte()
        switch first {
        case 255: return .max
        case 254: return .max - UInt64(byte())
        case 253: return UInt64(byte()) << 32
        default: return UInt64(first)
        }
    }
}

/// Builds valid batches with any frames in them, then changes some bytes.
private func written(_ reader: inout Reader) {
    let salt = reader.number()
    let header = SegmentHeader(
        identity: identity,
        salt: salt,
        firstSequence: reader.number(),
        firstIndex: reader.number(),
        previousTerm: reader.number(),
        bytes: 4096
    )
    var segment = header.encoded
    var writer = BatchWriter(salt: salt)
    var sequence = header.firstSequence
    var previous: UInt32 = 0
    for _ in 0..<Int(reader.byte() % 8) {
        writer.begin(sequence: sequence, previous: previous)
        for _ in 0..<Int(reader.byte() % 6) { add(&reader, to: &writer) }
        previous = writer.commit(lastIndex: reader.number())
        sequence &+= 1
        guard segment.count + writer.bytes.count <= 4096 else { break }
        segment += writer.bytes
    }
    segment += [UInt8](repeating: 0, count: 4096 - segment.count)
    while !reader.isEmpty {
        let place = Int(reader.number() & 0xff) * 16 + Int(reader.byte() % 16)
        segment[place % segment.count] ^= reader.byte()
    }
    scan(segment, header.name.description)
}

private func add(_ reader: inout Reader, to writer: inout BatchWriter) {
    switch reader.byte() % 5 {
    case 0, 1:
        let payload = [UInt8](repeating: 1, count: Int(reader.byte() % 40))
        let entry = JournalEntry(term: reader.number(), index: reader.number(), payload: payload)
        writer.add(entry)
    case 2:
        writer.add(
            JournalHardState(term: reader.number(), vote: 1, commit: reader.number())
        )
    case 3:
        let mark = JournalMark(index: reader.number(), term: reader.number(), membership: [1])
        writer.add(mark, replacesLog: reader.byte() % 2 == 0)
    default: writer.addSeal()
    }
}

private func raw(_ bytes: [UInt8]) {
    let header = SegmentHeader(
        identity: identity,
        salt: 0,
        firstSequence: 1,
        firstIndex: 1,
        previousTerm: 0,
        bytes: UInt64(bytes.count + JournalFormat.headerBytes)
    )
    scan(header.encoded + bytes, header.name.description)
    _ = try? SegmentHeader(bytes.span)
}

/// The scan ends with a consistent result, both for the last segment and for one in the middle.
private func scan(_ segment: [UInt8], _ name: String) {
    for isLast in [true, false] {
        for sequence in [nil, UInt64(1), .max] {
            let watermark = sequence.map { Watermark(sequence: $0) }
            var scan = JournalScan(identity: identity, watermark: watermark)
            scan.add(segment.span, named: name, isLast: isLast)
            scan.finish()
            if let end = scan.end {
                invariant(end.offset <= segment.count, "it ends inside: \(end)")
                invariant(isLast || end.isSealed || scan.isDamaged, "a middle one is sealed")
            } else {
                invariant(scan.isDamaged, "no end is damage")
            }
            let summary = scan.summary
            var before = summary.firstIndex &- 1
            for place in summary.places {
                invariant(place.firstIndex > before || before == .max, "places are in order")
                invariant(place.bytes.upperBound <= segment.count, "places are inside")
                before = place.lastIndex
            }
            for damage in scan.damages {
                invariant(damage.offset + damage.bytes <= segment.count, "\(damage)")
            }
            _ = summary.term(at: summary.lastIndex)
        }
    }
}

private func snapshot(_ bytes: [UInt8]) {
    var header: [UInt8] = []
    _ = SnapshotFile(JournalMark(index: 1, term: 2, id: 3), of: identity, header: &header)
    for file in [bytes, header + bytes] {
        guard var state = try? SnapshotFile(file.span, of: identity) else { continue }
        while state.offset + SnapshotFile.pieceBytes <= file.count {
            let start = state.offset + SnapshotFile.pieceBytes
            let head = file.span.extracting(state.offset..<start)
            guard let piece = try? state.head(head, size: file.count) else { break }
            invariant(start + piece.bytes <= file.count, "a piece is inside: \(piece)")
            let payload = file.span.extracting(start..<start + piece.bytes)
            guard (try? state.accept(piece, head: head, payload: payload)) != nil else { break }
            if piece.isFooter { break }
        }
    }
}

private func small(_ bytes: [UInt8]) {
    if let identity = try? NodeFile.identity(bytes.span) {
        let again = try? NodeFile.identity(NodeFile.encoded(identity).span)
        invariant(again == identity, "\(identity)")
    }
    do throws(KeyFile.Fault) {
        let keys = try KeyFile.keys(bytes.span)
        invariant(KeyFile.encoded(keys) == bytes, "one form of \(keys.count) keys")
    } catch {
        if case .locked(let sealed) = error {
            invariant(KeyFile.encoded(locked: sealed) == bytes, "one form of locked keys")
        }
    }
    _ = Watermark.newest(in: bytes.span, of: identity)
}
