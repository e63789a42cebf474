import Base
import Foundation
import Glibc
import Harness
import LinuxSystem
import Testing

/// Restarts under a service manager that stores the sockets, and without one.
@Suite(
    "Restarts without an outage",
    Requirement.namespaces,
    Requirement.tools(Tool.python),
    .timeLimit(.minutes(10))
)
struct SocketStoreTests {
    @Test(
        "restarts lose no query, and kill -9 loses at most one each time",
        arguments: [(1, SIGUSR1), (3, SIGUSR1), (1, SIGUSR2)]
    )
    func nothingLost(threads: Int, signal: Int32) async throws {
        try await withNamespace { direct in
            try await withNamespace { redirected in
                try await Self.withManaged(["WAGGLE_DNS_THREADS": "\(threads)"]) { managed in
                    let node = managed.node
                    try await Self.add(node, "direct", ["--netns", direct.path])
                    try await Self.add(
                        node,
                        "redirected",
                        ["--netns", redirected.path, "--redirect"]
                    )
                    try await Self.add(node, "plain", ["--listen", "127.0.0.1:0"])
                    try await Self.addWeb(node)
                    let place = try #require(try await node.places()["plain"])
                    #expect(
                        managed.store.map { $0.count } == [2 * threads, 2 * threads, 2 * threads]
                    )
                    let clients = try [
                        Client(inside: direct), Client(inside: redirected), Client(place),
                    ]
                    let streams = try await Self.asking(clients) { asked in
                        for _ in 1...3 {
                            let before = asked()
                            try await managed.restart(signal)
                            let isOn = await eventually {
                                zip(asked(), before).allSatisfy { $0 > $1 + 200 }
                            }
                            #expect(isOn)
                        }
                    }
                    for stream in streams {
                        // Queries that were read but not answered are lost with the process.
                        #expect(stream.lost <= (signal == SIGUSR2 ? 3 : 0))
                        #expect(stream.wrong == 0)
                        #expect(stream.asked > 600)
                    }
                    let after = try await node.places()
                    #expect(after["plain"] == place)
                    #expect(after.count == 3)
                    // TCP works too, because the listeners were stored as well.
                    let reply = try await direct.run("dig", "+short", "+tcp", "@127.0.0.11", "web")
                    #expect(reply.lines == ["10.0.1.5"])
                    #expect(managed.store.count == 3)
                }
            }
        }
    }

    @Test("the names of all stored sockets fit into the variable that passes them on")
    func manyNames() async throws {
        try await Self.withManaged(["WAGGLE_DNS_THREADS": "8"], limit: 2000) { managed in
            for number in 0..<40 {
                let name =
                    (0..<4).map { _ in String(repeating: "n", count: 55) }.joined(separator: ".")
                    + "\(number)"
                try await Self.add(managed.node, name, ["--listen", "127.0.0.1:0"])
            }
            let before = try await managed.node.places()
            try await managed.restart(SIGUSR1)
            #expect(try await managed.node.places() == before)
        }
    }

    @Test("stored sockets are removed with their sandbox, and so is its namespace")
    func removed() async throws {
        try await Self.withManaged { managed in
            let node = managed.node
            try await withNamespace { space in
                try await Self.add(node, "box", ["--netns", space.path])
                try await Self.add(node, "plain", ["--listen", "127.0.0.1:0"])
                #expect(managed.store.count == 2)
                try await node.require("sandbox rm plain")
                #expect(await eventually { managed.store.count == 1 })
                try await space.delete()
                #expect(await eventually { managed.store.isEmpty })
            }
            // A namespace that no longer exists when the next daemon starts.
            try await withNamespace { space in
                try await Self.add(node, "box", ["--netns", space.path])
                #expect(managed.store.count == 1)
                try managed.addStrangers(["stranger", "", "4026531833.nobody"])
                kill(try managed.servicePID(), SIGSTOP)
                try await space.delete()
                try await managed.restart(SIGUSR2)
                #expect(await eventually { managed.store.isEmpty })
                #expect(try await node.sandboxes().isEmpty)
                #expect(node.complaints.contains("sockets of an earlier process are closed"))
            }
        }
    }

    @Test("sockets that no longer match the configuration are replaced")
    func changed() async throws {
        let configuration = #"{"dns": {"threads": 1}, "sandboxes": []}"#
        try await Self.withManaged(configuration: configuration) { managed in
            let node = managed.node
            try await withNamespace { space in
                try await Self.add(node, "box", ["--netns", space.path])
                let place = "127.0.0.1:\(try FreePort.next())"
                try await Self.add(node, "plain", ["--listen", place])
                try await Self.addWeb(node)
                for threads in [2, 1, 3] {
                    try node.configure(#"{"dns": {"threads": \#(threads)}, "sandboxes": []}"#)
                    try await managed.restart(SIGUSR1)
                    let isKept = await eventually {
                        managed.store.map { $0.count } == [2 * threads, 2 * threads]
                    }
                    #expect(isKept)
                    #expect(try await node.sandboxes() == ["box": "serving", "plain": "serving"])
                    // No old socket may receive queries without being read.
                    let sockets = try await space.run("ss", "-Hlntu")
                    #expect(sockets.lines.count == 2 * threads)
                    #expect(sockets.lines.allSatisfy { $0.contains("127.0.0.11:53") })
                    for _ in 1...20 {
                        #expect(try await Client(inside: space).resolves("web"))
                        #expect(try await Client(place).resolves("web"))
                    }
                }
            }
        }
    }

    @Test("when a redirect is no longer needed, its rules are removed")
    func redirectEnds() async throws {
        let configuration = #"{"dns": {"threads": 1}, "sandboxes": []}"#
        try await Self.withManaged(configuration: configuration) { managed in
            let node = managed.node
            try await withNamespace { space in
                let holder = [Tool.python, Repository.fixture("hold.py"), "127.0.0.11", "53"]
                try await withBackground(space.inside + holder) { holder in
                    #expect(await eventually { holder.output.hasPrefix("held") })
                    try await Self.add(node, "box", ["--netns", space.path])
                    #expect(try await space.rules().contains("dport 53 notrack"))
                    await holder.stop()
                }
                try await Self.addWeb(node)
                try node.configure(#"{"dns": {"threads": 2}, "sandboxes": []}"#)
                try await managed.restart(SIGUSR1)
                #expect(try await !space.rules().contains("dnat"))
                for _ in 1...20 { #expect(try await Client(inside: space).resolves("web")) }
            }
        }
    }

    @Test("a service manager with little space stores all sockets of a sandbox or none")
    func room() async throws {
        try await Self.withManaged(limit: 3) { managed in
            for name in ["a", "b"] {
                try await Self.add(managed.node, name, ["--listen", "127.0.0.1:0"])
            }
            #expect(managed.store.map { $0.count } == [2])
            try await managed.restart(SIGUSR1)
            let states = try await managed.node.sandboxes()
            #expect(states == ["a": "serving", "b": "serving"])
            #expect(managed.store.map { $0.count } == [2])
        }
    }

    @Test("a client that waits for an upstream gets an answer when the daemon stops")
    func waiting() async throws {
        try await withNode { node in
            let holder = [Tool.python, Repository.fixture("hold.py"), "127.0.0.1", "0"]
            try await withBackground(holder) { silent in
                #expect(await eventually { silent.output.hasPrefix("held") })
                let port = silent.output.split { $0.isWhitespace }.last ?? ""
                let flags = ["--listen", "127.0.0.1:0", "--upstream", "127.0.0.1:\(port)"]
                try await Self.add(node, "box", flags)
                let client = try Client(try #require(try await node.places()["box"]))
                // Only this daemon can answer, so the answer must come before it exits.
                async let reply = client.ask("www.example.net", milliseconds: 20_000)
                let isAsked = try await eventually {
                    let sandboxes = try await node.json("top --once")["sandboxes"].list
                    return sandboxes.first?["questions"].number == 1
                }
                try #require(isAsked)
                try await node.end()
                let code = try await reply?.responseCode
                #expect(code == 2)
            }
        }
    }

    // MARK: -

    private static func add(_ node: Node, _ name: String, _ place: [String]) async throws {
        let words = ["sandbox", "add", name, "--network", "mynet"]
        let added = try await node.waggle(words + place)
        guard added.status == 0 else { throw HarnessError("\(added)") }
    }

    private static func addWeb(_ node: Node) async throws {
        let words = ["--network", "mynet", "--name", "web", "--ip", "10.0.1.5"]
        let added = try await node.waggle(["endpoint", "add"] + words)
        guard added.status == 0 else { throw HarnessError("\(added)") }
    }

    /// Sends queries from all clients while `body` runs, which can read their counts.
    private static func asking(
        _ clients: [Client],
        _ body: (_ asked: () -> [Int]) async throws -> Void
    ) async throws -> [QueryStream.Report] {
        var reports: [QueryStream.Report] = []
        func next(
            _ left: ArraySlice<Client>,
            _ streams: [QueryStream]
        ) async throws {
            guard let client = left.first else {
                try await body { streams.map { $0.asked } }
                return
            }
            let report = try await QueryStream.during(client, "web") { stream in
                try await next(left.dropFirst(), streams + [stream])
            }
            reports.append(report)
        }
        try await next(clients[...], [])
        return reports
    }

    /// A node under the service manager of `fixtures/node/manager.py`.
    private struct Managed {
        let node: Node
        let storePath: String

        /// The stored names with their number of sockets.
        var store: [(name: String, count: Int)] {
            Folder.text(storePath).split(separator: "\n").compactMap { line in
                let parts = line.split(separator: " ", omittingEmptySubsequences: false)
                return Int(parts[parts.count - 1]).map { (String(parts[0]), $0) }
            }
        }

        /// Makes the manager restart the daemon and waits until it is ready.
        func restart(_ signal: Int32) async throws {
            let process = try node.process
            let count = process.output.components(separatedBy: "ready ").count
            process.send(signal)
            let isReady = await eventually {
                process.output.components(separatedBy: "ready ").count > count
            }
            if !isReady { throw HarnessError("no new daemon: \(process.error)") }
        }

        func addStrangers(_ names: [String]) throws {
            let text = names.map { "+ \($0)\n" }.joined()
            try Data(text.utf8).write(to: URL(filePath: storePath + ".add"))
        }

        /// The daemon's pid.
        func servicePID() throws -> Int32 {
            let manager = try node.pid
            let children = Folder.text("/proc/\(manager)/task/\(manager)/children")
            guard let pid = children.split(separator: " ").first.flatMap({ Int32($0) }) else {
                throw HarnessError("the manager has no child")
            }
            return pid
        }
    }

    private static func withManaged(
        _ environment: [String: String] = [:],
        configuration: String? = nil,
        limit: Int = 64,
        _ body: (Managed) async throws -> Void
    ) async throws {
        let folder = try Folder()
        defer { folder.remove() }
        let store = folder.file("store")
        let manager = [
            Tool.python, Repository.fixture("manager.py"), folder.file("notify.sock"), store,
            "\(limit)",
        ]
        let start = Node.Start(
            configuration: configuration,
            environment: environment,
            prefix: manager
        )
        try await withNode(start) { node in
            let managed = Managed(node: node, storePath: store)
            do {
                try await body(managed)
            } catch {
                _ = try? await node.end()
                throw error
            }
            #expect(try await node.end() == 0)
        }
    }
}
