import FoundationEssentials
import Journal
import JournalWire
import LinuxSystem

/// Continues the log of a stopped manager as that of a cluster with this manager alone.
package enum ClusterRecovery {
    /// Returns the plan and the path that keeps the old folder; nil without `isForced`, which
    /// changes nothing.
    ///
    /// `unlockKey`: the 32 bytes that a locked swarm needs; the new folder needs them too.
    package static func recover(
        _ path: String,
        unlockKey: [UInt8]? = nil,
        isForced: Bool
    ) throws -> (ClusterCopy.Plan, kept: String?) {
        var path = path
        while path.count > 1, path.hasSuffix("/") { path.removeLast() }
        let journal = try Journal.look(at: DirectoryDisk(lookingAt: path), unlockKey: unlockKey)
        var new = journal.identity
        new.epoch = ClusterCopy.epoch(after: new.epoch)
        let plan = try ClusterCopy.look(at: journal, as: new)
        if !isForced { return (plan, nil) }
        // Locks the folder, so that no other process changes it during the copy or opens it
        // afterwards.
        let held: DirectoryDisk
        do {
            held = try DirectoryDisk(path: path)
        } catch {
            if error.isTryAgain { throw JournalError.inUse(path) }
            throw error
        }
        let files = FileManager.default
        var kept = "\(path).epoch-\(plan.old.epoch)"
        while files.fileExists(atPath: kept) { kept += "-\(plan.lastIndex)" }
        // Reads the journal again: another process may have changed it before the lock.
        let still = try Journal.look(at: DirectoryDisk(lookingAt: path), unlockKey: unlockKey)
        let unfinished = path + ".recovering"
        for old in [unfinished, path + ".recovered"] where files.fileExists(atPath: old) {
            try files.removeItem(atPath: old)
        }
        var settings = JournalSettings()
        settings.isSealed = still.isSealed
        // The node's private key may be sealed with them.
        settings.keys = try JournalFiles.keys(DirectoryDisk(lookingAt: path), unlockKey: unlockKey)
        settings.unlockKey = unlockKey
        var copy = try ClusterCopy(into: unfinished, as: new, settings)
        try ClusterCopy.records(of: still) { try copy.take($0) }
        let done = try ClusterCopy.look(at: still, as: new)
        try copy.finish()
        // This name says that the copy is whole, in case the process ends between the next two.
        try files.moveItem(atPath: unfinished, toPath: path + ".recovered")
        try files.moveItem(atPath: path, toPath: kept)
        try files.moveItem(atPath: path + ".recovered", toPath: path)
        let parent = path.lastIndex(of: "/").map { String(path[..<$0]) } ?? "."
        try DirectoryDisk(sharing: parent.isEmpty ? "/" : parent).syncFolder("")
        _ = consume held
        return (done, kept)
    }
}
