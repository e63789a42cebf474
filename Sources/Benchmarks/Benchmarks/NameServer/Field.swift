import Foundation

/// The servers under comparison, all with the same names, in a temporary folder.
final class Field {
    private(set) var peers: [Peer] = []
    let folder: URL
    private var nextPort: UInt16 = 20_530

    /// The names that every server answers: one with one address, one with three.
    static let one = Questions(["one.bench"])
    static let three = Questions(["web.bench"])
    static let oneAddress = "10.9.0.10"
    static let threeAddresses = ["10.9.0.11", "10.9.0.12", "10.9.0.13"]

    init() throws {
        folder = FileManager.default.temporaryDirectory
            .appendingPathComponent("waggle-bench-\(ProcessInfo.processInfo.processIdentifier)")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
    }

    func stop() {
        for peer in peers { peer.stop() }
        try? FileManager.default.removeItem(at: folder)
    }

    func takePort() -> UInt16 {
        nextPort += 1
        return nextPort
    }

    func write(_ name: String, _ text: String) throws -> String {
        let file = folder.appendingPathComponent(name)
        try text.write(to: file, atomically: true, encoding: .utf8)
        return file.path
    }

    // MARK: Waggle

    /// Settings of Waggle beyond the names that all servers have.
    struct Wishes {
        var program = NameServerBenchmarks.waggle
        /// The loopback port of the upstream for names that are not local.
        var upstream: UInt16?
        /// The fallback if the first upstream refuses.
        var secondUpstream: UInt16?
        var forwardLimit = 1024
        /// Sandboxes, each with its own address.
        var sandboxes = 1
        /// The number of additional names `h0.many` and so on.
        var names = 0
    }

    /// Starts Waggle; `name` distinguishes several instances.
    func startWaggle(_ name: String = "waggle", _ wishes: Wishes = Wishes()) throws -> Peer? {
        let isMany = wishes.sandboxes > 1
        let place = Peer.Place(
            address: isMany ? "127.1.0.1" : "127.0.0.1",
            port: takePort(),
            addresses: wishes.sandboxes
        )
        var endpoints = ["{\"network\":\"bench\",\"name\":\"one\",\"ip\":\"\(Self.oneAddress)\"}"]
        for (index, address) in Self.threeAddresses.enumerated() {
            endpoints.append(
                "{\"network\":\"bench\",\"name\":\"web.\(index)\",\"service\":\"web\","
                    + "\"ip\":\"\(address)\"}"
            )
        }
        // Several names per endpoint, because a configuration has at most 16 MB.
        for first in stride(from: 0, to: wishes.names, by: 50) {
            let place = first / 50
            let address = "10.\(64 + (place >> 16)).\(place >> 8 & 255).\(place & 255)"
            let others = (first + 1..<min(first + 50, wishes.names)).map { "\"h\($0)\"" }
            endpoints.append(
                "{\"network\":\"many\",\"name\":\"h\(first)\",\"ip\":\"\(address)\","
                    + "\"alias\":[\(others.joined(separator: ","))]}"
            )
        }
        let networks = wishes.names > 0 ? "\"bench\",\"many\"" : "\"bench\""
        let sandboxes = (1...wishes.sandboxes).map { number in
            let address = isMany ? "127.1.\(number >> 8).\(number & 255)" : place.address
            return "{\"name\":\"s\(number)\",\"listen\":\"\(address):\(place.port)\","
                + "\"networks\":[\(networks)]}"
        }
        let upstreams = [wishes.upstream, wishes.secondUpstream].compactMap { $0 }
            .map { "\"127.0.0.1:\($0)\"" }.joined(separator: ",")
        let configuration = try write(
            "\(name).json",
            """
            {"stateDirectory":"\(folder.path)/\(name)","api":{"socket":"\(folder.path)/\(name).sock"},
             "gossip":null,"metrics":{"listen":null},
             "dns":{"threads":1,"forwardLimit":\(wishes.forwardLimit),"upstreams":[\(upstreams)]},
             "sandboxes":[\(sandboxes.joined(separator: ","))],
             "endpoints":[\(endpoints.joined(separator: ","))]}
            """
        )
        let command = [wishes.program, "daemon", "--config", configuration]
        return try start(name, command, place)
    }

    // MARK: Baselines

    /// Starts an upstream that answers every name with an address and that TTL.
    ///
    /// `hold`: replies only once it has queries for that many names. `code`: answers all names
    /// except `one.x` with that error and only a header.
    func startUpstream(ttl: Int, hold: Int? = nil, code: Int = 0) throws -> Peer? {
        let port = takePort()
        let words = ["\(port)", "\(ttl)", "\(hold ?? 0)", "\(code)"]
        let place = Peer.Place(port: port)
        let command = [Self.program("CUpstream")] + words
        if hold == nil { return try start("upstream (C)", command, place, on: .load) }
        // It never answers a single query, so a probe cannot tell when it is ready.
        let process = try Peer.launch(command, on: .load)
        Thread.sleep(forTimeInterval: 0.2)
        let peer = Peer("upstream (C)", at: place, process)
        peers.append(peer)
        return process.isRunning ? peer : nil
    }

    /// Starts a relay that validates and caches nothing, with one socket or a new one for each
    /// query.
    func startRelay(upstream: UInt16, isFresh: Bool) throws -> Peer? {
        let port = takePort()
        let kind = isFresh ? "fresh" : "shared"
        let command = [Self.program("CRelay"), "\(port)", "\(upstream)", kind]
        return try start("relay, \(kind) (C)", command, Peer.Place(port: port))
    }

    /// Starts an echo server with replies of `replyBytes` at that many addresses.
    func startEcho(replyBytes: Int, addresses: Int = 1) throws -> Peer? {
        let address = addresses > 1 ? "127.1.0.1" : "127.0.0.1"
        let place = Peer.Place(address: address, port: takePort(), addresses: addresses)
        let numbers = [Int(place.port), addresses, replyBytes, Self.echoBatch]
        return try start(
            addresses > 1 ? "echo, epoll (C)" : "echo (C)",
            [Self.program("CEcho"), address] + numbers.map { "\($0)" },
            place
        )
    }

    /// Datagrams per system call, the same number as in Waggle.
    private static let echoBatch = 64

    private static func program(_ name: String) -> String {
        "\(NameServerBenchmarks.programs)/\(name)"
    }

    func start(
        _ name: String,
        _ command: [String],
        _ place: Peer.Place,
        on cpu: Processor = .servers,
        probe: Questions = Field.one
    ) throws -> Peer? {
        let peer = try Peer.start(name, command, at: place, probe: probe, on: cpu)
        if let peer { peers.append(peer) }
        return peer
    }
}
