import Base
import Journal
import JournalWire
import LinuxSystem
import Synchronization

/// How long batches take to become durable, with and without a concurrent snapshot of 100 MB.
///
/// `beside` writes the snapshot as a node does; `between` writes a piece after each batch on the
/// log's own thread.
enum SnapshotLoad: String, CaseIterable {
    case none, between, beside

    private static let snapshotBytes = 100_000_000
    private static let pieceBytes = 1 << 20
    /// The number of batches in each round, whether a snapshot is written or not.
    private static let batches = 1500

    static func run(_ parent: String) throws {
        for round in 1...3 {
            for load in allCases {
                try JournalBenchmarks.inFolder(parent) { path in try load.run(path, round) }
            }
        }
    }

    private func run(_ path: String, _ round: Int) throws {
        var journal = try JournalBenchmarks.open(path, isSealed: false)
        while try journal.prepare() {}
        try journal.append(JournalBenchmarks.batch(16, 0))
        let mark = JournalMark(index: 1, term: 1, id: 1)
        var times: [Double] = []
        let result = Mutex<SnapshotWriter?>(nil)
        var thread: PinnedThread?
        if self == .beside {
            let folder = Mutex<SnapshotFolder<DirectoryDisk>?>(try journal.snapshotFolder())
            thread = try PinnedThread(name: "snapshot") {
                let written = folder.withLock { folder in
                    try? folder?.write(mark, Pieces()) { true }
                }
                result.withLock { $0 = written }
            }
        }
        var writer = self == .between ? try journal.beginSnapshot(mark) : nil
        var pieces = Pieces()
        var during = 0
        let begun = Clock.now()
        var spent = 0.0
        while times.count < Self.batches {
            let start = Clock.now()
            try journal.append(JournalBenchmarks.batch(16, journal.summary.lastIndex))
            if var now = writer {
                if let piece = pieces.next() {
                    try journal.add(piece, to: &now)
                    writer = now
                } else {
                    try journal.finish(now)
                    writer = nil
                    (during, spent) = (times.count, Self.milliseconds(since: begun))
                }
            } else if let written = result.withLock({ $0.take() }) {
                try journal.finish(written)
                (during, spent) = (times.count, Self.milliseconds(since: begun))
            }
            times.append(Self.milliseconds(since: start))
        }
        thread?.join()
        let measured = during > 0 ? Array(times[...during]) : times
        print(
            "round \(round), snapshot \(rawValue): \(Self.summary(measured))",
            during > 0 ? "of \(during) batches in \(Int(spent)) ms" : ""
        )
    }

    private static func summary(_ times: [Double]) -> String {
        let sorted = times.sorted()
        let figures = [("p50", sorted.count / 2), ("p99", sorted.count * 99 / 100)]
        return (figures + [("max", sorted.count - 1)])
            .map { "\($0.0) \(Int(sorted[$0.1] * 1000)) us" }.joined(separator: ", ")
    }

    private static func milliseconds(since start: Moment) -> Double {
        Double(Clock.now().nanoseconds - start.nanoseconds) / 1e6
    }

    private struct Pieces: IteratorProtocol, Sendable {
        private var left = snapshotBytes

        mutating func next() -> [UInt8]? {
            if left <= 0 { return nil }
            let count = min(left, pieceBytes)
            left -= count
            return [UInt8](repeating: 5, count: count)
        }
    }
}
