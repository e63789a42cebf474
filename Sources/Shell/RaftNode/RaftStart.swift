import Base
import Journal
import JournalWire
import LinuxSystem
import Raft
import RaftWire

/// The state that a node starts with.
///
/// It comes from the node's journal; a founder's journal begins with the founders.
struct RaftStart<Machine: StateMachine>: ~Copyable {
    private var journal: Journal<DirectoryDisk>?
    private var raft: Raft?
    let machine: Machine

    /// Opens the journal, repairs it if other managers have the lost entries, and reads all of it.
    init(_ settings: RaftNodeSettings) throws(RaftNodeError) {
        var journal = try Self.open(settings)
        if journal.report.isDamaged {
            try Self.repair(&journal, settings)
        } else if journal.report.batches == 0, !settings.founders.isEmpty {
            do throws(JournalError) {
                try journal.found(RaftMembership(voters: settings.founders))
            } catch { throw .journal(error) }
        }
        let boot = try journal.boot(start: KernelRandom.uint64())
        let machine = try Self.machine(of: boot.snapshot, journal)
        let raft = Raft(
            id: settings.id,
            cluster: settings.cluster,
            rules: settings.rules,
            boot: boot,
            seed: KernelRandom.uint64(),
            at: Clock.now()
        )
        self.init(journal, raft, machine)
    }

    private init(
        _ journal: consuming Journal<DirectoryDisk>,
        _ raft: consuming Raft,
        _ machine: Machine
    ) {
        self.machine = machine
        self.raft = consume raft
        self.journal = consume journal
    }

    /// Drops damaged entries, if there are other managers that may have them.
    private static func repair(
        _ journal: inout Journal<DirectoryDisk>,
        _ settings: RaftNodeSettings
    ) throws(RaftNodeError) {
        var others = try journal.snapshot().membership.voters
        // The membership may be damaged, too.
        if others.isEmpty { others = settings.founders + settings.addresses.keys }
        guard others.contains(where: { $0 != settings.id }) else {
            throw .damagedAlone("\(journal.report.condition)")
        }
        do throws(JournalError) {
            try journal.repair()
        } catch { throw .journal(error) }
    }

    mutating func takeJournal() -> Journal<DirectoryDisk> {
        guard let taken = journal.take() else { preconditionFailure("it is taken once") }
        return taken
    }

    mutating func takeRaft() -> Raft {
        guard let taken = raft.take() else { preconditionFailure("it is taken once") }
        return taken
    }

    private static func open(
        _ settings: RaftNodeSettings
    ) throws(RaftNodeError) -> Journal<DirectoryDisk> {
        let disk: DirectoryDisk
        do throws(SystemError) {
            disk = try DirectoryDisk(path: settings.folder)
        } catch {
            // Only the folder's lock fails with "try again": another process holds it.
            throw error.isTryAgain ? .journal(.inUse(settings.folder)) : .system(error)
        }
        do throws(JournalError) {
            return try Journal.open(
                disk,
                identity: JournalIdentity(
                    high: settings.cluster.high,
                    low: settings.cluster.low,
                    epoch: settings.cluster.epoch,
                    node: settings.id.raw,
                    holdsSecrets: Machine.holdsSecrets
                ),
                settings: settings.journal,
                seed: KernelRandom.uint64()
            )
        } catch { throw .journal(error) }
    }

    private static func machine(
        of mark: SnapshotMark,
        _ journal: borrowing Journal<DirectoryDisk>
    ) throws(RaftNodeError) -> Machine {
        if mark.position.index == .zero || mark.bytes == 0 { return Machine() }
        var reader = Machine.Reader()
        var halt: MachineHalt?
        do throws(JournalError) {
            var file = try journal.openSnapshot(JournalMark(mark))
            while let piece = try journal.next(&file) {
                if reader.read(piece) { continue }
                halt = reader.halt
                if halt == nil { throw .snapshot("\(file.name)", .missing) }
                break
            }
        } catch { throw .journal(error) }
        if let halt { throw .halted(at: mark.position.index, halt) }
        guard let machine = reader.finish() else {
            throw .state("the snapshot at \(mark.position.index.raw) has no whole state")
        }
        return machine
    }
}
