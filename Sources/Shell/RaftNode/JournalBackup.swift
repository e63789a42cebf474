import FoundationEssentials
import Journal
package import JournalWire
import LinuxSystem

/// Writes a journal as the records of a backup, and makes a new cluster's journal from them.
package enum JournalBackup {
    /// Passes each record of a backup to a function, after checking it.
    package typealias Reader = (_ each: (BackupFile.Record) throws -> Void) throws -> Void

    /// Passes the bytes of a backup to `put`; the manager may run meanwhile.
    ///
    /// It may delete a file that is being read; then try again. `first`: records before the log's.
    package static func write(
        _ path: String,
        unlockKey: [UInt8]?,
        first: [BackupFile.Record],
        put: ([UInt8]) throws -> Void
    ) throws -> ClusterCopy.Plan {
        let journal = try Journal.look(at: DirectoryDisk(lookingAt: path), unlockKey: unlockKey)
        let plan = try ClusterCopy.look(at: journal, as: journal.identity)
        var writer = BackupWriter()
        try put(BackupFile.head)
        for record in first { try put(writer.bytes(of: record)) }
        try ClusterCopy.records(of: journal) { try put(writer.bytes(of: $0)) }
        try put(writer.end())
        return plan
    }

    /// Reads a backup; `next(count)` returns the next `count` bytes, or fewer at the end.
    package static func read(
        next: (Int) throws -> [UInt8],
        each: (BackupFile.Record) throws -> Void
    ) throws {
        let head = try next(BackupFile.headBytes)
        try BackupFile.check(head: head.span)
        var reader = BackupReader()
        while true {
            let front = try next(8)
            let length = try reader.length(of: front.span)
            let bytes = front + (try next(length - 8))
            guard bytes.count == length else {
                throw BackupFile.Fault.length(offset: reader.offset + bytes.count)
            }
            let record = try reader.record(bytes.span)
            try each(record)
            guard case .end = record else { continue }
            if try !next(1).isEmpty { throw BackupFile.Fault.length(offset: reader.offset) }
            return
        }
    }

    /// Makes the journal of a new cluster with one manager; it gets its name once it is complete.
    ///
    /// `path` is absent or empty. `node`: the manager's number; nil for that in the backup.
    package static func restore(
        to path: String,
        node: UInt64? = nil,
        from read: Reader
    ) throws -> ClusterCopy.Plan {
        var plan: ClusterCopy.Plan?
        var settings = JournalSettings()
        try read { record in
            switch record {
            case .origin(let old, let index, let term):
                let new = JournalIdentity(
                    high: KernelRandom.uint64(),
                    low: KernelRandom.uint64(),
                    epoch: 1,
                    node: node ?? old.node,
                    holdsSecrets: old.holdsSecrets
                )
                plan = ClusterCopy.Plan(old: old, new: new, snapshotIndex: index, lastTerm: term)
            case .state(let state): plan?.state = state
            case .entry(let entry):
                plan?.lastIndex = entry.index
                plan?.lastTerm = entry.term
            case .keys(let keys): settings.keys = keys
            case .mark, .piece, .end, .member: break
            }
        }
        guard let plan else { throw BackupFile.Fault.length(offset: BackupFile.headBytes) }
        let (files, unfinished) = (FileManager.default, path + ".restoring")
        if files.fileExists(atPath: unfinished) { try files.removeItem(atPath: unfinished) }
        var copy = try ClusterCopy(into: unfinished, as: plan.new, settings)
        try read { try copy.take($0) }
        try copy.finish()
        if files.fileExists(atPath: path) { try files.removeItem(atPath: path) }
        try files.moveItem(atPath: unfinished, toPath: path)
        let parent = URL(fileURLWithPath: path).deletingLastPathComponent().path
        try DirectoryDisk(sharing: parent).syncFolder("")
        return plan
    }
}
