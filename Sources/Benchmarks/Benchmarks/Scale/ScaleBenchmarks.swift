import Base
import DNSWire
import Foundation
import LinuxSystem
import NameServer
import Names

/// The cost of very many names: memory per record, and the time of a change and of a query.
///
/// Arguments: the total number of names (1,000,000) and networks (10,000). Each row of the table
/// is measured in a separate process, which is started with `row` before the two numbers.
struct ScaleBenchmarks {
    static func main() throws {
        let numbers = Benchmarks.arguments.compactMap { Int($0) }
        let names = numbers.first ?? 1_000_000
        let networks = numbers.dropFirst().first ?? 10_000
        switch Benchmarks.arguments.dropFirst().first {
        case "row": return try report(names: names, networks: networks)
        case "busy": return try busy(names: names, networks: networks)
        case "questions": return try questions(few: 10, many: names)
        default: break
        }
        print(
            "| names | networks | records | bytes per record | fill us per endpoint | "
                + "change us p50 | p99 | max |"
        )
        print("|---|---|---|---|---|---|---|---|")
        let shapes = [(names / 10, 1), (names / 10, networks / 10), (names, networks), (names, 1)]
        for (names, networks) in shapes {
            print(try output(["row", "\(names)", "\(networks)"]))
        }
        print("")
        try questions(few: 10, many: names)
        print("")
        try busy(names: names, networks: networks)
    }

    /// Runs this program with other arguments and returns its output.
    private static func output(_ arguments: [String]) throws -> String {
        let row = Process()
        let pipe = Pipe()
        row.executableURL = URL(fileURLWithPath: CommandLine.arguments[0])
        row.arguments = ["Scale"] + arguments
        row.standardOutput = pipe
        try row.run()
        let bytes = try pipe.fileHandleForReading.readToEnd() ?? Data()
        row.waitUntilExit()
        return String(decoding: bytes, as: UTF8.self).split(separator: "\n").joined()
    }

    private static func report(names: Int, networks: Int) throws {
        let before = Memory.anonymousBytes()
        let start = Clock.now()
        var node = try ScaleNode(names: names, networks: networks)
        let filled = Double(Clock.now().nanoseconds - start.nanoseconds) / 1000
        let bytes = Double(Memory.anonymousBytes() - before)
        let changes = try node.changes(2000).sorted()
        let row = [
            "\(names)", "\(networks)", "\(node.recordCount)",
            rounded(bytes / Double(node.recordCount)),
            rounded(filled / Double(node.endpointCount)),
            rounded(percentile(changes, 0.5)), rounded(percentile(changes, 0.99)),
            rounded(changes.last ?? 0),
        ]
        print("| \(row.joined(separator: " | ")) |")
        node.stop()
    }

    /// The cost of a query without sockets: parse, look up, write.
    private static func questions(few: Int, many: Int) throws {
        var small = try ScaleNode(names: few * 2, networks: 1)
        var large = try ScaleNode(names: many, networks: 1)
        var ratios: [Double] = []
        var costs: [(Double, Double)] = []
        for _ in 0..<9 {
            let left = try small.nanosecondsPerQuestion(200_000)
            let right = try large.nanosecondsPerQuestion(200_000)
            costs.append((left, right))
            ratios.append(right / left)
        }
        let middle = costs.count / 2
        print(
            "a question asked of \(few) names: \(rounded(costs.map { $0.0 }.sorted()[middle])) ns; "
                + "of \(many / 2), uniformly: \(rounded(costs.map { $0.1 }.sorted()[middle])) ns; "
                + "\(rounded(ratios.sorted()[middle])) times (without sockets)"
        )
        small.stop()
        large.stop()
    }

    /// Round trips over loopback, first without changes and then with 10,000 changed endpoints per
    /// second.
    private static func busy(names: Int, networks: Int) throws {
        var node = try ScaleNode(names: names, networks: networks)
        print("| round trips us | p50 | p99 | p99.9 |")
        print("|---|---|---|---|")
        for (label, perSecond) in [("quiet", UInt64(0)), ("10,000 changes/s", 10_000)] {
            let times = try node.roundTrips(seconds: 5, changesPerSecond: perSecond).sorted()
            let row = [0.5, 0.99, 0.999].map { rounded(percentile(times, $0)) }
            print("| \(label), \(node.changesDone) made | \(row.joined(separator: " | ")) |")
        }
        node.stop()
    }

    static func percentile(_ sorted: [Double], _ share: Double) -> Double {
        sorted.isEmpty ? 0 : sorted[min(sorted.count - 1, Int(Double(sorted.count) * share))]
    }

    static func rounded(_ value: Double) -> String {
        let scale = value < 10 ? 100.0 : 10.0
        return "\((value * scale).rounded() / scale)"
    }
}

/// The anonymous memory of this process.
enum Memory {
    static func anonymousBytes() -> Int {
        guard let text = try? TextFile.read(path: "/proc/self/status", bytesMax: 1 << 16) else {
            return 0
        }
        let line = text.split(separator: "\n").first { $0.hasPrefix("RssAnon:") }
        return (line?.split(separator: " ").dropFirst().first.flatMap { Int($0) } ?? 0) << 10
    }
}
