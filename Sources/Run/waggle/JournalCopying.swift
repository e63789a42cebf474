import ArgumentParser
import FoundationEssentials
import Glibc
import Journal
import JournalWire
import LinuxSystem
package import RaftNode
import Terminal

extension JournalCommand {
    struct Backup: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "backup",
            abstract: "Back up the newest snapshot and the log after it to one file.",
            discussion: """
                The manager may keep running: the backup is a consistent copy of one moment. It contains every \
                acknowledged entry, and may contain entries that were never acknowledged. Only its owner can \
                read the file. Without --key-file it is not encrypted: protect it like the journal itself. A \
                swarm's journal has keys and passwords, so its backup needs --key-file.
                """
        )

        @Argument(help: "Journal directory.") var path: String
        @Argument(help: "Backup file to create.") var file: String
        @Option(
            help: ArgumentHelp(
                "Encrypt the backup with the key in this file, at least 32 random bytes.",
                valueName: "file"
            )
        )
        var keyFile: String?
        @OptionGroup var unlock: UnlockOption

        func run() throws {
            let unlockKey = try unlock.key(for: "backup")
            let plan = try JournalCopies.run("backup", file, keyFile: keyFile) {
                try JournalCopies.backup(path, to: file, keyFile: keyFile, unlockKey: unlockKey)
            }
            Console.write(
                "\(file): node \(plan.old.node), entries through \(plan.lastIndex) "
                    + "of term \(plan.lastTerm)" + (keyFile == nil ? "" : ", encrypted")
            )
        }
    }

    struct Restore: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "restore",
            abstract:
                "Restore a backup as a new cluster with one manager.",
            discussion: """
                The new cluster gets its own id, so that managers of the original cluster cannot join it. \
                The command verifies every checksum before it writes anything. Other managers join with \
                empty directories.
                """
        )

        @Argument(help: "File written by 'waggle journal backup'.") var file: String
        @Argument(help: "Journal directory to create; an existing one has to be empty.") var path:
            String
        @Option(
            help: ArgumentHelp(
                "Number of the manager; by default as in the backup.",
                valueName: "number"
            )
        )
        var node: UInt64?
        @Option(
            help: ArgumentHelp(
                "File with the key of an encrypted backup.",
                valueName: "file"
            )
        )
        var keyFile: String?

        func run() throws {
            let plan = try JournalCopies.run("restore", file, keyFile: keyFile) {
                try JournalCopies.restore(file, to: path, node: node, keyFile: keyFile)
            }
            Console.write(JournalCopies.text(of: plan))
        }
    }

    struct Recover: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "recover",
            abstract:
                "Recover the cluster with this manager alone, after permanent loss of the quorum.",
            discussion: """
                Run this on a stopped manager when no majority can return. Acknowledged entries that only the \
                lost managers stored are lost; entries that were never acknowledged may be committed. If \
                several managers are left, choose the one whose last entry has the highest term, then the \
                highest index; this command prints both. The other managers rejoin with empty directories.

                The cluster keeps its id and gets a new epoch, and refuses managers of the old epoch. NEVER \
                recover two managers, or one while a majority still runs: that makes two clusters.

                Without --force-new-cluster this changes nothing. The old directory stays beside the new one.
                """
        )

        @Argument(help: "Journal directory of the stopped manager.") var path: String
        @Flag(help: "Recover now and accept that entries may be lost.") var forceNewCluster = false
        @OptionGroup var unlock: UnlockOption

        func run() throws {
            let forced = forceNewCluster
            let key = try unlock.key(for: "recover")
            let (plan, kept) = try JournalCopies.run("recover", path) {
                try ClusterRecovery.recover(path, unlockKey: key, isForced: forced)
            }
            Console.write(JournalCopies.text(of: plan))
            guard let kept else {
                throw CommandFailure(
                    .usage,
                    what: "journal recover",
                    why:
                        "nothing was changed: entries that only lost managers had would be lost for good",
                    advice: "add --force-new-cluster if the others will never come back"
                )
            }
            Console.write("the old directory is kept: \(kept)")
        }
    }
}

