package import SwarmCore
package import Base
import FoundationEssentials
import Journal
import JournalWire
import LinuxSystem
import Synchronization

/// The lock on the logs that a manager no longer uses, such as those that recoveries have left.
///
/// They hold the swarm's secrets, and often have the same keys as the current log.
extension SwarmFolder {
    /// What the folder adds to the node's list.
    package var problems: [Problem] {
        ((isHeld ? [Self.holdReason] : []) + lockProblems).map { Problem(.membership, $0) }
    }

    /// Why the lock does not cover some old logs, and what to do; each call tries them again.
    package var lockProblems: [Complaint] {
        guard unlockKey.hasOpenLogs.load(ordering: .relaxed) else { return [] }
        return unlockKey.hold { key in key == nil ? [] : lockOldLogs(with: key, current: key) }
    }

    /// Makes all old logs need a key, or none; `current` opens the current log.
    ///
    /// Returns a problem for each one that stays as it is.
    func lockOldLogs(with new: [UInt8]?, current: [UInt8]?) -> [Complaint] {
        let problems = oldLogs.compactMap { folder -> Complaint? in
            do {
                try lock(folder, with: new, current: current)
                return nil
            } catch {
                let why =
                    if case JournalError.otherUnlockKey = error { "it needs an earlier key" } else {
                        "\(error)"
                    }
                return Complaint(
                    "the swarm's unlock key does not protect the old log \(folder) (\(why))",
                    fix: "delete it, or move it to a safe place"
                )
            }
        }
        unlockKey.hasOpenLogs.store(!problems.isEmpty, ordering: .relaxed)
        return problems
    }

    /// The other journals in the state directory and in its folders.
    private var oldLogs: [String] {
        func folders(in path: String) -> [String] {
            let files = FileManager.default
            return ((try? files.contentsOfDirectory(atPath: path)) ?? []).sorted()
                .map { "\(path)/\($0)" }
                // A link may lead to a backup elsewhere.
                .filter { (try? files.destinationOfSymbolicLink(atPath: $0)) == nil }
        }
        let own = try? FileIdentity(path: log)
        return folders(in: stateDirectory).flatMap { [$0] + folders(in: $0) }.filter {
            FileManager.default.fileExists(atPath: "\($0)/\(JournalPath.key)")
                && FileManager.default.fileExists(atPath: "\($0)/\(JournalPath.node)")
                && (try? FileIdentity(path: $0)) != own
        }
    }

    private func lock(_ folder: String, with new: [UInt8]?, current: [UInt8]?) throws {
        let disk = try DirectoryDisk(sharing: folder)
        let isLocked = try JournalFiles.isLocked(disk)
        if isLocked ? (try? JournalFiles.keys(disk, unlockKey: new)) != nil : new == nil { return }
        let known = unlockKey.earlier.withLock { Array($0) }
        var keys = isLocked ? nil : try JournalFiles.keys(disk)
        for key in known where keys == nil { keys = try? JournalFiles.keys(disk, unlockKey: key) }
        guard let keys = try keys ?? sharedKeys(of: folder, current) else {
            throw JournalError.otherUnlockKey(JournalPath.key)
        }
        try JournalFiles.write(keys, to: disk, unlockKey: new)
    }

    /// The keys of the current log, if they open an old one whose unlock key is not known any more.
    private func sharedKeys(of folder: String, _ current: [UInt8]?) throws -> [KeyFile.Key]? {
        guard let keys = try JournalFiles.keys(DirectoryDisk(lookingAt: log), unlockKey: current),
            !unlockKey.foreignLogs.withLock({ $0.contains(folder) })
        else { return nil }
        if Journal.opens(try DirectoryDisk(lookingAt: folder), with: keys) { return keys }
        unlockKey.foreignLogs.withLock { _ = $0.insert(folder) }
        return nil
    }
}
