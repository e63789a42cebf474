import Base
import DockerWire
import JSONWire
import Journal
import JournalWire
import LinuxSystem
package import Node
import SwarmCore
import Synchronization

/// The unlock key that a manager's files need; nil while they need none, or it is not known.
package final class UnlockKey: Sendable {
    private let bytes = Mutex<[UInt8]?>(nil)
    /// The keys that this process has known, which old logs may still need.
    let earlier = Mutex<Set<[UInt8]>>([])
    /// The old logs that the keys of the current one do not open; finding that out reads them whole.
    let foreignLogs = Mutex<Set<String>>([])
    /// Whether the lock may miss an old log.
    let hasOpenLogs = Atomic(false)

    /// The bytes of a key as `docker` prints it; nil for other text.
    package static func read(_ text: String) -> [UInt8]? { Cluster.unlockKey(from: text) }

    package var value: [UInt8]? { bytes.withLock { $0 } }

    package func set(_ value: [UInt8]?) { bytes.withLock { $0 = value } }

    /// Keeps the key while `body` reads or changes the files.
    func hold<Result: Sendable>(_ body: (inout [UInt8]?) throws -> Result) rethrows -> Result {
        try bytes.withLock { key in
            if let key { earlier.withLock { _ = $0.insert(key) } }
            return try body(&key)
        }
    }
}

/// The files of a manager whose swarm is locked.
///
/// The unlock key locks the keys of the log, in one file, and these seal the node's private key. So
/// a new unlock key is one atomic change, and a crash before or after it leaves everything readable.
extension SwarmFolder {
    /// A node's private key, sealed with one of the log's keys.
    struct SealedKey {
        let number: UInt32
        let bytes: [UInt8]

        /// Returns nil for a file that has the key itself.
        init?(_ document: JSONValue) {
            guard let number = document["sealedKey"]?["number"]?.intValue,
                let bytes = document["sealedKey"]?["bytes"]?.stringValue.flatMap(Base64.decode)
            else { return nil }
            self.init(number: UInt32(clamping: number), bytes: bytes)
        }

        init(number: UInt32, bytes: [UInt8]) {
            self.number = number
            self.bytes = bytes
        }

        var json: JSONValue {
            ["number": .integer(number), "bytes": .string(Base64.encode(bytes))]
        }
    }

    /// Binds the sealed key to its purpose.
    private static let purpose = Array("member.json".utf8)

    /// The member with its private key, or without it if the unlock key is missing or another.
    func unlocked(
        _ member: Member,
        _ sealed: SealedKey?,
        _ unlockKey: [UInt8]?
    ) throws -> Member {
        guard member.isManager else { return member }
        do {
            let disk = try DirectoryDisk(lookingAt: log)
            var cipher = try JournalFiles.cipher(disk, unlockKey: unlockKey)
            guard let sealed else { return member }
            let key = cipher?.open(sealed.bytes, key: sealed.number, additional: Self.purpose)
            guard let key else {
                throw Damaged(
                    complaint: Complaint(
                        "the keys in \(log) do not open the one in \(file)",
                        fix: "restore both from one backup"
                    )
                )
            }
            return member.with(key: key)
        } catch JournalError.locked, JournalError.otherUnlockKey {
            return member.with(key: [])
        } catch _ where sealed == nil {
            // The manager says what is wrong when it opens its log.
            return member
        }
    }

    /// Nil if the file may have the private key itself.
    func sealedKey(of member: Member, _ unlockKey: [UInt8]?) throws -> SealedKey? {
        guard let unlockKey, member.isManager else { return nil }
        let disk = try DirectoryDisk(lookingAt: log)
        guard var cipher = try JournalFiles.cipher(disk, unlockKey: unlockKey) else { return nil }
        let bytes = cipher.seal(member.identity.key, additional: Self.purpose)
        return SealedKey(number: cipher.number, bytes: bytes)
    }

    /// Opens the files with an unlock key; nil if it is not theirs.
    package func unlock(with key: [UInt8]) throws -> Member? {
        try unlockKey.hold { unlockKey in
            guard let member = try stored(key)?.member, !member.isLocked else { return nil }
            unlockKey = key
            return member
        }
    }

    /// Stores the private key in clear, so that it outlives the log whose keys have sealed it.
    func unsealKey() throws {
        try unlockKey.hold { unlockKey in
            if let (member, isSealed) = try stored(unlockKey), isSealed, !member.isLocked {
                try write(member, nil)
            }
            unlockKey = nil
        }
    }

    /// Makes the files need this unlock key, or none; also completes what a crash interrupted.
    package func lock(with new: [UInt8]?) throws {
        try unlockKey.hold { unlockKey in
            // First, so that after a crash the key that opens the current log still leads to them.
            _ = lockOldLogs(with: new, current: unlockKey)
            if new != unlockKey {
                let disk = try DirectoryDisk(sharing: log)
                if let keys = try JournalFiles.keys(disk, unlockKey: unlockKey) {
                    try JournalFiles.write(keys, to: disk, unlockKey: new)
                }
                unlockKey = new
            }
            guard let (member, isSealed) = try stored(new), isSealed != (new != nil) else { return }
            try write(member, new)
        }
    }
}

extension Member {
    fileprivate func with(key: [UInt8]) -> Self {
        var member = self
        member.identity = NodeIdentity(
            cluster: identity.cluster,
            node: identity.node,
            root: identity.root,
            certificate: identity.certificate,
            key: key
        )
        return member
    }
}
