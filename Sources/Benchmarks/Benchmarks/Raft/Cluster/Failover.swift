import Base
import Foundation
import Glibc
import KeyValue
import MemberService
import LinuxSystem

/// The time until a new leader acknowledges the next write, with three members in separate
/// processes.
///
/// A client retries every millisecond. The time starts with the signal or the request to transfer
/// leadership, and ends with the new leader's answer.
struct Failover {
    enum Kind: CaseIterable {
        case killed, silent, handedOver

        var name: String {
            switch self {
            case .killed: "killed (SIGKILL)"
            case .silent: "silent (SIGSTOP)"
            case .handedOver: "hands over"
            }
        }

        /// The goals for the median and the 99th percentile, in milliseconds.
        var goal: String {
            switch self {
            case .killed: "200, 500"
            case .silent: "1400, 3000"
            case .handedOver: "100, 100"
            }
        }
    }

    let folder: String
    let repetitions: Int

    func run() throws {
        let cluster = try MemberCluster(
            program: ClusterTable.service,
            folder: "\(folder)/failover"
        )
        defer { cluster.killAll() }
        try cluster.secure()
        try cluster.startAll()
        print("until the next write is acknowledged by another leader, \(repetitions) times each")
        print("the leader          p50 ms  p99 ms  longest  goals       writes that failed")
        for kind in Kind.allCases {
            var times: [UInt64] = []
            var failures = 0
            for number in 0..<repetitions {
                let (time, failed) = try once(kind, cluster, number)
                times.append(time)
                failures += failed
            }
            times.sort()
            print(
                kind.name.padding(toLength: 18, withPad: " ", startingAt: 0),
                column(times.percentile(50)),
                column(times.percentile(99)),
                " " + column(times.last ?? 0),
                " " + kind.goal.padding(toLength: 11, withPad: " ", startingAt: 0),
                failures
            )
        }
    }

    private func column(_ nanoseconds: UInt64) -> String {
        let text = "\((Double(nanoseconds) / 100_000).rounded() / 10)"
        return String(repeating: " ", count: max(0, 7 - text.count)) + text
    }

    private func once(
        _ kind: Kind,
        _ cluster: MemberCluster,
        _ number: Int
    ) throws -> (UInt64, Int) {
        guard let leader = cluster.leader() else {
            throw ClusterLoad.Failure(description: "nobody leads: \(cluster.complaints(1))")
        }
        var ways: [UInt64: MemberClient] = [:]
        for id in cluster.ids {
            if let endpoint = cluster.clients[id] { ways[id] = try MemberClient(endpoint) }
        }
        guard case .done? = try ways[leader]?.ask(command(number, 0)) else {
            throw ClusterLoad.Failure(description: "the leader takes no writes")
        }
        // Starts at a random point between heartbeats.
        usleep(UInt32(KernelRandom.uint64() % 150_000))
        let begin = Clock.now()
        switch kind {
        case .killed: cluster.signal(leader, SIGKILL)
        case .silent: cluster.signal(leader, SIGSTOP)
        case .handedOver: _ = try ways[leader]?.ask(.transfer(to: 0))
        }
        if kind != .handedOver { ways[leader] = nil }
        let (end, failed) = try firstWrite(after: begin, not: leader, ways, number, cluster)
        switch kind {
        case .killed:
            cluster.kill(leader)
            try cluster.start(leader)
        case .silent: cluster.signal(leader, SIGCONT)
        case .handedOver: break
        }
        try settle(cluster)
        return (end.nanoseconds - begin.nanoseconds, failed)
    }

    private func command(_ number: Int, _ turn: Int) -> MemberRequest {
        .propose(KeyValueStore.put(Array("k\(number)".utf8), Array("\(turn)".utf8)))
    }

    /// Returns when a member other than `old` acknowledged a write, and how many attempts failed
    /// before.
    private func firstWrite(
        after begin: Moment,
        not old: UInt64,
        _ ways: [UInt64: MemberClient],
        _ number: Int,
        _ cluster: MemberCluster
    ) throws -> (Moment, Int) {
        let ids = ways.keys.sorted()
        var at = ways[old] == nil ? ids[0] : old
        var failed = 0
        for turn in 1..<20_000 {
            if Clock.now() > begin.advanced(milliseconds: 20_000) { break }
            switch try? ways[at]?.ask(command(number, turn), milliseconds: 5000) {
            case .done?:
                if at != old { return (Clock.now(), failed) }
            case .elsewhere(let leader)? where ways[leader] != nil: at = leader
            case .elsewhere?:
                at = ids[turn % ids.count]
                usleep(1000)
            default:
                failed += 1
                at = ids[turn % ids.count]
            }
        }
        throw ClusterLoad.Failure(description: "no write in 20 s: \(cluster.complaints(at))")
    }

    /// Waits until all members follow one leader and have applied the same index.
    private func settle(_ cluster: MemberCluster) throws {
        for _ in 0..<2000 {
            let known = cluster.ids.compactMap { cluster.status($0) }
            let isOne = Set(known.map(\.leader)).count == 1 && Set(known.map(\.applied)).count == 1
            if known.count == cluster.ids.count, isOne, known[0].leader != 0 { return }
            usleep(5000)
        }
        throw ClusterLoad.Failure(description: "the members do not come together")
    }
}
