import Base
import Foundation
import Journal
import JournalWire
import LinuxSystem

/// The cost of a manager's log on this disk: the time until a batch is durable, and the time to
/// recover a log.
///
/// The journal is in a new folder below the first argument, or below TMPDIR, which is removed at
/// the end. The second argument is the size of the recovered log in megabytes, 1,000 by default.
enum JournalBenchmarks {
    private static let identity = JournalIdentity(high: 1, low: 2, epoch: 1, node: 3)
    private static let payloadBytes = 300

    static func main() throws {
        let arguments = Benchmarks.arguments
        let temporary = FileManager.default.temporaryDirectory.path
        let parent = arguments.count > 1 ? arguments[1] : temporary
        let megabytes = arguments.count > 2 ? Int(arguments[2]) ?? 1000 : 1000
        print("a journal, entries of \(payloadBytes) bytes")
        checksum()
        if arguments.contains("start") {
            for isSealed in [false, true] {
                try recover(parent, megabytes: megabytes, isSealed: isSealed)
            }
            return
        }
        if arguments.contains("snapshots") { return try SnapshotLoad.run(parent) }
        for (isSealed, name) in [(false, "open"), (true, "sealed")] {
            for count in [1, 16, 64, 256] { try append(parent, count, isSealed: isSealed, name) }
        }
        try SnapshotLoad.run(parent)
        for isSealed in [false, true] {
            try recover(parent, megabytes: megabytes, isSealed: isSealed)
        }
    }

    private static func checksum() {
        let bytes = (0..<(64 << 20)).map { UInt8(truncatingIfNeeded: $0 &* 31) }
        let before = clock()
        let sum = CRC32.of(bytes.span)
        let spent = Double(clock() - before) / Double(CLOCKS_PER_SEC)
        print(
            "CRC-32C: \(Int(Double(bytes.count) / spent / 1e6)) MB for each second of a processor (\(sum))"
        )
    }

    private static func append(
        _ parent: String,
        _ count: Int,
        isSealed: Bool,
        _ name: String
    ) throws {
        try inFolder(parent) { path in
            var journal = try open(path, isSealed: isSealed)
            let batches = 400
            while try journal.prepare() {}
            let spent = try seconds {
                for _ in 0..<batches { try journal.append(batch(count, journal.summary.lastIndex)) }
            }
            print(
                "\(name), \(count) to a batch: \(Int(spent / Double(batches) * 1e6)) us a batch,",
                "\(Int(Double(batches * count) / spent)) entries/s"
            )
        }
    }

    /// Measures a start with a log of that size, which must be read and checked completely.
    private static func recover(
        _ parent: String,
        megabytes: Int,
        isSealed: Bool
    ) throws {
        try inFolder(parent) { path in
            var bytes = 0
            do {
                var journal = try open(path, isSealed: isSealed)
                while bytes < megabytes * 1_000_000 {
                    try journal.append(batch(1024, journal.summary.lastIndex))
                    bytes += 1024 * (payloadBytes + (isSealed ? 60 : 36)) + 104
                }
            }
            for isCold in [false, true] {
                for isRead in [false, true] {
                    if isCold { try DiskCache.forget(below: "\(path)/wal") }
                    try start(path, bytes, isSealed: isSealed, isCold: isCold, isRead: isRead)
                }
            }
        }
    }

    private static func start(
        _ path: String,
        _ bytes: Int,
        isSealed: Bool,
        isCold: Bool,
        isRead: Bool
    ) throws {
        var entries: UInt64 = 0
        let before = clock()
        let spent = try seconds {
            let journal = try open(path, isSealed: isSealed)
            if !isRead { return entries = journal.summary.lastIndex }
            var next = journal.summary.firstIndex
            while next <= journal.summary.lastIndex {
                let read = try journal.read(from: next, bytesMax: 4 << 20)
                next += UInt64(read.count)
                entries += UInt64(read.count)
            }
        }
        let busy = Double(clock() - before) / Double(CLOCKS_PER_SEC)
        print(
            "start, \(isSealed ? "sealed" : "open"), \(isCold ? "from the disk" : "from memory"),",
            "\(isRead ? "each entry opened" : "checked"), \(bytes / 1_000_000) MB of log, \(entries) entries: \(Int(spent * 1000)) ms,",
            "\(Int(Double(bytes) / spent / 1e6)) MB/s, \(Int(busy * 1000)) ms of a processor"
        )
    }

    static func batch(_ count: Int, _ last: UInt64) -> JournalBatch {
        let payload = [UInt8](repeating: 7, count: payloadBytes)
        return JournalBatch(
            hardState: JournalHardState(term: 1, vote: 1, commit: last),
            entries: (1...UInt64(count)).map {
                JournalEntry(term: 1, index: last + $0, payload: payload)
            }
        )
    }

    static func open(
        _ path: String,
        isSealed: Bool
    ) throws -> Journal<DirectoryDisk> {
        var settings = JournalSettings()
        settings.isSealed = isSealed
        settings.reserveBytes = 0
        return try Journal.open(
            try DirectoryDisk(path: path),
            identity: identity,
            settings: settings,
            seed: KernelRandom.uint64()
        )
    }

    static func inFolder(_ parent: String, _ work: (String) throws -> Void) throws {
        let path = "\(parent)/waggle-journal-\(KernelRandom.uint64())"
        defer { try? FileManager.default.removeItem(atPath: path) }
        try work(path)
    }

    static func seconds(_ work: () throws -> Void) rethrows -> Double {
        let start = Clock.now()
        try work()
        return Double(Clock.now().nanoseconds - start.nanoseconds) / 1e9
    }
}
