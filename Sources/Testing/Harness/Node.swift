import Foundation
import Glibc
import HTTPAPI
import Synchronization

#if canImport(Testing)
import Testing
#endif

/// One `waggle daemon` with a state directory and a socket of its own.
///
/// Use it through `withNode`, which ends it in every case.
package final class Node: Sendable {
    /// How to start the daemon.
    package struct Start: Sendable {
        /// The contents of the configuration file; nil: no file.
        package var configuration: String?
        package var flags: [String] = []
        package var environment: [String: String] = [:]
        /// Leaves out the test's upstream, so that the daemon uses those of its resolv.conf.
        package var withoutUpstreams = false
        /// Words before the executable, such as `ip netns exec NAME`.
        package var prefix: [String] = []
        /// Whether the configuration sets up gossip.
        ///
        /// If not, gossip uses any free port.
        package var hasGossip = false
        /// The state directory; by default a folder of the test.
        package var stateDirectory: String?

        package init(
            configuration: String? = nil,
            flags: [String] = [],
            environment: [String: String] = [:],
            withoutUpstreams: Bool = false,
            prefix: [String] = [],
            hasGossip: Bool = false,
            stateDirectory: String? = nil
        ) {
            self.configuration = configuration
            self.flags = flags
            self.environment = environment
            self.withoutUpstreams = withoutUpstreams
            self.prefix = prefix
            self.hasGossip = hasGossip
            self.stateDirectory = stateDirectory
        }
    }

    /// An upstream without a listener, so that forwarded queries fail at once.
    package static let deadUpstream = "127.0.0.1:1"

    package let folder: Folder
    private let start: Start
    private let daemon = Mutex<Background?>(nil)

    fileprivate init(_ start: Start) throws {
        folder = try Folder()
        self.start = start
        if let text = start.configuration { try configure(text) }
    }

    package var stateDirectory: String { start.stateDirectory ?? folder.file("state") }
    package var socket: String { folder.file("waggle.sock") }
    package var log: String { "\(stateDirectory)/names.log" }
    package var configurationPath: String { folder.file("waggle.json") }

    /// The running daemon.
    package var process: Background {
        get throws {
            guard let process = daemon.withLock({ $0 }) else {
                throw HarnessError("the daemon is not running")
            }
            return process
        }
    }

    package var pid: Int32 { get throws { try process.pid } }

    /// The daemon's log.
    package var complaints: String { daemon.withLock { $0 }?.error ?? "" }

    /// Writes the configuration file.
    package func configure(_ text: String) throws {
        try folder.write("waggle.json", text)
    }

    /// The words that start this daemon, after `prefix`.
    package func line(prefix: [String]) -> [String] {
        var words = prefix + [Executable.path, "daemon"]
        words += ["--state-dir", stateDirectory, "--socket", socket]
        if start.configuration != nil { words += ["--config", configurationPath] }
        return words + start.flags
    }

    package var environment: [String: String] {
        var variables = [
            "WAGGLE_NODE_NAME": "n1", "WAGGLE_METRICS_LISTEN": "", "WAGGLE_API_GROUP": "",
        ]
        if !start.hasGossip { variables["WAGGLE_GOSSIP_BIND"] = "127.0.0.1:0" }
        if !start.withoutUpstreams { variables["WAGGLE_DNS_UPSTREAMS"] = Self.deadUpstream }
        return variables.merging(start.environment) { $1 }
    }

    /// Starts the daemon and waits for its ready line.
    ///
    /// `prefix`: replaces the usual one.
    @discardableResult
    package func up(prefix: [String]? = nil) async throws -> Background {
        let process = try Background(
            line(prefix: prefix ?? start.prefix),
            in: folder,
            environment: environment
        )
        daemon.withLock { $0 = process }
        let isReady = await eventually {
            process.output.hasPrefix("ready ") || !process.isRunning
        }
        guard isReady, process.isRunning else {
            await process.stop()
            throw HarnessError("the daemon did not become ready: \(process.error)")
        }
        return process
    }

    /// Sends a signal and waits for the end.
    ///
    /// Returns the exit status, or the negative signal.
    @discardableResult
    package func end(_ signal: Int32 = SIGTERM) async throws -> Int32 {
        let process = try process
        process.send(signal)
        guard let status = await process.end() else {
            throw HarnessError("the daemon did not end of signal \(signal)")
        }
        return status
    }

    /// Ends the daemon with this signal and starts it again.
    package func restart(_ signal: Int32) async throws {
        try await end(signal)
        try await up()
    }

    /// Runs this daemon until it ends by itself.
    package func attempt() async throws -> Outcome {
        try await run(line(prefix: start.prefix), environment: environment)
    }

    /// Writes a new configuration, sends SIGHUP and waits for the result in the log.
    ///
    /// Returns whether the daemon accepted the configuration.
    @discardableResult
    package func reload(_ text: String) async throws -> Bool {
        try configure(text)
        let before = complaints.count
        try process.send(SIGHUP)
        var news = ""
        let isOver = await eventually {
            news = String(complaints.dropFirst(before))
            return news.contains("configuration reloaded") || news.contains("cannot reload")
        }
        if !isOver { throw HarnessError("no word about the reload: \(complaints)") }
        return news.contains("configuration reloaded")
    }

    /// The address of each sandbox's resolver.
    package func places() async throws -> [String: String] {
        var places: [String: String] = [:]
        for sandbox in try await look("sandboxes").list {
            places[sandbox["name"].text] = sandbox["address"].text
        }
        return places
    }

    /// Runs a command against this daemon.
    package func waggle(
        _ words: [String],
        input: String? = nil,
        seconds: Double = Background.patience
    ) async throws -> Outcome {
        try await run(
            [Executable.path] + words,
            input: input,
            environment: ["WAGGLE_SOCKET": socket],
            seconds: seconds
        )
    }

    package func waggle(_ command: String) async throws -> Outcome {
        try await waggle(words(command))
    }

    /// Runs a command that must succeed.
    ///
    /// Returns its output.
    @discardableResult
    package func require(_ command: String, input: String? = nil) async throws -> String {
        let outcome = try await waggle(words(command), input: input)
        guard outcome.status == 0, outcome.error.isEmpty else {
            throw HarnessError("waggle \(command): \(outcome)")
        }
        return outcome.text
    }

    /// The document that a command prints with `--json`.
    package func json(_ command: String) async throws -> JSON {
        let outcome = try await waggle(words(command) + ["--json"])
        guard outcome.status == 0 else { throw HarnessError("waggle \(command): \(outcome)") }
        return try JSON(outcome.output)
    }

    /// A document of the local API, requested by this process without starting a program.
    package func look(_ document: String, all: Bool = false) async throws -> JSON {
        let request = APIRequest(
            method: "GET",
            path: ["waggle", "v1", document],
            query: all ? [.init("all", "true")] : []
        )
        let response = try await APIClient(socketPath: socket).send(request)
        let text = String(decoding: response.body, as: UTF8.self)
        guard response.status == 200 else { throw HarnessError("\(document): \(text)") }
        return try JSON(text)
    }

    /// The state of each sandbox, by name.
    package func sandboxes() async throws -> [String: String] {
        var states: [String: String] = [:]
        for sandbox in try await look("sandboxes").list {
            states[sandbox["name"].text] = sandbox["state"].text
        }
        return states
    }

    /// Ids of the endpoints.
    package func endpoints() async throws -> Set<String> {
        Set(try await look("endpoints").list.map { $0["id"].text })
    }

    /// Checks a promise: the daemon still has these acknowledged endpoints.
    package func keeps(_ acknowledged: Set<String>) async throws {
        let lost = acknowledged.subtracting(try await endpoints())
        promise(lost.isEmpty, "endpoints that were acknowledged are lost: \(lost.sorted())")
    }

    fileprivate func discard() async {
        if let process = daemon.withLock({ $0.take() }) { await process.stop() }
        folder.remove()
    }
}

