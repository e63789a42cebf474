import Base
package import Journal
package import LinuxSystem
package import Raft

/// The reason why a node refused a request or stopped.
package enum RaftNodeError: Error, Hashable, Sendable {
    case busy(limit: Int)
    case stopped
    /// The proposal was not appended; it has no effect.
    case refused(ProposalRefusal)
    /// Another entry has its index, so it will never be applied.
    case superseded
    /// It may have been applied or not.
    case unknown
    case unreadable(ReadVerdict)
    case journal(JournalError)
    case system(SystemError)
    /// The log of a single voter is damaged, and no other manager has the lost entries.
    case damagedAlone(String)
    /// The snapshot with the initial state cannot be read.
    case state(String)
    case fault(RaftFault)
    /// This build cannot execute an entry, and the state ends before it; or it cannot read a
    /// snapshot of the state after that entry.
    case halted(at: LogIndex, MachineHalt)
}

extension RaftNodeError: Complaining {
    package var complaint: Complaint {
        switch self {
        case .busy(let limit): "\(limit) commands are waiting; try again later"
        case .stopped: "it was stopped"
        case .refused(.noStorage):
            Complaint(
                "cannot write the Raft log",
                fix: "free space in the state directory, or check its disk"
            )
        case .refused(let refusal): "refused, nothing was done: \(refusal)"
        case .superseded: "another leader's entry took its place, nothing was done; try again"
        case .unknown: "the outcome is unknown; check before you try again"
        case .unreadable(let verdict): "not readable now: \(verdict); try again"
        case .journal(.system(let error)), .system(let error):
            Complaint("\(error)", fix: Self.advice(error) ?? "")
        case .journal(let error): "\(error)"
        case .damagedAlone(let what):
            Complaint(
                "\(what)",
                fix: "no other manager has it: copy the directory, then restore a backup"
            )
        case .state(let what): Complaint("\(what)", fix: "move the directory away and join again")
        case .fault(let fault):
            Complaint("internal error: \(fault)", fix: "keep the directory and report it")
        case .halted(let index, let halt):
            Complaint(
                "stopped at entry \(index.raw): \(halt)",
                fix: "start the version that the other managers run"
            )
        }
    }

    /// What an operator can do about a call that failed.
    private static func advice(_ error: SystemError) -> String? {
        if error.isNotPermitted { return "make the daemon's user the owner of the directory" }
        if error.isReadOnly { return "mount it writable" }
        if error.isDiskFull { return "free some space, then start again" }
        if error.isAddressInUse {
            return "the port is already in use; stop the other process first"
        }
        if error.isInputOutput { return "the disk is failing: replace it" }
        return nil
    }
}
