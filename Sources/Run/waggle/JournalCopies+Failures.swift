import Journal
import JournalWire
import LinuxSystem
import RaftNode
import Terminal

/// What the commands say when they fail.
extension JournalCopies {
    static func run<Value>(
        _ command: String,
        _ path: String,
        keyFile: String? = nil,
        _ work: () throws -> Value
    ) throws -> Value {
        try run(as: "journal \(command)", path, keyFile: keyFile, work)
    }

    /// `command`: all of its words.
    static func run<Value>(
        as command: String,
        _ path: String,
        keyFile: String?,
        _ work: () throws -> Value
    ) throws -> Value {
        do {
            return try work()
        } catch let failure as CommandFailure {
            throw failure
        } catch let fault as BackupKeyFault {
            throw failure(of: fault, command, path, keyFile ?? "")
        } catch let fault as BackupFile.Fault {
            throw CommandFailure(.failed, what: command, why: "\(path): \(fault)")
        } catch {
            var why = "\(error)"
            var status = CommandStatus.failed
            var advice: String?
            switch error {
            case RaftNodeError.journal(.damaged(let damage)), JournalError.damaged(let damage):
                why = "\(damage)"
                advice =
                    "use another manager's directory or a backup; see \"Backup and recovery\" in the manual"
            case RaftNodeError.journal(let error): why = "\(error)"
            case JournalError.locked, JournalError.otherUnlockKey: advice = UnlockOption.advice
            case RaftNodeError.system(let error): why = "\(error)"
            case JournalError.system(let error) where error.isNoSuchFile: status = .usage
            case let error as SystemError where error.isNoSuchFile: status = .usage
            default: break
            }
            throw CommandFailure(status, what: command, why: why, advice: advice)
        }
    }

    private static func failure(
        of fault: BackupKeyFault,
        _ what: String,
        _ path: String,
        _ keyFile: String
    ) -> CommandFailure {
        switch fault {
        case .needed:
            CommandFailure(
                .usage,
                what: what,
                why: "\(path) is encrypted",
                advice: "pass the key it was created with to --key-file"
            )
        case .needless:
            CommandFailure(
                .usage,
                what: what,
                why: "\(path) is not encrypted",
                advice: what == "restore" ? "use a file of 'waggle backup'" : "leave out --key-file"
            )
        case .otherKey:
            CommandFailure(
                .failed,
                what: what,
                why: "the key in \(keyFile) does not open \(path)",
                advice: "use the key it was created with"
            )
        case .size(let bytes):
            CommandFailure(
                .usage,
                what: what,
                why: "\(keyFile): a key has 32 to 65536 bytes, and this file "
                    + (bytes > SealedBackup.keyFileBytesMax ? "more" : "\(bytes)"),
                advice: "create one with '(umask 077; head -c 32 /dev/urandom > FILE)'"
            )
        }
    }
}
