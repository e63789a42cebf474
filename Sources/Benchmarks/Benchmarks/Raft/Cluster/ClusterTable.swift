import Base
import Foundation
import KeyValue
import MemberService
import LinuxSystem

/// Writes of 256 bytes through three members in separate processes, compared with etcd on the same
/// disk.
///
/// The members speak TLS with each other, as managers do; those of etcd do not.
///
/// Rounds alternate, so that other load on the machine affects both. The table has the medians of
/// the rounds.
struct ClusterTable {
    static let valueBytes = 256

    let folder: String
    let rounds: Int
    let seconds: Double
    /// Whether etcd runs too.
    var hasPeer = true

    func run() throws {
        let etcd = hasPeer ? try Etcd(folder: folder) : nil
        let cluster = try MemberCluster(program: Self.service, folder: "\(folder)/waggle")
        defer {
            cluster.killAll()
            etcd?.stop()
        }
        try cluster.secure()
        try cluster.startAll()
        guard let leader = cluster.leader(), let endpoint = cluster.clients[leader] else {
            throw ClusterLoad.Failure(description: "nobody leads: \(cluster.complaints(1))")
        }
        print("writes of \(Self.valueBytes) bytes through three members, each a process, over TLS")
        print(
            "clients  what                 writes/s   p50 us   p99 us  us of processor, waits, for a write"
        )
        for clients in [64, 1] {
            var ours: [Yield] = []
            var theirs: [Yield] = []
            var floors: [Floor.Cost] = []
            var turns: [Int] = []
            for _ in 0..<rounds {
                let bytes = clients == 1 ? 400 : 12_000
                floors.append(try Floor.cost(bytes: bytes, in: folder, rounds: 200))
                turns.append(try turn(endpoint))
                // One connection for each client or one for eight clients, whichever is faster.
                let connections = clients == 1 ? [1] : [8, 64]
                let tried = try connections.map {
                    try write(clients, connections: $0, leader, endpoint, cluster)
                }
                ours += tried.max { $0.rate < $1.rate }.map { [$0] } ?? []
                if let etcd {
                    let tried = try connections.map {
                        try etcd.write(
                            clients: clients,
                            connections: $0,
                            seconds: Int(seconds),
                            bytes: Self.valueBytes
                        )
                    }
                    theirs += tried.max { $0.rate < $1.rate }.map { [$0] } ?? []
                }
            }
            report(clients, ours, theirs, floors, turns)
        }
    }

    /// The path of the service, which is in the same folder as this program.
    static var service: String {
        URL(filePath: "/proc/self/exe").resolvingSymlinksInPath().deletingLastPathComponent()
            .appending(path: "KeyValueService").path
    }

    /// The round trip of a request without disk and without other members, in microseconds.
    private func turn(_ endpoint: SocketEndpoint) throws -> Int {
        var load = try ClusterLoad(1, connections: 1, to: endpoint) { _ in .status }
        return Int(try load.run(seconds: 0.2).percentile(50) / 1000)
    }

    private func write(
        _ clients: Int,
        connections: Int,
        _ leader: UInt64,
        _ endpoint: SocketEndpoint,
        _ cluster: MemberCluster
    ) throws -> Yield {
        let value = [UInt8](repeating: 7, count: Self.valueBytes)
        var load = try ClusterLoad(clients, connections: connections, to: endpoint) { number in
            .propose(KeyValueStore.put(Array("k\(number)".utf8), value))
        }
        let pids = cluster.ids.compactMap { cluster.pid($0) }
        let before = (ProcessorTime.of(pids), ProcessorTime.ofThisProcess(), cluster.status(leader))
        let waits = ProcessorTime.waits(pids)
        let begin = Clock.now()
        let times = try load.run(seconds: seconds)
        let took = Double(Clock.now().nanoseconds - begin.nanoseconds) / 1e9
        var yield = Yield(
            writes: times.count,
            seconds: took,
            median: Int(times.percentile(50) / 1000),
            percentile99: Int(times.percentile(99) / 1000)
        )
        let writes = Double(max(1, times.count))
        yield.membersCost = (ProcessorTime.of(pids) - before.0) / writes
        yield.clientsCost = (ProcessorTime.ofThisProcess() - before.1) / writes
        yield.waits = (ProcessorTime.waits(pids) - waits) / writes
        let syncs = (cluster.status(leader)?.syncs ?? 0) - (before.2?.syncs ?? 0)
        yield.batch = writes / Double(max(1, syncs))
        return yield
    }

    private func report(
        _ clients: Int,
        _ ours: [Yield],
        _ theirs: [Yield],
        _ floors: [Floor.Cost],
        _ turns: [Int]
    ) {
        line(clients, "waggle", ours)
        if !theirs.isEmpty { line(clients, "etcd", theirs) }
        let alone = median(floors.map { Double($0.alone) })
        let together = median(floors.map { Double($0.together) })
        let turn = median(turns.map { Double($0) })
        let p50 = median(ours.map { Double($0.median) })
        let factor = clients == 1 ? 1.3 : 2.5
        print(
            "         a wait for this disk alone \(Int(alone)) us, three at a time \(Int(together)) us,",
            "a question and its answer \(Int(turn)) us"
        )
        print(
            "         p50 is \(tenths(p50 / (alone + turn))) times a wait alone and a question,",
            "\(tenths(p50 / (together + turn))) times one of three; the goal is \(factor)"
        )
        if !theirs.isEmpty {
            let ratios = zip(ours, theirs).map { $0.rate / max(1, $1.rate) }
            print(
                "         \(tenths(median(ratios))) times etcd's writes, of rounds",
                ratios.map { tenths($0) }.joined(separator: " "),
                clients == 1 ? "" : "; the goal is 3"
            )
        }
        print(
            "         \(tenths(median(ours.map(\.batch)))) writes for each wait of the leader's disk"
        )
    }

    private func line(_ clients: Int, _ name: String, _ yields: [Yield]) {
        func column(_ value: Double, _ width: Int) -> String {
            let text = "\(Int(value))"
            return String(repeating: " ", count: max(0, width - text.count)) + text
        }
        print(
            column(Double(clients), 7),
            "\(name.padding(toLength: 17, withPad: " ", startingAt: 0))",
            column(median(yields.map(\.rate)), 11),
            column(median(yields.map { Double($0.median) }), 8),
            column(median(yields.map { Double($0.percentile99) }), 8),
            "\(column(median(yields.map(\.membersCost)), 7)),",
            "\(Int(median(yields.map(\.clientsCost)))) of the clients',",
            "\(tenths(median(yields.map(\.waits))))"
        )
    }

    private func tenths(_ value: Double) -> String { "\((value * 10).rounded() / 10)" }

    private func median(_ values: [Double]) -> Double {
        values.isEmpty ? 0 : values.sorted()[values.count / 2]
    }
}
