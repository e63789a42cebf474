import Foundation

/// One server of the comparison: a process that listens on a port.
struct Peer {
    let name: String
    let place: Place
    let process: Process
    /// Processes whose CPU time counts: some servers leave the work to children.
    let processes: [Int32]

    /// Where the server listens: a number of consecutive addresses, in the network namespace of a
    /// process if one is given.
    struct Place {
        var address = "127.0.0.1"
        var port: UInt16
        var addresses = 1
        var namespaceOf: Int32?
    }

    init(_ name: String, at place: Place, _ process: Process, countsChildren: Bool = true) {
        self.name = name
        self.place = place
        self.process = process
        let own = process.processIdentifier
        processes = countsChildren ? [own] + Self.descendants(of: own) : [own]
    }

    private static func descendants(of ancestor: Int32) -> [Int32] {
        let entries = (try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? []
        let parents = entries.compactMap { Int32($0) }.map { process in
            let status = try? String(contentsOfFile: "/proc/\(process)/status", encoding: .utf8)
            let line = status?.split(separator: "\n").first { $0.hasPrefix("PPid:") }
            return (process, line.flatMap { Int32($0.dropFirst(5).filter { $0.isNumber }) })
        }
        var found: [Int32] = []
        var next = [ancestor]
        while let parent = next.popLast() {
            let children = parents.filter { $0.1 == parent }.map { $0.0 }
            found += children
            next += children
        }
        return found
    }

    /// Nanoseconds of CPU time that each of the server's threads has used, including system calls.
    var cpuNanoseconds: [String: Int] {
        var times: [String: Int] = [:]
        for process in processes {
            let tasks = "/proc/\(process)/task"
            for thread in (try? FileManager.default.contentsOfDirectory(atPath: tasks)) ?? [] {
                let file = "\(tasks)/\(thread)/schedstat"
                let text = try? String(contentsOfFile: file, encoding: .utf8)
                times[thread] = text?.split(separator: " ").first.flatMap { Int($0) }
            }
        }
        return times
    }

    /// Starts a program on the servers' CPU.
    ///
    /// Returns once it answers `probe`, or nil if it never does.
    static func start(
        _ name: String,
        _ command: [String],
        at place: Place,
        probe: Questions,
        on cpu: Processor = .servers
    ) throws -> Peer? {
        let process = try launch(command, on: cpu)
        var first = place
        first.addresses = 1
        let load = Load(sockets: 1, burst: 1, rate: 100, milliseconds: 10)
        // A daemon with very many names starts slowly.
        for _ in 0..<600 where process.isRunning {
            if try load.run(probe, at: first).answered > 0 {
                return Peer(name, at: place, process)
            }
            Thread.sleep(forTimeInterval: 0.1)
        }
        Peer(name, at: place, process).stop()
        return nil
    }

    static func launch(_ command: [String], on cpu: Processor) throws -> Process {
        let words = cpu.prefix + command
        let process = Process()
        process.executableURL = URL(fileURLWithPath: words[0])
        process.arguments = Array(words.dropFirst())
        process.standardOutput = FileHandle.nullDevice
        process.standardError = FileHandle.nullDevice
        try process.run()
        return process
    }

    func stop() {
        guard process.isRunning else { return }
        process.terminate()
        process.waitUntilExit()
    }

    /// A program's path; nil if it is not installed.
    static func path(of program: String) -> String? {
        let others = (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":")
        return (["/usr/sbin", "/usr/bin", "/usr/local/sbin", "/usr/local/bin"] + others).map {
            "\($0)/\(program)"
        }
        .first { FileManager.default.isExecutableFile(atPath: $0) }
    }
}

/// Servers run on one CPU, clients and upstreams on another, so that neither migrates.
enum Processor: Int {
    case servers = 0
    case load = 1

    /// The command prefix that pins a program to the CPU; empty if that is impossible.
    var prefix: [String] {
        guard ProcessInfo.processInfo.activeProcessorCount > 1,
            let taskset = Peer.path(of: "taskset")
        else { return [] }
        return [taskset, "-c", "\(rawValue)"]
    }
}

/// Queries as complete messages, sent in turn, each after its length in two bytes.
struct Questions {
    private(set) var bytes: [UInt8] = []

    /// One A query for each name, with RD=1.
    init(_ names: [String], hasEDNS: Bool = false) {
        for name in names {
            var message: [UInt8] = [0, 0, 1, 0, 0, 1, 0, 0, 0, 0, 0, hasEDNS ? 1 : 0]
            for label in name.split(separator: ".") {
                message.append(UInt8(label.utf8.count))
                message += Array(label.utf8)
            }
            message += [0, 0, 1, 0, 1]
            if hasEDNS { message += [0, 0, 41, 4, 208, 0, 0, 0, 0, 0, 0] }
            bytes += [UInt8(message.count >> 8), UInt8(message.count & 255)] + message
        }
    }
}

/// An open load, or one query at a time if `rate` is 0.
///
/// `CLoad` generates it.
struct Load {
    var sockets = 16
    var burst: Int
    /// Queries per second.
    var rate: Int
    var milliseconds: Int
    /// Polls for replies all the time, which exact latencies under an open load require.
    var spins = false
    /// Waits longer for the last replies.
    var isPatient = false

    struct Outcome {
        let sent: Int
        let answered: Int
        /// Replies with an error, and those of them with an extended error.
        let wrong: Int
        let explained: Int
        let replyBytes: Int
        /// The median and the 99th percentile of latency, in nanoseconds.
        let p50: Int
        let p99: Int
    }

    func run(_ questions: Questions, at place: Peer.Place) throws -> Outcome {
        let process = Process()
        let entering = place.namespaceOf.map {
            [Peer.path(of: "nsenter") ?? "nsenter", "--net=/proc/\($0)/ns/net"]
        }
        let numbers = [Int(place.port), place.addresses, sockets, burst, rate, milliseconds]
        let words =
            (entering ?? []) + Processor.load.prefix
            + ["\(NameServerBenchmarks.programs)/CLoad", place.address]
            + numbers.map { "\($0)" } + (spins ? ["spin"] : isPatient ? ["patient"] : [])
        process.executableURL = URL(fileURLWithPath: words[0])
        process.arguments = Array(words.dropFirst())
        let input = Pipe()
        let output = Pipe()
        process.standardInput = input
        process.standardOutput = output
        try process.run()
        try input.fileHandleForWriting.write(contentsOf: questions.bytes)
        try input.fileHandleForWriting.close()
        let text = String(
            decoding: output.fileHandleForReading.readDataToEndOfFile(),
            as: UTF8.self
        )
        process.waitUntilExit()
        let notified = text.split { $0 == " " || $0 == "\n" }.compactMap { Int($0) }
        guard process.terminationStatus == 0, notified.count == 8 else { throw LoadError() }
        return Outcome(
            sent: notified[0],
            answered: notified[1],
            wrong: notified[2],
            explained: notified[3],
            replyBytes: notified[4],
            p50: notified[5],
            p99: notified[6]
        )
    }
}

struct LoadError: Error, CustomStringConvertible {
    let description = "CLoad did not run; `make bench` builds it"
}