/// Backs up, restores and recovers journals.
///
/// A directory gets its final name once it is complete.
package enum JournalCopies {
    /// Attempts per backup; a running manager may delete files while they are copied.
    private static let attemptsMax = 5

    /// The key in a file; nil without a file.
    ///
    /// `isNew`: whether it encrypts; one that decrypts may have lost its last newline.
    static func key(_ file: String?, isNew: Bool = true) throws -> [UInt8]? {
        guard let file else { return nil }
        let key = try BackupStream.key(in: file)
        guard
            !isNew
                || (SealedBackup.keyFileBytesMin...SealedBackup.keyFileBytesMax).contains(key.count)
        else { throw BackupKeyFault.size(key.count) }
        if file != "-" { FileAccess.makePrivate(file) }
        return key
    }

    package static func backup(
        _ path: String,
        to file: String,
        keyFile: String? = nil,
        unlockKey: [UInt8]? = nil
    ) throws -> ClusterCopy.Plan {
        let key = try key(keyFile)
        let owner = try JournalFiles.identity(try DirectoryDisk(lookingAt: path))
        if owner?.holdsSecrets ?? false, key == nil {
            throw CommandFailure(
                .usage,
                what: "journal backup",
                why: "\(path) has a swarm's keys and passwords, so its backup must be encrypted",
                advice:
                    "create a key with '(umask 077; head -c 32 /dev/urandom > FILE)', store it apart from the "
                    + "backup, and give --key-file FILE"
            )
        }
        if FileManager.default.fileExists(atPath: file) {
            throw SystemError("create \(file)", code: EEXIST)
        }
        let isLocked = try JournalFiles.isLocked(DirectoryDisk(lookingAt: path))
        let keys = try JournalFiles.keys(DirectoryDisk(lookingAt: path), unlockKey: unlockKey)
        var attempt = 1
        while true {
            do {
                // The node's private key is sealed with the keys.
                let first = isLocked ? keys.map { [BackupFile.Record.keys($0)] } ?? [] : []
                return try BackupStream.write(file, key: key) { put in
                    try JournalBackup.write(path, unlockKey: unlockKey, first: first, put: put)
                }
            } catch {
                guard attempt < attemptsMax else { throw error }
                attempt += 1
            }
        }
    }

    package static func restore(
        _ file: String,
        to path: String,
        node: UInt64?,
        keyFile: String? = nil
    ) throws -> ClusterCopy.Plan {
        let key = try key(keyFile, isNew: false)
        let manager = FileManager.default
        let found = try? manager.contentsOfDirectory(atPath: path)
        guard found?.isEmpty ?? !manager.fileExists(atPath: path) else {
            throw CommandFailure(
                .failed,
                what: "journal restore",
                why: "\(path): already exists",
                advice: "specify a new or empty directory"
            )
        }
        return try JournalBackup.restore(to: bare(path), node: node) { each in
            try BackupStream.read(file, key: key, each: each)
        }
    }

    private static func bare(_ path: String) -> String {
        var path = path
        while path.count > 1, path.hasSuffix("/") { path.removeLast() }
        return path
    }

    package static func text(of plan: ClusterCopy.Plan) -> String {
        func name(_ identity: JournalIdentity) -> String {
            "cluster \(JournalView.hex(identity.high))\(JournalView.hex(identity.low)), "
                + "epoch \(identity.epoch), node \(identity.node)"
        }
        return """
            from: \(name(plan.old))
            to: \(name(plan.new))
            last entry \(plan.lastIndex) of term \(plan.lastTerm), snapshot at \(plan.snapshotIndex), \
            \(plan.state.commit) known to be committed, term \(plan.state.term)\
            \(plan.isTorn ? ", and what was being written" : "")
            members: node \(plan.new.node) alone
            """
    }
}
