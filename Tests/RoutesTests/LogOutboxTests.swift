import Foundation
import HTTPAPI
import Testing

@testable import Routes

@Suite("The log of many tasks for one client")
struct LogOutboxTests {
    private static let lines = 10_000

    /// The lines of four tasks, which together exceed what waits for a client.
    private static func send(to output: APIOutput) async throws {
        let outbox = LogOutbox()
        try await withThrowingDiscardingTaskGroup { group in
            group.addTask { try await outbox.write(to: output) }
            group.addTask {
                await withDiscardingTaskGroup { tasks in
                    for task in 0..<4 {
                        tasks.addTask {
                            for line in 0..<lines {
                                await outbox.add(Array("\(task) \(line) and what it says\n".utf8))
                            }
                        }
                    }
                }
                outbox.end()
            }
        }
    }

    @Test("all lines arrive, and those of each task in their order")
    func order() async throws {
        let path = FileManager.default.temporaryDirectory
            .appending(path: "waggle-\(UUID().uuidString.prefix(8)).sock").path
        let head = APIResponse(status: 200, contentType: "text/plain", body: [])
        let handler = APIExchangeHandler { _, _ in .stream(head) { try await Self.send(to: $0) } }
        let listener = APIListener(.unix(path: path, group: nil), exchanges: handler)
        let server = try await APIServer.bind([listener])
        async let end: Void = server.run()
        let request = APIRequest(method: "GET", path: ["logs"])
        let reply = try? await APIClient(socketPath: path).send(request)
        server.stop()
        await end
        let text = String(decoding: try #require(reply).body, as: UTF8.self)
        var next = [0, 0, 0, 0]
        for line in text.split(separator: "\n") {
            let numbers = line.split(separator: " ").prefix(2).compactMap { Int($0) }
            try #require(numbers.count == 2 && next[numbers[0]] == numbers[1], "\(line)")
            next[numbers[0]] += 1
        }
        #expect(next == [Int](repeating: Self.lines, count: 4))
    }
}
