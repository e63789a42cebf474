/// A replicated state machine: only committed commands change its state.
///
/// `apply` depends only on the state and the command. An invalid command has a result that says
/// so, the same on every node; a command that this build cannot execute stops the replica. Source:
/// Raft paper §2.
public protocol StateMachine: Sendable {
    /// The state in pieces of at most 1 MiB. Further commands are applied to the original
    /// meanwhile, so copying the machine has to be cheap.
    associatedtype Pieces: IteratorProtocol<[UInt8]> & Sendable
    /// Builds a machine from such pieces, which may be cut differently.
    associatedtype Reader: StateMachineReader where Reader.Machine == Self

    /// Whether the commands and the state have keys or passwords, so that copies of a log are
    /// encrypted.
    static var holdsSecrets: Bool { get }

    /// Whether the last command has changed how commands are applied, so that the log before it should
    /// never be replayed again.
    var needsSnapshot: Bool { get }

    init()
    /// Applies a command; returns the result for its proposer.
    ///
    /// Throws: `MachineHalt`; earlier commands stay applied, and no further one may follow.
    mutating func apply(_ command: [UInt8], at index: UInt64) throws(MachineHalt) -> [UInt8]
    /// Frees what was kept only for the node's watcher, which has now seen all applied commands.
    mutating func releaseChanges()
    func pieces() -> Pieces
}

extension StateMachine {
    /// False, unless a machine says otherwise.
    public static var holdsSecrets: Bool { false }

    /// False, unless a machine says otherwise.
    public var needsSnapshot: Bool { false }

    /// Does nothing, for machines that keep only their state.
    public mutating func releaseChanges() {}
}

/// Builds a state machine from the bytes of a snapshot.
public protocol StateMachineReader: Sendable {
    associatedtype Machine: StateMachine

    init()
    /// Reads the next bytes; false if they are not part of a state.
    mutating func read(_ bytes: [UInt8]) -> Bool
    /// Why the bytes that `read` refused are those of a newer build; nil if they are not.
    var halt: MachineHalt? { get }
    /// The finished machine; nil if bytes are missing.
    consuming func finish() -> Machine?
}

extension StateMachineReader {
    /// Nil, for machines whose snapshots are the same in all builds.
    public var halt: MachineHalt? { nil }
}

/// Why a replica has to stop: if it skipped a command, its state would differ from the others'.
public struct MachineHalt: Error, Hashable, Sendable, CustomStringConvertible {
    /// The command that this build cannot execute, for an operator.
    public let description: String

    /// Creates a halt with this reason.
    public init(_ description: String) { self.description = description }
}
