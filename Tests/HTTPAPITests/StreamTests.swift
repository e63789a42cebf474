import Base
import Foundation
import HTTPAPI
import InProcess
import NIOCore
import Synchronization
import Testing

/// Events between a handler and its test.
private final class Signals: Sendable {
    private let events: AsyncStream<String>
    private let continuation: AsyncStream<String>.Continuation

    init() { (events, continuation) = AsyncStream.makeStream(of: String.self) }

    func send(_ event: String) { continuation.yield(event) }

    /// Waits for the next event; nil if the task is cancelled.
    func next() async -> String? {
        for await event in events { return event }
        return nil
    }
}

private func handler(
    bodyMode: (@Sendable (APIRequest) -> APIBodyMode)? = nil,
    _ answer: @escaping @Sendable (APIRequest, APIInput) async -> APIAnswer
) -> APIExchangeHandler { APIExchangeHandler(bodyMode: bodyMode, answer: answer) }

private let plain = APIResponse(status: 200, contentType: "text/plain", body: [])
private let upgrade = "Connection: Upgrade\r\nUpgrade: tcp\r\n"

@Suite(
    "Streamed responses, bodies in parts and raw connections",
    .ownThread,
    .timeLimit(.minutes(3))
)
struct StreamTests {
    @Test("the head of a stream arrives before its body, and the connection is kept")
    func headFirst() async throws {
        let signals = Signals()
        let exchanges = handler { request, _ in
            if request.path == ["next"] { return .whole(.text("kept")) }
            return .stream(plain) { output in
                _ = await signals.next()
                try await output.write(Array("one".utf8))
                try await output.write(Array("two".utf8))
            }
        }
        try await withServer(exchanges: exchanges) { path, _ in
            try await connection(to: path).executeThenClose { inbound, outbound in
                var parts = inbound.makeAsyncIterator()
                var received = ""
                let read = { (end: String) in
                    while !received.hasSuffix(end), let part = try await parts.next() {
                        received += String(buffer: part)
                    }
                }
                try await outbound.write(ByteBuffer(string: "GET /x HTTP/1.1\r\nHost: w\r\n\r\n"))
                try await read("\r\n\r\n")
                #expect(received.lowercased().contains("transfer-encoding: chunked\r\n"))
                signals.send("go")
                try await read("0\r\n\r\n")
                #expect(received.hasSuffix("3\r\none\r\n3\r\ntwo\r\n0\r\n\r\n"), "\(received)")
                try await outbound.write(
                    ByteBuffer(string: "GET /next HTTP/1.1\r\nHost: w\r\n\r\n")
                )
                try await read("kept")
            }
        }
    }

    @Test("a silent stream is cancelled when its client disconnects")
    func hangUp() async throws {
        let signals = Signals()
        let exchanges = handler { _, _ in
            .stream(plain) { _ in
                signals.send("started")
                try? await Task.sleep(for: .seconds(3600))
                signals.send(Task.isCancelled ? "cancelled" : "over")
            }
        }
        try await withServer(exchanges: exchanges) { path, _ in
            try await connection(to: path).executeThenClose { _, outbound in
                try await outbound.write(ByteBuffer(string: "GET / HTTP/1.1\r\nHost: w\r\n\r\n"))
                #expect(await signals.next() == "started")
            }
            #expect(await signals.next() == "cancelled")
        }
    }

    @Test("a stream that fails is cut off and not ended")
    func failingStream() async throws {
        let exchanges = handler { _, _ in
            .stream(plain) { output in
                try await output.write(Array("half".utf8))
                throw CancellationError()
            }
        }
        try await withServer(exchanges: exchanges) { path, _ in
            let text = try await exchange(path, ["GET / HTTP/1.1\r\nHost: w\r\n\r\n"])
            #expect(text.hasSuffix("4\r\nhalf\r\n"), "\(text)")
        }
    }

