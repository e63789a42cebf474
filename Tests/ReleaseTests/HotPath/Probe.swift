import Base
import Foundation
import Harness
import LinuxSystem

/// A release daemon with counters of allocations and system calls.
struct Probe: ~Copyable {
    private let process: Background
    private let counts: URL
    private let metrics: SocketEndpoint
    private let socket: Descriptor

    /// Runs `body` with a ready daemon and always stops it.
    ///
    /// `watchesEveryQuestion` samples every query by name and for the query log, whose lines the
    /// log level suppresses. `upstream` is the loopback port of an upstream for other names.
    /// With `zoneIn`, the queries go to the zone `hot` of a manager in that namespace.
    static func with(
        watchesEveryQuestion: Bool = false,
        upstream: UInt16? = nil,
        zoneIn space: Namespace? = nil,
        _ body: (borrowing Probe) throws -> Void
    ) async throws {
        guard let interposer = Executable.beside("libCMallocCount.so") else {
            throw HarnessError("no library that counts allocations beside the tests")
        }
        let folder = try Folder()
        defer { folder.remove() }
        let counts = folder.file("counts")
        let zone = try folder.write("static.zone", "near.hot. 5 IN CNAME web.hot.\n")
        let metrics = "127.0.0.1:\(try FreePort.next())"
        // The zone never shows a loopback address.
        try await space?.address("192.0.2.1/24")
        let outside = "192.0.2.1:53"
        let manager = """
            {"engine": null, "cluster": {"init": true, "listen": "192.0.2.1:2377", "advertise": "192.0.2.1"},
             "dns": {"external": {"zone": "hot"}}}
            """
        let start = Node.Start(
            configuration: space != nil ? manager : configuration(zone: zone, upstream: upstream),
            environment: [
                "LD_PRELOAD": interposer, "MALLOC_COUNT_FILE": counts,
                "WAGGLE_LOG_LEVEL": "warning", "WAGGLE_METRICS_LISTEN": metrics,
                "WAGGLE_METRICS_NAME_SAMPLE": watchesEveryQuestion ? "1" : "16",
                "WAGGLE_LOG_QUERIES": watchesEveryQuestion ? "1" : "0",
            ],
            withoutUpstreams: true,
            prefix: space?.inside ?? []
        )
        try await withNode(start) { node in
            if let space {
                var client = try Client(outside)
                client.namespace = space.path
                let isListed = try await eventually { try await client.resolves("n1.node.hot") }
                if !isListed { throw HarnessError("the zone does not list its manager") }
            }
            guard let place = space != nil ? outside : try await node.places()["hot"],
                let server = SocketEndpoint(place),
                let metrics = SocketEndpoint(metrics)
            else { throw HarnessError("the sandbox has no address") }
            let probe = Probe(
                process: try node.process,
                counts: URL(filePath: counts),
                metrics: metrics,
                socket: try connect(to: server, in: space)
            )
            try body(probe)
        }
    }

    private static func connect(
        to server: SocketEndpoint,
        in space: Namespace?
    ) throws -> Descriptor {
        guard let space else { return try Sockets.datagram(connectedTo: server) }
        let raw = try NetworkNamespace.inside(path: space.path) { () throws(SystemError) in
            try Sockets.datagram(connectedTo: server).release()
        }
        return Descriptor(owning: raw)
    }

    /// Sends a message `count` times and reads as many replies, in small bursts, so that no buffer
    /// overflows.
    func ask(_ message: [UInt8], times count: Int) throws {
        var left = count
        while left > 0 {
            let burst = min(left, 50)
            for _ in 0..<burst { _ = try Sockets.send(socket.raw, message) }
            for _ in 0..<burst { try takeReply() }
            left -= burst
        }
    }

