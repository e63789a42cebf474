package import Base
package import JournalWire
package import LinuxSystem

/// The reason why a journal refused a request.
package enum JournalError: Error, Hashable, Sendable {
    /// A system call failed; its name includes the file and the offset.
    case system(SystemError)
    /// Another process has locked the folder.
    case inUse(String)
    /// A small file of the journal is invalid.
    case file(String, FileFault)
    /// There are segments, but the file with the owner's identity is missing.
    case identityLost
    /// Other users may read a key file.
    case permissions(String, mode: UInt32)
    /// The keys are encrypted with an unlock key that was not given.
    case locked(String)
    /// The keys are encrypted with another unlock key, or were changed.
    case otherUnlockKey(String)
    /// The request needs damaged data; `repair` discards it.
    case damaged(JournalDamage)
    /// A call failed before. Nothing more is written, so that no batch is wrongly reported as
    /// durable.
    case poisoned
    /// There is no space for another segment or snapshot; nothing was written.
    case full
    /// The entry exceeds the size of a segment.
    case tooLarge(bytes: Int, limit: Int)
    /// The entries do not follow the end of the log.
    case gap(expected: UInt64, got: UInt64)
    /// The entry is not in the log.
    case absent(UInt64)
    /// No available key decrypts the entry's payload.
    case sealed(UInt64, key: UInt32)
    case snapshot(String, SnapshotFault)

    /// Whether the journal is unusable after this error.
    package var isFatal: Bool {
        switch self {
        case .system, .poisoned: true
        default: false
        }
    }
}

extension JournalError: Complaining {
    package var complaint: Complaint {
        switch self {
        case .system(let error): "\(error)"
        case .inUse(let path):
            Complaint("\(path): the journal is in use by another process", fix: "stop it first")
        case .file(let name, let fault): "\(name): \(fault)"
        case .identityLost:
            Complaint("node.id: missing although there are segments", fix: "restore it from a copy")
        case .permissions(let name, let mode):
            Complaint(
                "\(name): others may read it (mode \(String(mode, radix: 8)))",
                fix: "chmod 600"
            )
        case .locked(let name): "\(name): it needs the swarm's unlock key"
        case .otherUnlockKey(let name): "\(name): this unlock key does not open it"
        case .damaged(let damage): "\(damage)"
        case .poisoned: Complaint("an earlier write failed", fix: "restart the daemon")
        case .full: Complaint("no space for another segment", fix: "free some")
        case .tooLarge(let bytes, let limit):
            "an entry of \(bytes) bytes; a segment takes \(limit)"
        case .gap(let expected, let got): "entry \(got) where \(expected) has to be"
        case .absent(let index): "entry \(index) is not in the log"
        case .sealed(let index, let key):
            Complaint(
                "entry \(index): key \(key) does not open it",
                fix: "restore the right key file"
            )
        case .snapshot(let name, let fault): "\(name): \(fault)"
        }
    }
}