    @Test("HEAD gets the head of a stream, and HTTP/1.0 a body up to the end of the connection")
    func simpleClients() async throws {
        let exchanges = handler { request, _ in
            var head = plain
            head.headers = [APIHeader("X-Head", "\(request.isHead)")]
            return .stream(head) { try await $0.write(Array("body".utf8)) }
        }
        try await withServer(exchanges: exchanges) { path, _ in
            let head = try await exchange(
                path,
                ["HEAD / HTTP/1.1\r\nHost: w\r\nConnection: close\r\n\r\n"]
            )
            #expect(head.contains("X-Head: true\r\n") && head.hasSuffix("\r\n\r\n"), "\(head)")
            let old = try await exchange(path, ["GET / HTTP/1.0\r\n\r\n"])
            #expect(old.hasPrefix("HTTP/1.0 200 ") && old.hasSuffix("\r\n\r\nbody"), "\(old)")
        }
    }

    @Test("a handler sees the request's headers")
    func headers() async throws {
        try await withServer(handler: { .text($0.header("x-registry-auth") ?? "none") }) {
            path,
            _ in
            let text = try await exchange(
                path,
                ["GET / HTTP/1.1\r\nX-Registry-Auth: e30=\r\nConnection: close\r\n\r\n"]
            )
            #expect(text.hasSuffix("e30="), "\(text)")
        }
    }

    @Test("a handler knows which process asks")
    func peer() async throws {
        let describe: APIHandler = { request in
            guard let peer = request.peer else { return .text("unknown") }
            return .text("\(peer.processID) \(peer.userID) \(peer.groupID)")
        }
        try await withServer(handler: describe) { path, _ in
            let request = "GET / HTTP/1.1\r\nHost: w\r\nConnection: close\r\n\r\n"
            let text = try await exchange(path, [request])
            #expect(text.hasSuffix("\r\n\r\n\(getpid()) \(getuid()) \(getgid())"), "\(text)")
        }
    }

    @Test("a body above the limit is passed on in parts, as fast as the handler takes them")
    func upload() async throws {
        var limits = APILimits()
        limits.bodyBytesMax = 1000
        // Copied in blocks: without optimisation, a loop over each byte takes seconds.
        let block = [UInt8](0..<251)
        let body = (0..<32_000).reduce(into: [UInt8]()) { body, _ in body += block }
        let exchanges = handler(bodyMode: { $0.path == ["load"] ? .streamed : .collected }) {
            _,
            input in
            var received: [UInt8] = []
            var largest = 0
            do {
                while let part = try await input.next() {
                    received += part
                    largest = max(largest, part.count)
                }
            } catch {
                return .whole(.text("broken"))
            }
            return .whole(.text("\(Data(received) == Data(body)) \(largest < 2 << 20)"))
        }
        try await withServer(limits, exchanges: exchanges) { path, _ in
            let client = APIClient(socketPath: path)
            let loaded = try await client.send(
                APIRequest(method: "POST", path: ["load"], body: body)
            )
            #expect(String(decoding: loaded.body, as: UTF8.self) == "true true")
            let other = try await client.send(
                APIRequest(method: "POST", path: ["other"], body: body)
            )
            #expect(other.status == 413)
        }
    }

    @Test("a handler may answer before a body is complete, and learns when it breaks off")
    func partialUpload() async throws {
        let signals = Signals()
        let exchanges = handler(bodyMode: { _ in .streamed }) { request, input in
            if request.path == ["early"] { return .whole(.failure(409, "no")) }
            do {
                while try await input.next() != nil {}
                signals.send("complete")
            } catch {
                signals.send("broken")
            }
            return .whole(.text(""))
        }
        try await withServer(exchanges: exchanges) { path, _ in
            let head = "HTTP/1.1\r\nHost: w\r\nContent-Length: 100\r\n\r\nabc"
            let early = try await exchange(path, ["POST /early \(head)"])
            #expect(early.hasPrefix("HTTP/1.1 409 ") && early.contains("Connection: close\r\n"))
            try await connection(to: path).executeThenClose { _, outbound in
                try await outbound.write(ByteBuffer(string: "POST /late \(head)"))
            }
            #expect(await signals.next() == "broken")
        }
    }

