import Base
import JournalWire
import Testing

@Suite("Journal files")
struct CodecTests {
    private static let identity = JournalIdentity(high: 1, low: 2, epoch: 3, node: 4)

    @Test("the checksum is CRC-32C, also if combined from parts")
    func checksum() {
        // RFC 3720, appendix B.4.
        let zeros = [UInt8](repeating: 0, count: 32)
        #expect(CRC32.of(zeros.span) == 0x8a91_36aa)
        #expect(CRC32.of([UInt8](repeating: 0xff, count: 32).span) == 0x62a8_ab43)
        #expect(CRC32.of([UInt8](0..<32).span) == 0x46dd_794e)
        #expect(CRC32.of(Array("123456789".utf8).span) == 0xe306_9283)
        let bytes = (0..<200).map { UInt8(truncatingIfNeeded: $0 &* 37) }
        for cut in 0...200 {
            var sum = CRC32()
            sum.add(bytes.span.extracting(0..<cut))
            sum.add(bytes.span.extracting(cut..<200))
            #expect(sum.value == CRC32.of(bytes.span))
        }
        var sum = CRC32()
        sum.add(0x0807_0605_0403_0201)
        #expect(sum.value == CRC32.of([UInt8](1...8).span))
    }

    @Test("file names are parsed and printed, and others are refused")
    func names() {
        let name = SegmentName(firstSequence: 0x1a, firstIndex: 0xff)
        #expect(name.description == "000000000000001a-00000000000000ff.seg")
        #expect(SegmentName(name.description) == name)
        let snapshot = SnapshotName(JournalMark(index: 1, term: 2, id: .max))
        #expect(SnapshotName(snapshot.description) == snapshot)
        for text in [
            "", ".seg", "1a-ff.seg", "000000000000001A-00000000000000ff.seg",
            "000000000000001a-00000000000000ff.seg.bad", "000000000000001a-00000000000000ff",
            "+00000000000001a-00000000000000ff.seg",
        ] {
            #expect(SegmentName(text) == nil, "\(text)")
        }
    }

