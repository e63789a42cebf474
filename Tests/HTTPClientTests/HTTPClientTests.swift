import HTTPClient
import InProcess
import NIOCore
import NIOPosix
import Synchronization
import Testing

@Suite("The client of a unix socket")
struct HTTPClientTests {
    @Test("a request has its body, and the reply its status, headers and body")
    func exchange() async throws {
        let answer = "HTTP/1.1 201 Created\r\nX-One: 1\r\nContent-Length: 5\r\n\r\nhello"
        try await ScriptedServer.run(.parts([answer], closes: false)) { server in
            let headers = [HTTPHeader("Content-Type", "application/json")]
            let request = HTTPRequest(
                "POST",
                "/a?b=c",
                headers: headers,
                body: .whole([0x7b, 0x7d])
            )
            let reply = try await HTTPClient(socketPath: server.path)
                .send(request, timeoutMilliseconds: 60_000)
            #expect(reply.status == 201)
            #expect(reply.head.header("x-one") == "1")
            #expect(String(decoding: reply.body, as: UTF8.self) == "hello")
            #expect(server.text.hasPrefix("POST /a?b=c HTTP/1.1\r\n"))
            #expect(server.text.contains("Content-Type: application/json\r\n"))
            #expect(server.text.hasSuffix("Content-Length: 2\r\n\r\n{}"))
        }
    }

    @Test("a streamed reply arrives part by part, with its head first")
    func stream() async throws {
        let parts = ["HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n", "3\r\nabc\r\n"]
        try await ScriptedServer.run(.parts(parts, closes: false)) { server in
            let (head, call) = try await HTTPClient(socketPath: server.path)
                .open(HTTPRequest("GET", "/events"), timeoutMilliseconds: 60_000)
            #expect(head.status == 200)
            let part = try await call.next()
            #expect(part == Array("abc".utf8))
            // Nothing more comes, and dropping the call ends the request.
            call.close()
            await #expect(throws: HTTPClientError.self) { try await call.next() }
            try await server.wait { server.endedCount == 1 }
        }
    }

    @Test("parts that arrive together are returned at once")
    func joined() async throws {
        let chunks = "3\r\nabc\r\n3\r\ndef\r\n0\r\n\r\n"
        let parts = ["HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n" + chunks]
        try await ScriptedServer.run(.parts(parts, closes: false)) { server in
            let (_, call) = try await HTTPClient(socketPath: server.path)
                .open(HTTPRequest("GET", "/logs"), timeoutMilliseconds: 60_000)
            let body = try await call.next()
            #expect(body == Array("abcdef".utf8))
            let end = try await call.next()
            #expect(end == nil)
        }
    }

    @Test("a reply is read only as fast as its caller takes it")
    func slowReader() async throws {
        let count = 8 << 20
        try await ScriptedServer.run(.flood(count)) { server in
            let (_, call) = try await HTTPClient(socketPath: server.path)
                .open(HTTPRequest("GET", "/"), timeoutMilliseconds: 60_000)
            var taken = 0
            while taken < count / 2, let part = try await call.next() { taken += part.count }
            #expect(!server.isFlushed)
            while let part = try await call.next() { taken += part.count }
            #expect(taken == count)
        }
    }

    @Test("a reply is forwarded whole, and only as fast as the receiver takes it")
    func forwarded() async throws {
        let count = 8 << 20
        try await ScriptedServer.run(.flood(count)) { server in
            let (_, call) = try await HTTPClient(socketPath: server.path)
                .open(HTTPRequest("GET", "/"), timeoutMilliseconds: 60_000)
            let taken = Atomic(0)
            try await call.forward { parts in
                let size = parts.reduce(0) { $0 + $1.readableBytes }
                let before = taken.add(size, ordering: .relaxed).oldValue
                if before < count / 4 { #expect(!server.isFlushed) }
                // The delay gives the client time to read ahead as far as it would.
                let loop = MultiThreadedEventLoopGroup.singleton.next()
                return loop.scheduleTask(in: .milliseconds(20)) {}.futureResult
            }
            #expect(taken.load(ordering: .relaxed) == count)
        }
    }

    @Test("forwarding ends when the receiver fails")
    func forwardingFails() async throws {
        try await ScriptedServer.run(.flood(8 << 20)) { server in
            let (_, call) = try await HTTPClient(socketPath: server.path)
                .open(HTTPRequest("GET", "/"), timeoutMilliseconds: 60_000)
            let loop = MultiThreadedEventLoopGroup.singleton.next()
            await #expect(throws: HTTPClientError.self) {
                try await call.forward { _ in loop.makeFailedFuture(ChannelError.ioOnClosedChannel)
                }
            }
            #expect(!server.isFlushed)
        }
    }

