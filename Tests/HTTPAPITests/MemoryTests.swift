import Foundation
import HTTPAPI
import HTTPClient
import InProcess
import Synchronization
import Testing

@Suite("The memory of all clients together", .timeLimit(.minutes(3)))
struct MemoryTests {
    private final class Counts: Sendable {
        let ended = Atomic(0)
        let released = Atomic(0)
    }

    private func serving(_ body: (HTTPClient, Counts) async throws -> Void) async throws {
        let path = FileManager.default.temporaryDirectory
            .appending(path: "waggle-\(UUID().uuidString.prefix(8)).sock").path
        var limits = APILimits()
        (limits.allUnreadBytesMax, limits.allBodyBytesMax) = (4 << 20, 1 << 20)
        let (counts, head) = (
            Counts(), APIResponse(status: 200, contentType: "text/plain", body: [])
        )
        let handler = APIExchangeHandler { request, _ in
            if request.method == "POST" { return .whole(head) }
            return .stream(head) { output in
                defer { counts.ended.add(1, ordering: .relaxed) }
                for _ in 0..<64 { try await output.write([UInt8](repeating: 1, count: 256 << 10)) }
            }
        }
        let listener = APIListener(.unix(path: path, group: nil), exchanges: handler)
        let server = try await APIServer.bind([listener], limits: limits) {
            counts.released.add(1, ordering: .relaxed)
        }
        async let end: Void = server.run()
        do { try await body(HTTPClient(socketPath: path), counts) } catch { Issue.record(error) }
        server.stop()
        await end
    }

    @Test(
        "of clients that do not read, those beyond the limit get an error, and memory is released"
    )
    func unread() async throws {
        try await serving { client, counts in
            var calls: [HTTPCall] = []
            for _ in 0..<20 { calls.append(try await client.begin(HTTPRequest("GET", "/"))) }
            // Each counts as 512 KiB.
            #expect(try await Patience.wait { counts.ended.load(ordering: .relaxed) == 12 })
            var complete = 0
            for call in calls {
                var bytes = 0
                do { while let part = try await call.next() { bytes += part.count } } catch {
                    continue
                }
                #expect(bytes == 16 << 20)
                complete += 1
            }
            #expect(complete == 8)
            #expect(try await Patience.wait { counts.released.load(ordering: .relaxed) > 0 })
        }
    }

    @Test("a large body is refused while others fill the room, and a small one is not")
    func bodies() async throws {
        try await serving { client, _ in
            func status(_ bytes: Int) async -> Int? {
                let request = HTTPRequest(
                    "POST",
                    "/",
                    body: .whole([UInt8](repeating: 1, count: bytes))
                )
                return try? await client.send(request, timeoutMilliseconds: 60_000).status
            }
            let slow = try await client.connectRaw()
            let head = "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 2000000\r\n\r\n"
            try await slow.write(Array(head.utf8) + [UInt8](repeating: 1, count: 1 << 20))
            #expect(try await Patience.wait { await status(70_000) == 503 })
            #expect(await status(60_000) == 200)
            slow.close()
            #expect(try await Patience.wait { await status(1_000_000) == 200 })
        }
    }
}