    @Test("a header is encoded and decoded, and refused with any bit changed")
    func header() throws {
        let header = SegmentHeader(
            identity: Self.identity,
            salt: 5,
            firstSequence: 6,
            firstIndex: 7,
            previousTerm: 8,
            bytes: 9
        )
        let bytes = header.encoded
        #expect(bytes.count == JournalFormat.headerBytes)
        #expect(try SegmentHeader(bytes.span) == header)
        for offset in 0..<124 {
            var spoiled = bytes
            spoiled[offset] ^= 0x40
            #expect((try? SegmentHeader(spoiled.span)) == nil, "byte \(offset)")
        }
        for length in 0..<bytes.count {
            #expect(throws: FileFault.short(needed: 128, have: length)) {
                try SegmentHeader(bytes.span.extracting(0..<length))
            }
        }
    }

    @Test("an unknown version is reported as such")
    func version() {
        var bytes = NodeFile.encoded(Self.identity)
        bytes[8] = 9
        let sum = CRC32.of(bytes.span.extracting(0..<52))
        for place in 0..<4 { bytes[52 + place] = UInt8(truncatingIfNeeded: sum >> (8 * place)) }
        #expect(throws: FileFault.version(9)) { try NodeFile.identity(bytes.span) }
    }

    @Test("the newer valid slot of a watermark is used")
    func watermark() {
        let old = Watermark(counter: 4, sequence: 10, term: 2, vote: 3, boots: 1)
        let new = Watermark(
            counter: 5,
            sequence: 11,
            term: 3,
            fence: 2,
            isIncomplete: true,
            isClosed: true
        )
        let bytes = old.encoded(for: Self.identity) + new.encoded(for: Self.identity)
        #expect((old.offset, new.offset) == (0, 4096))
        #expect(Watermark.newest(in: bytes.span, of: Self.identity) == new)
        for offset in 4096..<4096 + 100 {
            var spoiled = bytes
            spoiled[offset] ^= 1
            #expect(Watermark.newest(in: spoiled.span, of: Self.identity) == old)
        }
        var other = Self.identity
        other.node = 9
        #expect(Watermark.newest(in: bytes.span, of: other) == nil)
        #expect(Watermark.newest(in: [UInt8]().span, of: Self.identity) == nil)
    }

    @Test("keys are encoded and decoded; locked keys are reported with what is encrypted")
    func keys() throws {
        let keys = [UInt32(1), 7].map {
            KeyFile.Key(number: $0, bytes: [UInt8](repeating: UInt8($0), count: 32))
        }
        let bytes = KeyFile.encoded(keys)
        #expect(try KeyFile.keys(bytes.span) == keys)
        for offset in bytes.indices {
            var spoiled = bytes
            spoiled[offset] ^= 2
            #expect((try? KeyFile.keys(spoiled.span)) == nil)
        }
        let sealed = [UInt8](9...200)
        let locked = KeyFile.encoded(locked: sealed)
        #expect(throws: KeyFile.Fault.locked(sealed)) { try KeyFile.keys(locked.span) }
        for offset in locked.indices {
            var spoiled = locked
            spoiled[offset] ^= 2
            #expect(throws: KeyFile.Fault.self) { try KeyFile.keys(spoiled.span) }
        }
        let most = (1...UInt32(KeyFile.keysMax)).map {
            KeyFile.Key(number: $0, bytes: [UInt8](repeating: 1, count: KeyFile.keyBytes))
        }
        let sealing = [UInt8](repeating: 0, count: JournalFormat.sealingBytes)
        let longest = KeyFile.encoded(locked: KeyFile.encoded(most) + sealing)
        #expect(longest.count <= KeyFile.bytesMax)
    }

    /// A segment with one batch that has every kind of frame.
    private static func segment() -> (bytes: [UInt8], salt: UInt64) {
        let salt: UInt64 = 0x1234_5678_9abc_def0
        let header = SegmentHeader(
            identity: identity,
            salt: salt,
            firstSequence: 1,
            firstIndex: 1,
            previousTerm: 0,
            bytes: 1024
        )
        var writer = BatchWriter(salt: salt)
        writer.begin(sequence: 1, previous: 0, header: header.encoded)
        writer.add(JournalMark(index: 3, term: 1, id: 9, membership: [1, 2, 3]), replacesLog: true)
        writer.add(JournalEntry(term: 1, index: 4, kind: 2, payload: [9, 8, 7]))
        writer.add(
            JournalEntry(term: 2, index: 5),
            key: 6,
            sealed: [UInt8](repeating: 1, count: 30)
        )
        writer.add(
            JournalHardState(
                term: 2,
                vote: 3,
                commit: 4,
                fence: 1,
                boots: 7,
                isIncomplete: true
            )
        )
        _ = writer.commit(lastIndex: 5)
        var bytes = writer.bytes
        bytes += [UInt8](repeating: 0, count: 1024 - bytes.count)
        return (bytes, salt)
    }

    @Test("every kind of frame is encoded and decoded")
    func frames() throws {
        let (bytes, salt) = Self.segment()
        let reader = BatchReader(salt: salt)
        let batch = try reader.batch(at: 128, in: bytes.span)
        #expect((batch.sequence, batch.firstIndex, batch.lastIndex) == (1, 4, 5))
        var place = batch.range.lowerBound
        var kinds: [FrameKind] = []
        while place < batch.range.upperBound, let frame = reader.frame(at: place, in: bytes.span) {
            kinds.append(frame.kind)
            switch frame.kind {
            case .mark:
                #expect(frame.flags == .replacesLog)
                let mark = frame.mark(in: bytes.span)
                #expect(mark == JournalMark(index: 3, term: 1, id: 9, membership: [1, 2, 3]))
            case .entry where frame.flags.contains(.sealed):
                let (entry, key) = frame.entry(in: bytes.span)
                #expect((entry.index, entry.payload.count, key) == (5, 30, 6))
            case .entry:
                let (entry, key) = frame.entry(in: bytes.span)
                #expect(entry == JournalEntry(term: 1, index: 4, kind: 2, payload: [9, 8, 7]))
                #expect(key == 0)
            case .hardState:
                let state = frame.hardState(in: bytes.span)
                #expect((state.term, state.vote, state.commit) == (2, 3, 4))
                #expect((state.fence, state.boots, state.isIncomplete) == (1, 7, true))
            default: break
            }
            place = frame.end
        }
        #expect(kinds == [.mark, .entry, .entry, .hardState, .commit])
    }

    @Test("a changed or truncated batch is refused")
    func changed() throws {
        let (bytes, salt) = Self.segment()
        let reader = BatchReader(salt: salt)
        let end = try reader.batch(at: 128, in: bytes.span).range.upperBound
        for offset in 128..<end {
            for bit in 0..<8 {
                var spoiled = bytes
                spoiled[offset] ^= UInt8(1 << bit)
                #expect((try? reader.batch(at: 128, in: spoiled.span)) == nil)
            }
        }
        for length in 128..<end {
            let short = bytes.span.extracting(0..<length)
            #expect((try? reader.batch(at: 128, in: short)) == nil)
        }
        // A batch from an earlier use of the file.
        #expect(throws: BatchFault.nothing) {
            try BatchReader(salt: salt ^ 1 << 20).batch(at: 128, in: bytes.span)
        }
    }

    @Test("a length beyond the end is never read")
    func lengths() {
        let (bytes, salt) = Self.segment()
        let reader = BatchReader(salt: salt)
        for length in [UInt32.max, 0x7fff_ffff, 1 << 24, 900] {
            var spoiled = bytes
            for place in 0..<4 {
                spoiled[128 + place] = UInt8(truncatingIfNeeded: length >> (8 * UInt32(place)))
            }
            #expect(reader.frame(at: 128, in: spoiled.span) == nil)
        }
    }
}
