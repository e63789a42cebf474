package import JournalWire
import LinuxSystem

extension Journal where Disk: ~Copyable {
    /// Opens a journal read-only, even if another process uses it.
    ///
    /// That process may delete files meanwhile. Reading then fails, and the journal must be opened
    /// again. Everything reported as valid was durable at one moment. `unlockKey`: as in
    /// `JournalSettings`.
    package static func look(
        at disk: consuming Disk,
        unlockKey: [UInt8]? = nil
    ) throws(JournalError) -> Journal {
        try look(at: disk) { disk throws(JournalError) in
            try JournalFiles.cipher(disk, unlockKey: unlockKey)
        }
    }

    /// Whether these keys decrypt a journal, whatever its own file of keys says.
    package static func opens(_ disk: consuming Disk, with keys: [KeyFile.Key]) -> Bool {
        do throws(JournalError) {
            let journal = try look(at: disk) { _ in JournalCipher(keys) }
            let summary = journal.summary
            if summary.lastIndex >= summary.firstIndex {
                return try !journal.read(from: summary.lastIndex, bytesMax: 1).isEmpty
            }
            guard let mark = journal.report.mark, !mark.isEmpty else { return false }
            var reader = try journal.openSnapshot(mark)
            return try journal.next(&reader) != nil
        } catch {
            return false
        }
    }

    private static func look(
        at disk: consuming Disk,
        cipher: (borrowing Disk) throws(JournalError) -> JournalCipher?
    ) throws(JournalError) -> Journal {
        guard let identity = try JournalFiles.identity(disk) else {
            throw .file(JournalPath.node, .short(needed: NodeFile.bytes, have: 0))
        }
        let opening = try JournalOpening(lookingAt: disk, identity, try cipher(disk))
        var journal = Journal(disk, identity, JournalSettings(), seed: 0, opening)
        journal.isPoisoned = true
        return journal
    }
}

extension Journal where Disk: ~Copyable {
    /// Whether payloads are encrypted.
    package var isSealed: Bool { cipher != nil }
}

extension JournalOpening {
    /// Reads the watermark first: batches that were durable by then are in the segments, or in
    /// older ones that were deleted meanwhile.
    init<Disk: JournalDisk & ~Copyable>(
        lookingAt disk: borrowing Disk,
        _ identity: JournalIdentity,
        _ cipher: JournalCipher?
    ) throws(JournalError) {
        self.cipher = cipher
        do throws(SystemError) {
            watermark = try JournalFiles.watermark(disk, of: identity)
            listing = try JournalFiles.listing(disk)
            hasReserve = false
            scan = try JournalFiles.scan(
                disk,
                listing.segments,
                of: identity,
                watermark: watermark,
                syncing: false
            )
            report = Self.report(scan, isNew: false)
            mark = scan.summary.mark
            try judgeSnapshots(disk, identity)
            watermarkFile = try disk.open(JournalPath.watermark)
        } catch { throw .system(error) }
    }
}
