import Base
import Foundation
import Journal
import LinuxSystem
import Synchronization

/// The disk's cost for one write and one fdatasync in an existing file.
enum Floor {
    /// Median times in microseconds.
    struct Cost {
        /// One writer, and three concurrent writers with a file each, like three members on one
        /// disk.
        let alone: Int
        let together: Int
    }

    private final class Results: Sendable {
        let times = Mutex<[UInt64]>([])
    }

    private static let fileBytes = 2 << 20

    static func cost(bytes: Int, in folder: String, rounds: Int) throws -> Cost {
        Cost(
            alone: try median(1, bytes, folder, rounds),
            together: try median(3, bytes, folder, rounds)
        )
    }

    private static func median(
        _ writers: Int,
        _ bytes: Int,
        _ folder: String,
        _ rounds: Int
    ) throws -> Int {
        let results = Results()
        var threads: [PinnedThread] = []
        for number in 0..<writers {
            let path = "\(folder)/floor\(number)"
            threads.append(
                try PinnedThread(name: "floor") {
                    guard let times = try? times(path, bytes, rounds) else { return }
                    results.times.withLock { $0 += times }
                }
            )
        }
        for thread in threads { thread.join() }
        let all = results.times.withLock { $0.sorted() }
        guard all.count == writers * rounds else {
            throw ClusterLoad.Failure(description: "the disk cannot be measured")
        }
        return Int(all.percentile(50) / 1000)
    }

    private static func times(_ path: String, _ bytes: Int, _ rounds: Int) throws -> [UInt64] {
        let disk = try DirectoryDisk(path: path)
        let file = try disk.create("file")
        defer { disk.close(file) }
        try disk.write([UInt8](repeating: 0, count: fileBytes), to: file, at: 0)
        try disk.sync(file)
        let block = [UInt8](repeating: 7, count: bytes)
        var times: [UInt64] = []
        var at = 0
        for _ in 0..<rounds {
            let before = Clock.now()
            try disk.write(block, to: file, at: at)
            try disk.sync(file)
            times.append(Clock.now().nanoseconds - before.nanoseconds)
            at = at + 2 * bytes > fileBytes ? 0 : at + bytes
        }
        return times
    }
}
