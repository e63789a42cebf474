import ArgumentParser
import Base
package import Journal
import JournalWire
import LinuxSystem
import Terminal

struct JournalCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "journal",
        abstract: "Inspect, back up and restore a manager's write-ahead log.",
        subcommands: [Verify.self, Dump.self, Backup.self, Restore.self, Recover.self]
    )

    func run() throws {
        throw ValidationError("verify, dump, backup, restore or recover is missing")
    }

    struct Verify: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "verify",
            abstract: "Verify all segments and snapshots."
        )

        @Argument(help: "Journal directory.") var path: String

        func run() throws {
            let inspection = try JournalFolder.reading(path, "verify") {
                (disk) throws(JournalError) in
                try JournalInspection(disk)
            }
            Console.write(JournalView.verified(inspection))
            guard let first = inspection.damages.first else { return }
            throw CommandFailure(
                .failed,
                what: "journal verify",
                why: "\(first)",
                advice: "see \"Backup and recovery\" in the manual; do not delete the file"
            )
        }
    }

    struct Dump: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "dump",
            abstract: "Print every record, with the length of its payload."
        )

        @Argument(help: "Journal directory.") var path: String
        @Flag(
            help: "Decrypt payloads with the directory's key and print them as hexadecimal digits."
        )
        var reveal = false
        @OptionGroup var unlock: UnlockOption

        func run() throws {
            let reveal = reveal
            let key = try unlock.key(for: "dump")
            try JournalFolder.reading(path, "dump") { (disk) throws(JournalError) in
                let cipher = reveal ? try JournalFiles.cipher(disk, unlockKey: key) : nil
                try JournalInspection.dump(disk, cipher: cipher) { item in
                    Console.write(JournalView.line(item, reveal: reveal))
                }
            }
        }
    }
}

/// Opens a journal folder for a command and converts its errors.
private enum JournalFolder {
    static func reading<Value>(
        _ path: String,
        _ command: String,
        _ work: (borrowing DirectoryDisk) throws(JournalError) -> Value
    ) throws(CommandFailure) -> Value {
        do throws(JournalError) {
            let disk: DirectoryDisk
            do throws(SystemError) {
                disk = try DirectoryDisk(lookingAt: path)
            } catch { throw .system(error) }
            return try work(disk)
        } catch {
            var status = CommandStatus.failed
            var advice: String?
            switch error {
            case .system(let cause) where cause.isNoSuchFile:
                status = .usage
                advice = "specify the directory of a manager's journal"
            case .locked, .otherUnlockKey: advice = UnlockOption.advice
            default: break
            }
            throw CommandFailure(
                status,
                what: "journal \(command)",
                why: "\(error)",
                advice: advice
            )
        }
    }
}

/// Formats the output of the journal commands.
package enum JournalView {
    package static func verified(_ inspection: JournalInspection) -> String {
        let identity = inspection.identity
        var lines = [
            "cluster \(hex(identity.high))\(hex(identity.low)), epoch \(identity.epoch), "
                + "node \(identity.node)"
        ]
        var table = Table(["FILE", "OCTETS", "BATCHES", "ENTRIES"])
        for segment in inspection.segments {
            let entries = segment.indexes.map { "\($0.lowerBound)-\($0.upperBound)" } ?? "-"
            table.add([
                "\(segment.name)", "\(segment.bytes)", "\(segment.batches)", entries,
            ])
        }
        lines.append(table.text)
        for snapshot in inspection.snapshots {
            lines.append("\(snapshot.name): \(snapshot.fault.map { "\($0)" } ?? "good")")
        }
        let summary = inspection.scan.summary
        let state = summary.hardState
        lines.append(
            "term \(state.term), vote \(state.vote), commit \(state.commit), "
                + "entries \(summary.firstIndex) to \(summary.lastIndex)"
                + (state.isIncomplete ? ", incomplete" : "")
        )
        let witness = inspection.watermark.map {
            "batches through \($0.sequence) were durable" + ($0.isClosed ? ", closed" : "")
        }
        lines.append("watermark: \(witness ?? "none")")
        for damage in inspection.damages { lines.append("damaged: \(damage)") }
        if inspection.damages.isEmpty {
            let end = inspection.scan.end
            lines.append(
                end?.isTorn == true
                    ? "good; a batch at byte \(end?.offset ?? 0) of the last segment was not finished"
                    : "good"
            )
        }
        return lines.joined(separator: "\n")
    }

    package static func line(_ item: JournalItem, reveal: Bool) -> String {
        switch item {
        case .segment(let name, let header):
            return "\(name): node \(header.node), \(header.bytes) bytes"
        case .noSegment(let name, let fault): return "\(name): \(fault)"
        case .batch(let batch):
            return "  batch \(batch.sequence) at \(batch.range.lowerBound), "
                + "\(batch.range.count) bytes"
        case .entry(let entry, let isSealed, let key):
            var line = "    entry \(entry.index) term \(entry.term) kind \(entry.kind)"
            if key != 0 { line += " key \(key)" }
            let bytes =
                isSealed
                ? max(0, entry.payload.count - JournalFormat.sealingBytes) : entry.payload.count
            guard reveal else { return line + ", \(bytes) bytes" }
            return line + (isSealed ? ", \(bytes) bytes, sealed" : " \(hex(entry.payload))")
        case .hardState(let state):
            return "    state term \(state.term) vote \(state.vote) commit \(state.commit) "
                + "fence \(state.fence) boots \(state.boots)"
                + (state.isIncomplete ? " incomplete" : "")
        case .mark(let mark, let replacesLog):
            let members =
                reveal
                ? hex(mark.membership) : "\(mark.membership.count) bytes of membership"
            return "    snapshot \(mark.index) term \(mark.term) id \(hex(mark.id)) \(members)"
                + (replacesLog ? ", replaces the log" : "")
        case .seal: return "    seal"
        case .damaged(let range):
            return "  damaged: bytes \(range.lowerBound)..<\(range.upperBound)"
        }
    }

    static func hex(_ number: UInt64) -> String {
        number.hexadecimal(digits: 16)
    }

    private static func hex(_ bytes: [UInt8]) -> String {
        if bytes.isEmpty { return "-" }
        let digits = Array("0123456789abcdef")
        return bytes.reduce(into: "") { text, byte in
            text.append(digits[Int(byte >> 4)])
            text.append(digits[Int(byte & 15)])
        }
    }
}