    /// Sends back all that follows a head, and `<end>` when the client has stopped sending.
    private static let echo = handler(bodyMode: { $0.path == ["raw"] ? .raw : .collected }) {
        request,
        input in
        if request.path != ["raw"] { return .whole(.text("plain")) }
        return .raw { output in
            while let part = try await input.next() { try await output.write(part) }
            try await output.write(Array("<end>".utf8))
        }
    }

    @Test(
        "a request takes over its connection with any protocol, and either side may finish first",
        arguments: [upgrade, "Connection: Upgrade\r\nUpgrade: h2c\r\n", ""]
    )
    func raw(headers: String) async throws {
        try await withServer(exchanges: Self.echo) { path, _ in
            let head = "POST /raw HTTP/1.1\r\nHost: w\r\n\(headers)Content-Length: 2\r\n\r\n"
            let text = try await exchange(
                path,
                [head + "{}early\r\n\r\n>", "hello"],
                awaiting: ">",
                finished: {}
            )
            #expect(text == "{}early\r\n\r\n>hello<end>")
        }
    }

    @Test("a connection is taken over after an earlier request, also if the head comes in pieces")
    func rawAfterPlain() async throws {
        try await withServer(exchanges: Self.echo) { path, _ in
            try await connection(to: path).executeThenClose { inbound, outbound in
                var parts = inbound.makeAsyncIterator()
                var received = ""
                let steps = [
                    ("POST /a HTTP/1.1\r\nContent-Length: 1\r\n\r\nx", "plain"),
                    ("GET /raw HTTP/1.1\r\n\r", ""), ("\nbytes", "plainbytes"),
                ]
                for (sent, end) in steps {
                    try await outbound.write(ByteBuffer(string: sent))
                    while !received.hasSuffix(end), let part = try await parts.next() {
                        received += String(buffer: part)
                    }
                }
                #expect(received.hasSuffix("plainbytes"), "\(received)")
            }
        }
    }

    @Test("a client that stops sending gets its stream")
    func halfClosed() async throws {
        var limits = APILimits()
        limits.halfClosedMilliseconds = 3_600_000
        let exchanges = handler { _, _ in
            .stream(plain) { output in
                try await Task.sleep(for: .milliseconds(100))
                try await output.write(Array("one".utf8))
            }
        }
        try await withServer(limits, exchanges: exchanges) { path, _ in
            let text = try await exchange(path, ["GET / HTTP/1.1\r\n\r\n"], finished: {})
            #expect(text.hasSuffix("3\r\none\r\n0\r\n\r\n"), "\(text)")
        }
    }

    @Test("a stream that pauses is cut off once its client has stopped sending")
    func halfClosedPause() async throws {
        let exchanges = handler { _, _ in
            .stream(plain) { output in
                try await output.write(Array("one".utf8))
                try await Task.sleep(for: .seconds(3600))
            }
        }
        try await withServer(exchanges: exchanges) { path, _ in
            let pieces = ["GET / HTTP/1.1\r\n\r\n", ""]
            let text = try await exchange(path, pieces, awaiting: "one", finished: {})
            #expect(text.hasSuffix("3\r\none\r\n"), "\(text)")
        }
    }

    @Test("stopping the server ends streams and raw connections")
    func stop() async throws {
        let signals = Signals()
        let exchanges = handler(bodyMode: { $0.path == ["b"] ? .raw : .collected }) { request, _ in
            let wait = { @Sendable in
                signals.send("started")
                try await Task.sleep(for: .seconds(3600))
            }
            return request.path == ["a"]
                ? .stream(plain) { _ in try await wait() }
                : .raw { output in
                    try await output.write(Array("raw".utf8))
                    try await wait()
                }
        }
        try await withServer(exchanges: exchanges) { path, server in
            async let stream = exchange(path, ["GET /a HTTP/1.1\r\nHost: w\r\n\r\n"])
            async let talk = exchange(path, ["POST /b HTTP/1.1\r\nHost: w\r\n\(upgrade)\r\n"])
            #expect(await signals.next() == "started")
            #expect(await signals.next() == "started")
            server.stop()
            let texts = try await (stream, talk)
            #expect(texts.0.hasPrefix("HTTP/1.1 200 ") && !texts.0.hasSuffix("0\r\n\r\n"))
            #expect(texts.1 == "raw")
        }
    }
}
