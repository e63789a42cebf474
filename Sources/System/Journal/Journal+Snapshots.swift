package import JournalWire
import LinuxSystem

extension Journal where Disk: ~Copyable {
    /// Creates a snapshot's file.
    ///
    /// Throws `full` when there is no space for it; the journal stays usable.
    package mutating func beginSnapshot(
        _ mark: JournalMark
    ) throws(JournalError) -> SnapshotWriter {
        if isPoisoned { throw .poisoned }
        var writer = try SnapshotWriter(mark, of: identity, sealedWith: cipher)
        do throws(SystemError) {
            try writer.create(on: disk)
        } catch { throw failing(error) }
        unfinished.insert(writer.file)
        try flush(&writer)
        return writer
    }

    /// Adds bytes of the state machine, at most 4 MiB at a time.
    ///
    /// After an error the file is deleted, and the writer is unusable.
    package mutating func add(
        _ bytes: [UInt8],
        to writer: inout SnapshotWriter
    ) throws(JournalError) {
        writer.lay(bytes)
        try flush(&writer)
    }

    /// Makes the snapshot durable, and then its mark in the log.
    ///
    /// Only after that may it be used.
    ///
    /// With `replacesLog` it replaces the whole log, as a snapshot from a leader does.
    package mutating func finish(
        _ writer: consuming SnapshotWriter,
        replacesLog: Bool = false,
        hardState: JournalHardState? = nil
    ) throws(JournalError) {
        var writer = writer
        if !writer.isNamed {
            writer.layFooter()
            try flush(&writer)
            do throws(SystemError) {
                try writer.settle(on: disk)
            } catch { throw abandoning(writer, error) }
            try touch { (journal) throws(SystemError) in
                journal.unfinished.remove(writer.file)
                try writer.giveName(on: journal.disk)
            }
        }
        try append(
            JournalBatch(hardState: hardState, mark: writer.mark, replacesLog: replacesLog)
        )
    }

    /// Deletes an unfinished snapshot.
    package mutating func abandon(_ writer: consuming SnapshotWriter) throws(JournalError) {
        closeFile(of: writer)
        let path = writer.file.path
        try touch { (journal) throws(SystemError) in try journal.disk.remove(path) }
    }

    /// Deletes the reserve to make space for a snapshot; false when there is no reserve.
    package mutating func makeRoomForSnapshot() throws(JournalError) -> Bool {
        try giveUpReserve()
    }

    private mutating func closeFile(of writer: SnapshotWriter) {
        if let file = unfinished.remove(writer.file) { disk.close(file) }
    }

    private mutating func flush(_ writer: inout SnapshotWriter) throws(JournalError) {
        if isPoisoned {
            closeFile(of: writer)
            throw .poisoned
        }
        while true {
            do throws(SystemError) {
                try writer.flush(on: disk)
                return
            } catch {
                // The reserve exists for this: after a snapshot, segments can be deleted.
                if error.isDiskFull, try giveUpReserve() { continue }
                throw abandoning(writer, error)
            }
        }
    }

    private mutating func abandoning(
        _ writer: SnapshotWriter,
        _ error: SystemError
    ) -> JournalError {
        closeFile(of: writer)
        // A file that cannot be removed now is removed when the journal is opened again.
        try? disk.remove(writer.file.path)
        return failing(error)
    }

    /// A full disk affects only the unfinished file; any other error is fatal.
    private mutating func failing(_ error: SystemError) -> JournalError {
        if error.isDiskFull {
            isLow = true
            return .full
        }
        isPoisoned = true
        return .system(error)
    }

    /// Opens a snapshot for reading.
    package func openSnapshot(_ mark: JournalMark) throws(JournalError) -> SnapshotReader {
        try SnapshotReader(disk, SnapshotName(mark), of: identity)
    }

    /// Reads the next bytes of the state machine.
    ///
    /// Returns nil after the last ones and closes the file.
    package func next(
        _ reader: inout SnapshotReader
    ) throws(JournalError) -> [UInt8]? {
        let step: (piece: SnapshotFile.Piece, payload: [UInt8])?
        do throws(JournalError) {
            step = try reader.step(disk)
        } catch {
            disk.close(reader.file)
            throw error
        }
        guard let (piece, payload) = step else {
            disk.close(reader.file)
            return nil
        }
        guard piece.isSealed else { return payload }
        let additional = reader.additional(piece)
        var cipher = cipher
        guard let plain = cipher?.open(payload, key: piece.key, additional: additional) else {
            disk.close(reader.file)
            throw .snapshot(
                reader.name.description,
                .sealed(piece.number, offset: piece.offset)
            )
        }
        return plain
    }

    /// Closes a snapshot that was not read to its end.
    package func close(_ reader: consuming SnapshotReader) { disk.close(reader.file) }

    /// Sets how many snapshots are kept from the next `compact` on.
    package mutating func keep(snapshots: Int) { settings.snapshots = snapshots }

    /// Deletes all but the newest snapshots up to the log's current one.
    func pruneSnapshots() throws(SystemError) {
        guard let mark = summary.mark else { return }
        let names = try disk.names(in: JournalPath.snapshots).compactMap { SnapshotName($0) }
            .sorted().filter { $0 <= SnapshotName(mark) }
        for name in names.dropLast(max(1, settings.snapshots)) {
            try disk.remove(JournalPath.snapshot(name))
        }
        if names.count > settings.snapshots { try disk.syncFolder(JournalPath.snapshots) }
    }
}
