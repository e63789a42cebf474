import Foundation
import Glibc
import LinuxSystem

/// Three members of Debian's etcd on loopback, stopped by their process ids.
///
/// They use the default settings, with fsync and etcd's own snapshots. The load comes from
/// `fixtures/raft/etcd-load`, a gRPC client with etcd's own library, which connects to the leader.
final class Etcd {
    private let folder: String
    private var processes: [Process] = []
    private let load: String
    private let base: Int

    /// Returns nil, with a reason on standard error, if etcd cannot run here.
    init?(folder: String) throws {
        let program = "/usr/bin/etcd"
        guard FileManager.default.isExecutableFile(atPath: program),
            let load = Self.buildLoad(folder)
        else {
            StandardStream.error.write(
                "RaftBenchmarks: etcd, or Go and golang-etcd-server-dev, are not here; without it\n"
            )
            return nil
        }
        self.folder = folder
        self.load = load
        base = 21_000 + Int(getpid() % 9000)
        let members = (0..<3).map { "m\($0)=http://127.0.0.1:\(base + 10 + $0)" }
        for number in 0..<3 {
            let client = "http://127.0.0.1:\(base + number)"
            let peer = "http://127.0.0.1:\(base + 10 + number)"
            let process = Process()
            process.executableURL = URL(filePath: program)
            process.arguments = [
                "--name", "m\(number)", "--data-dir", "\(folder)/etcd\(number)",
                "--listen-client-urls", client, "--advertise-client-urls", client,
                "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                "--initial-cluster", members.joined(separator: ","), "--log-level", "error",
            ]
            process.standardOutput = FileHandle.nullDevice
            process.standardError = FileHandle.nullDevice
            try process.run()
            processes.append(process)
        }
    }

    deinit { stop() }

    func stop() {
        for process in processes where process.isRunning {
            _ = Glibc.kill(process.processIdentifier, SIGKILL)
            process.waitUntilExit()
        }
        processes = []
    }

    var pids: [Int32] { processes.map(\.processIdentifier) }

    private static func buildLoad(_ folder: String) -> String? {
        let root = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
            .deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()
            .deletingLastPathComponent()
        let built = "\(folder)/etcd-load"
        let words = ["build", "-o", built, "."]
        let environment = [
            "GO111MODULE": "off", "GOPATH": "/usr/share/gocode", "GOFLAGS": "",
            "GOCACHE": root.appending(path: ".build/go-cache").path, "PATH": "/usr/bin:/bin",
        ]
        let at = root.appending(path: "fixtures/raft/etcd-load").path
        guard let outcome = try? run("/usr/bin/go", words, environment, at: at) else { return nil }
        return outcome.status == 0 ? built : nil
    }

    private static func run(
        _ program: String,
        _ words: [String],
        _ environment: [String: String]? = nil,
        at folder: String? = nil
    ) throws -> (status: Int32, output: String) {
        let process = Process()
        process.executableURL = URL(filePath: program)
        process.arguments = words
        if let environment { process.environment = environment }
        if let folder { process.currentDirectoryURL = URL(filePath: folder) }
        let pipe = Pipe()
        process.standardOutput = pipe
        try process.run()
        let output = pipe.fileHandleForReading.readDataToEndOfFile()
        process.waitUntilExit()
        return (process.terminationStatus, String(decoding: output, as: UTF8.self))
    }

    /// The index of the leader, once there is one.
    private func leader() throws -> Int {
        for _ in 0..<100 {
            for number in 0..<3 {
                let endpoint = "127.0.0.1:\(base + number)"
                let outcome = try Self.run(
                    "/usr/bin/etcdctl",
                    ["--endpoints", endpoint, "endpoint", "status", "-w", "fields"],
                    ["ETCDCTL_API": "3", "PATH": "/usr/bin:/bin"]
                )
                let fields = outcome.output.split(separator: "\n").reduce(into: [String: String]())
                {
                    let parts = $1.split(separator: ":").map {
                        $0.trimmingCharacters(in: CharacterSet(charactersIn: " \""))
                    }
                    if parts.count == 2 { $0[parts[0]] = parts[1] }
                }
                if let id = fields["MemberID"], id == fields["Leader"] { return number }
            }
            usleep(100_000)
        }
        throw ClusterLoad.Failure(description: "etcd has no leader")
    }

    func write(clients: Int, connections: Int, seconds: Int, bytes: Int) throws -> Yield {
        let leader = try leader()
        let before = ProcessorTime.of(pids)
        let mine = ProcessorTime.ofChildren()
        let waits = ProcessorTime.waits(pids)
        let outcome = try Self.run(
            load,
            [
                "127.0.0.1:\(base + leader)", "\(clients)", "\(connections)", "\(seconds)",
                "\(bytes)",
            ]
        )
        let parts = outcome.output.split(whereSeparator: \.isWhitespace)
        guard outcome.status == 0, parts.count == 4, let writes = Int(parts[0]),
            let took = Double(parts[1]), let median = Int(parts[2]), let high = Int(parts[3])
        else { throw ClusterLoad.Failure(description: "etcd-load: \(outcome)") }
        var yield = Yield(writes: writes, seconds: took, median: median, percentile99: high)
        yield.membersCost = (ProcessorTime.of(pids) - before) / Double(max(1, writes))
        yield.clientsCost = (ProcessorTime.ofChildren() - mine) / Double(max(1, writes))
        yield.waits = (ProcessorTime.waits(pids) - waits) / Double(max(1, writes))
        return yield
    }
}

/// CPU time in microseconds.
enum ProcessorTime {
    /// Fields of `/proc/N/stat` after the name, which may contain spaces: user and system time of
    /// the process, then of its children.
    private static let ownField = 11
    private static let childrenField = 13

    static func of(_ pids: [Int32]) -> Double {
        pids.reduce(0) { $0 + read("\($1)", ownField) }
    }

    /// The number of voluntary context switches of these processes' threads.
    static func waits(_ pids: [Int32]) -> Double {
        pids.reduce(0) { sum, pid in
            let threads = "/proc/\(pid)/task"
            let ids = (try? FileManager.default.contentsOfDirectory(atPath: threads)) ?? []
            return ids.reduce(sum) { sum, id in
                let bytes = FileManager.default.contents(atPath: "\(threads)/\(id)/status")
                let line = String(decoding: bytes ?? Data(), as: UTF8.self).split(separator: "\n")
                    .first { $0.hasPrefix("voluntary_ctxt_switches:") }
                return sum + (line?.split(separator: "\t").last.flatMap { Double($0) } ?? 0)
            }
        }
    }

    /// The CPU time of children that have exited.
    static func ofChildren() -> Double { read("self", childrenField) }

    static func ofThisProcess() -> Double { read("self", ownField) }

    private static func read(_ process: String, _ field: Int) -> Double {
        let bytes = FileManager.default.contents(atPath: "/proc/\(process)/stat") ?? Data()
        let text = String(decoding: bytes, as: UTF8.self)
        let fields = text.split(separator: ")").last?.split(separator: " ") ?? []
        guard fields.count > field + 1, let user = Double(fields[field]),
            let system = Double(fields[field + 1])
        else { return 0 }
        return (user + system) * 1_000_000 / Double(sysconf(Int32(_SC_CLK_TCK)))
    }
}
