import Foundation
import Testing

@Suite("House rules: the daemon waits for events")
struct WaitingTests {
    /// A wait for an event may have a deadline; a fixed pause is a poll.
    private static let calls = ["sleep(", "Task.yield(", ".wait(milliseconds:", "scheduleRepeated"]
    /// The pure rooms, and what is not in the daemon; all other folders count, also new ones.
    private static let others = [
        "Core/", "Wire/", "Benchmarks/", "Testing/", "Run/waggle/",
    ]
    /// How many pauses a file may have, and why.
    private static let exceptions: [String: (count: Int, why: String)] = [
        "SwarmEvents": (1, "the end that the client has asked for"),
        "ManagerProbes": (1, "the rate of probes"),
        "PathMonitor": (1, "the rate of probes"),
        "JoinCheck": (1, "several parts have to be ready, within seconds"),
        "MemberNetworks": (1, "iptables-legacy tells of no change"),
        "PeerProbes": (1, "the time for other nodes' probes to arrive"),
        "EngineLink": (2, "an engine does not announce its start"),
        "GossipControl": (1, "the pause that `GossipLifecycle` has chosen"),
        "SwarmLogs": (1, "the pause that `LogFollower` has chosen"),
        "RemoteTasks": (1, "the lifetime of an idle call"),
        "TransferManager": (1, "it limits how often a large state is searched"),
        "Redirects": (1, "polling containers' rules costs less than notifications"),
        "RaftNode+Waiting": (2, "the pause before a request is repeated"),
        "DataPlane": (1, "the time for which an ended container refuses connections"),
        "ContainerFilters": (1, "the pause between two loads of rules"),
        "OperationRunner": (2, "the delay that `OverlayPlan` has chosen"),
        "Timeout": (1, "it defines a deadline"),
        "QueryLogWriter": (1, "the query path wakes no other thread"),
        "LogQueue": (1, "it waits for an event, with a limit"),
        "ImageCollector": (1, "an engine does not announce its start"),
        "SwarmQueries": (2, "the same, and the pause before a node is called again"),
        "WorkerInbox": (1, "it waits for an event, without a limit"),
        "SocketOpener": (1, "it waits for an event, without a limit"),
        "JournalWriter": (1, "it waits for an event, with a limit"),
        "Agent": (2, "an engine announces neither its start, nor its plugins, nor that it hangs"),
        "NodeChecks": (1, "the kernel announces neither a listener nor a full disk"),
        "TaskLogs": (2, "it gathers lines into batches"),
        "AgentSteps": (1, "the pause before a failed list is repeated"),
        "PodmanHealth": (1, "the interval of a health check"),
        "Gate": (1, "the kernel does not announce that a socket listens"),
        "Clock": (1, "it defines the pause of a thread"),
    ]

    private func pauses(in sources: [String: String]) -> [String: Int] {
        var counts: [String: Int] = [:]
        for (path, text) in sources
        where path.hasPrefix("Sources/")
            && !Self.others.contains(where: { path.hasPrefix("Sources/" + $0) })
        {
            let count = Self.calls.filter { unsafe strstr(text, $0) != nil }
                .map { text.components(separatedBy: $0).count - 1 }.reduce(0, +)
            if count > 0 {
                counts[String((path.split(separator: "/").last ?? "").dropLast(6)), default: 0] +=
                    count
            }
        }
        return counts
    }

    @Test("no target of the daemon sleeps or polls, except where it is named")
    func sources() {
        #expect(pauses(in: Repository.sources) == Self.exceptions.mapValues(\.count))
    }

    @Test("a pause in a new target is found")
    func planted() {
        #expect(pauses(in: ["Sources/Run/New/A.swift": "try await Task.sleep(for: x)"]) == ["A": 1])
    }
}
