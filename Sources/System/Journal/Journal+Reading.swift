package import JournalWire
import LinuxSystem

extension Journal where Disk: ~Copyable {
    /// Reads entries from an index on: at least one, and about `bytesMax` bytes at most.
    ///
    /// Checksums are checked again, so that later damage is detected. Throws `absent` for an index
    /// that is not in the log.
    package func read(
        from index: UInt64,
        bytesMax: Int
    ) throws(JournalError) -> [JournalEntry] {
        guard index >= summary.firstIndex, index <= summary.lastIndex,
            var number = summary.place(of: index)
        else { throw .absent(index) }
        var entries: [JournalEntry] = []
        var bytes = 0
        var cipher = cipher
        while number < summary.places.count, bytes < bytesMax || entries.isEmpty {
            let place = summary.places[number]
            for entry in try self.entries(in: place, &cipher) where entry.index >= index {
                if !entries.isEmpty, bytes + entry.payload.count > bytesMax { return entries }
                bytes += entry.payload.count
                entries.append(entry)
            }
            number += 1
        }
        return entries
    }

    /// The current entries of a place, decrypted.
    private func entries(
        in place: LogSummary.Place,
        _ cipher: inout JournalCipher?
    ) throws(JournalError) -> [JournalEntry] {
        guard let segment = segments.last(where: { $0.firstSequence <= place.segment }) else {
            throw .absent(place.firstIndex)
        }
        let head: [UInt8]
        let bytes: [UInt8]
        do throws(SystemError) {
            (head, bytes) = try self.bytes(of: place, in: segment)
        } catch { throw .system(error) }
        let salt: UInt64
        do throws(FileFault) {
            salt = try SegmentHeader(head.span).salt
        } catch {
            throw .damaged(damage(segment, 0, .header(error), before: place.firstIndex))
        }
        return try entries(in: bytes.span, place, segment, BatchReader(salt: salt), &cipher)
    }

    private func bytes(
        of place: LogSummary.Place,
        in segment: SegmentName
    ) throws(SystemError) -> (head: [UInt8], bytes: [UInt8]) {
        let file = try disk.open(JournalPath.segment(segment))
        defer { disk.close(file) }
        var head: [UInt8] = []
        var bytes: [UInt8] = []
        let headCount = try disk.read(
            file,
            at: 0,
            count: JournalFormat.headerBytes,
            into: &head
        )
        let count = try disk.read(
            file,
            at: place.bytes.lowerBound,
            count: place.bytes.count,
            into: &bytes
        )
        head.removeLast(head.count - headCount)
        bytes.removeLast(bytes.count - count)
        return (head, bytes)
    }

    private func entries(
        in span: Span<UInt8>,
        _ place: LogSummary.Place,
        _ segment: SegmentName,
        _ reader: BatchReader,
        _ cipher: inout JournalCipher?
    ) throws(JournalError) -> [JournalEntry] {
        var entries: [JournalEntry] = []
        var start = 0
        while start < place.bytes.count {
            guard let batch = try? reader.batch(at: start, in: span) else {
                let offset = place.bytes.lowerBound + start
                throw .damaged(
                    damage(segment, offset, .batch(sequence: 0), before: place.firstIndex)
                )
            }
            while start < batch.range.upperBound, let frame = reader.frame(at: start, in: span) {
                start = frame.end
                if frame.kind != .entry { continue }
                let index = frame.position(in: span).index
                guard index >= place.firstIndex, index <= place.lastIndex else { continue }
                if !frame.flags.contains(.sealed) {
                    entries.append(frame.entry(in: span).entry)
                } else if let entry = cipher?.open(frame, in: span) {
                    entries.append(entry)
                } else {
                    throw .sealed(index, key: frame.key(in: span))
                }
            }
        }
        return entries
    }

    private func damage(
        _ segment: SegmentName,
        _ offset: Int,
        _ kind: JournalDamage.Kind,
        before index: UInt64
    ) -> JournalDamage {
        JournalDamage(
            file: segment.description,
            offset: offset,
            bytes: 0,
            kind: kind,
            lastIndex: index - 1
        )
    }
}