    @Test("on a raw connection, bytes go both ways until the client closes its side")
    func upgrade() async throws {
        let head = "HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\nearly"
        try await ScriptedServer.run(.echo(head)) { server in
            let call = try await HTTPClient(socketPath: server.path).connectRaw()
            try await call.write(Array("POST /a HTTP/1.1\r\nContent-Length: 2\r\n\r\n{}".utf8))
            let early = try await read(call, head.utf8.count)
            #expect(early == head)
            try await call.write(Array("one".utf8))
            let echo = try await read(call, 3)
            #expect(echo == "one")
            try await call.finish()
            let end = try await call.next()
            #expect(end == nil)
        }
    }

    private func read(_ call: HTTPCall, _ count: Int) async throws -> String {
        var bytes: [UInt8] = []
        while bytes.count < count, let part = try await call.next() { bytes += part }
        return String(decoding: bytes, as: UTF8.self)
    }

    @Test("a streamed body is sent in chunks")
    func upload() async throws {
        let answer = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"
        try await ScriptedServer.run(.parts([answer], closes: false, after: "0\r\n\r\n")) {
            server in
            let request = HTTPRequest("PUT", "/archive", body: .streamed(length: nil))
            let call = try await HTTPClient(socketPath: server.path).begin(request)
            try await call.write(Array("abc".utf8))
            try await call.write(Array("de".utf8))
            try await call.finish()
            let head = try await call.head()
            #expect(head.status == 200)
            #expect(server.text.hasSuffix("3\r\nabc\r\n2\r\nde\r\n0\r\n\r\n"))
        }
    }

    @Test(
        "a reply before the end of an upload outlasts the failed write",
        arguments: [false, true]
    )
    func refusedUpload(isRaw: Bool) async throws {
        let answer = "HTTP/1.1 413 Too Large\r\nContent-Length: 2\r\n\r\nno"
        try await ScriptedServer.run(.refusal(answer)) { server in
            let client = HTTPClient(socketPath: server.path)
            let request = HTTPRequest("PUT", "/archive", body: .streamed(length: nil))
            let call = try await isRaw ? client.connectRaw() : client.begin(request)
            if isRaw { try await call.write(Array("PUT /archive HTTP/1.1\r\n\r\n".utf8)) }
            await #expect(throws: HTTPClientError.self) {
                for _ in 0..<1_000 { try await call.write([UInt8](repeating: 1, count: 1 << 16)) }
            }
            let text = try await read(call, isRaw ? answer.utf8.count : 2)
            #expect(text == (isRaw ? answer : "no"))
        }
    }

    @Test("a server that never answers is given up after the timeout")
    func timeout() async throws {
        try await ScriptedServer.run(.nothing) { server in
            let client = HTTPClient(socketPath: server.path)
            await #expect(throws: HTTPClientError.timeout(milliseconds: 50)) {
                try await client.send(HTTPRequest("GET", "/"), timeoutMilliseconds: 50)
            }
            try await server.wait { server.endedCount == 1 }
        }
    }

    @Test("a cancelled request closes its connection")
    func cancellation() async throws {
        try await ScriptedServer.run(.nothing) { server in
            let client = HTTPClient(socketPath: server.path)
            let request = Task {
                try await client.send(HTTPRequest("GET", "/"), timeoutMilliseconds: 600_000)
            }
            try await server.wait { server.text.hasSuffix("\r\n\r\n") }
            request.cancel()
            await #expect(throws: HTTPClientError.cancelled) { try await request.value }
            try await server.wait { server.endedCount == 1 }
        }
    }

    @Test("a missing socket is named")
    func absent() async {
        let client = HTTPClient(socketPath: "/nonexistent/engine.sock")
        let cause = HTTPClientError.unreachable(
            path: "/nonexistent/engine.sock",
            cause: .absent
        )
        await #expect(throws: cause) {
            try await client.send(HTTPRequest("GET", "/"), timeoutMilliseconds: 60_000)
        }
    }

    @Test(
        "an answer that is cut, garbled or too large is an error",
        arguments: [
            "", "HTTP/1.1 200 OK\r\nContent-Le", "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nabc",
            "garbage\r\n\r\n", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n",
            "HTTP/1.1 200 OK\r\nX: " + String(repeating: "x", count: 100_000) + "\r\n\r\n",
            "HTTP/1.1 200 OK\r\nContent-Length: 2000\r\n\r\n"
                + String(repeating: "x", count: 2_000),
        ]
    )
    func hostile(answer: String) async throws {
        try await ScriptedServer.run(.parts([answer], closes: true)) { server in
            var limits = HTTPClient.Limits()
            limits.bodyBytesMax = 1_000
            let client = HTTPClient(socketPath: server.path, limits: limits)
            await #expect(throws: HTTPClientError.self) {
                try await client.send(HTTPRequest("GET", "/"), timeoutMilliseconds: 60_000)
            }
        }
    }
}
