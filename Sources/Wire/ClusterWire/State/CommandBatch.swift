import Base
package import SwarmCore

/// The content of one log entry: commands and their proposer's time.
///
/// The commands are applied in order with one timestamp. A single command is encoded as a
/// `CommandRecord`; several, and those of a request, are a message of a separate kind that contains
/// them, each without a time. A batch contains no batches, so decoding one nests no deeper than its
/// commands do.
package struct CommandBatch: Hashable, Sendable {
    /// Maximum number of commands in one entry.
    ///
    /// Limits how much memory a peer's bytes can expand to.
    package static let commandsMax = 10_000

    package var commands: [Command]
    package var time: Timestamp
    /// The client's request, if repeating it could do harm.
    package var request: RequestID?

    /// `commands`: at most `commandsMax`.
    package init(_ commands: [Command], of request: RequestID? = nil, at time: Timestamp) {
        precondition(commands.count <= Self.commandsMax, "\(commands.count) commands in an entry")
        self.commands = commands
        self.request = request
        self.time = time
    }

    package var wireBytes: [UInt8] {
        if commands.count == 1, request == nil { return commands[0].wireBytes(at: time) }
        let records = commands.map { $0.record(at: .zero) }
        return BatchRecord(time: time, request: request, commands: records).wireBytes
    }

    /// Encodes the batch as entries of at most `bytesMax` bytes each; a larger single command gets
    /// an entry of its own.
    ///
    /// A request has one entry, because it has one result.
    package func entries(bytesMax: Int) -> [[UInt8]] {
        precondition(request == nil, "a request in several entries")
        let bytes = wireBytes
        if bytes.count <= bytesMax || commands.count < 2 { return [bytes] }
        let half = commands.count / 2
        return CommandBatch(Array(commands[..<half]), at: time).entries(bytesMax: bytesMax)
            + CommandBatch(Array(commands[half...]), at: time).entries(bytesMax: bytesMax)
    }

    /// Throws: `Halt`: a replica that cannot decode a committed entry must stop.
    package static func read(_ bytes: [UInt8]) throws(Halt) -> CommandBatch {
        guard try FieldReader.entryKind(of: bytes) == BatchRecord.kind else {
            let (command, time) = try Command.read(bytes)
            return CommandBatch([command], at: time)
        }
        let batch: BatchRecord
        do throws(WireFault) {
            batch = try BatchRecord(stateBytes: bytes, in: bytes.indices)
        } catch { throw Halt(error) }
        var commands: [Command] = []
        commands.reserveCapacity(batch.commands.count)
        for record in batch.commands { commands.append(try record.command()) }
        return CommandBatch(commands, of: batch.request, at: batch.time)
    }
}

/// A message with several commands.
///
/// Its first two fields are those of `CommandRecord`; the kind distinguishes the two.
package struct BatchRecord: WireMessage {
    /// Higher than every `CommandRecord.Kind`, and never assigned to a command.
    static let kind: UInt64 = 1000

    var kind = BatchRecord.kind
    var time = Timestamp.zero
    var request: RequestID?
    var commands: [CommandRecord] = []

    package static var empty: BatchRecord { BatchRecord(kind: 0) }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.number(1, &kind)
        coder.time(2, &time)
        coder.message(3, &request)
        coder.messages(1000, &commands)
        if commands.count > CommandBatch.commandsMax { coder.refuse(1000) }
    }
}

extension RequestID: WireMessage {
    package static var empty: RequestID { RequestID(high: 0, low: 0) }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        var (high, low) = (high, low)
        coder.number(1, &high)
        coder.number(2, &low)
        self = RequestID(high: high, low: low)
    }
}

extension CommandBatch {
    /// Whether it only tells the leader another manager's date.
    package var isDate: Bool { commands.isEmpty && request == nil }
}