    /// Queues a burst while the daemon is paused, so that its batches do not depend on timing.
    func askAtOnce(_ message: [UInt8], times count: Int) throws {
        process.send(SIGSTOP)
        try waitUntilStopped()
        for _ in 0..<count { _ = try Sockets.send(socket.raw, message) }
        process.send(SIGCONT)
        for _ in 0..<count { try takeReply() }
    }

    /// Waits until SIGSTOP has reached every thread.
    private func waitUntilStopped() throws {
        let tasks = "/proc/\(process.pid)/task"
        for _ in 0..<500 {
            let states = try FileManager.default.contentsOfDirectory(atPath: tasks).map { thread in
                try String(contentsOfFile: "\(tasks)/\(thread)/stat", encoding: .utf8)
            }
            if states.allSatisfy({ $0.contains(") T ") }) { return }
            usleep(10_000)
        }
        throw HarnessError("the daemon did not stop")
    }

    private func takeReply() throws {
        let poller = try Poller()
        try poller.add(socket.raw, token: 0, for: .read)
        var events: [Poller.Event] = []
        try poller.wait(milliseconds: 5000, into: &events)
        var buffer = [UInt8](repeating: 0, count: 4096)
        let bytes = try Sockets.receive(socket.raw, into: &buffer, bytesMax: 4096)
        if bytes == nil { throw HarnessError("a question got no reply") }
    }

    /// Allocations of the worker thread since its start.
    func allocations() throws -> UInt64 {
        let bytes = try Data(contentsOf: counts)
        let words = stride(from: 0, to: bytes.count - 7, by: 8).map { at in
            bytes[at..<at + 8].reversed().reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        }
        for place in stride(from: 0, to: words.count - 1, by: 2) where words[place] != 0 {
            let name = "/proc/\(process.pid)/task/\(words[place])/comm"
            let comm = try? String(contentsOfFile: name, encoding: .utf8)
            if comm?.hasPrefix("waggle-dns-0") == true { return words[place + 1] }
        }
        throw HarnessError("no thread of the name server has a count")
    }

    /// System calls of the worker so far by name.
    func systemCalls() throws -> [String: Int] {
        let text = try page("/metrics")
        var calls: [String: Int] = [:]
        for line in text.split(separator: "\n")
        where line.hasPrefix("waggle_dns_system_calls_total{") {
            let parts = line.split { $0 == "\"" || $0 == " " }
            if parts.count == 4 { calls[String(parts[1])] = Int(parts[3]) }
        }
        return calls
    }

    /// Reads a page from the metrics listener.
    private func page(_ path: String) throws -> String {
        let connection = try Sockets.stream(connectedTo: metrics)
        let poller = try Poller()
        var events: [Poller.Event] = []
        try poller.add(connection.raw, token: 0, for: .write)
        try poller.wait(milliseconds: 5000, into: &events)
        let request = "GET \(path) HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"
        _ = try Sockets.send(connection.raw, Array(request.utf8))
        try poller.change(connection.raw, token: 0, to: .read)
        var text: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 65_536)
        while true {
            try poller.wait(milliseconds: 5000, into: &events)
            let count = try Sockets.receive(connection.raw, into: &buffer, bytesMax: 65_536)
            guard let count, count > 0 else { return String(decoding: text, as: UTF8.self) }
            text += buffer[..<count]
        }
    }

    private static func configuration(zone: String, upstream: UInt16?) -> String {
        let upstreams = upstream.map { "\"127.0.0.1:\($0)\"" } ?? ""
        let endpoints = (1...3).map { index in
            """
            {"network":"hot","name":"web.\(index)","service":"web","ip":"10.8.0.\(index)",
             "ip6":"fd08::\(index)","port":["tcp:http:80"]}
            """
        }
        return """
            {"gossip":null,
             "dns":{"zoneFiles":["\(zone)"],"upstreams":[\(upstreams)]},
             "sandboxes":[{"name":"hot","listen":"127.0.0.1:0","networks":["hot"]}],
             "endpoints":[\(endpoints.joined(separator: ","))]}
            """
    }
}