/// Runs `body` with a daemon that is ready, and ends it in every case.
package func withNode<Result: Sendable>(
    _ start: Node.Start = Node.Start(),
    isUp: Bool = true,
    _ body: (Node) async throws -> Result
) async throws -> Result {
    let node = try Node(start)
    do {
        if isUp { try await node.up() }
        let result = try await body(node)
        await node.discard()
        return result
    } catch {
        await node.discard()
        throw error
    }
}

/// A JSON document in which missing members read as empty.
package struct JSON: Sendable {
    private indirect enum Value: Sendable {
        case null
        case text(String)
        case number(Double)
        case flag(Bool)
        case list([JSON])
        case object([String: JSON])
    }

    private let value: Value

    /// Throws: if `text` is not one JSON document.
    package init(_ text: String) throws {
        let options: JSONSerialization.ReadingOptions = [.fragmentsAllowed]
        self.init(try JSONSerialization.jsonObject(with: Data(text.utf8), options: options))
    }

    private init(_ any: Any) {
        switch any {
        case let object as [String: Any]: value = .object(object.mapValues { JSON($0) })
        case let list as [Any]: value = .list(list.map { JSON($0) })
        case let text as String: value = .text(text)
        case let flag as Bool where "\(type(of: any))".contains("Bool"): value = .flag(flag)
        case let number as NSNumber: value = .number(number.doubleValue)
        default: value = .null
        }
    }

    private init() { value = .null }

    package subscript(key: String) -> JSON {
        if case .object(let members) = value { members[key] ?? JSON() } else { JSON() }
    }

    package var keys: Set<String> {
        if case .object(let members) = value { Set(members.keys) } else { [] }
    }

    package var list: [JSON] { if case .list(let list) = value { list } else { [] } }
    package var text: String { if case .text(let text) = value { text } else { "" } }
    package var number: Int { if case .number(let number) = value { Int(number) } else { 0 } }
    package var texts: [String] { list.map { $0.text } }
    package var isNull: Bool { if case .null = value { true } else { false } }
    package var isTrue: Bool {
        switch value {
        case .flag(let flag): flag
        case .number(let number): number == 1
        default: false
        }
    }
}
