import HTTPClient
import JSONWire
import SimulatedEngine
import Testing

@Suite("The log of a service", .timeLimit(.minutes(3)))
struct ServiceLogTests {
    @Test(
        "a followed log resumes after a restart of the daemon and of the engine",
        arguments: [false, true]
    )
    func resumes(hasTerminal: Bool) async throws {
        try await TestNode.pair { manager, worker in
            let container = try await manager.run("web", hasTerminal: hasTerminal)[0].container
            var (count, text) = (0, "")
            // Three lines have the same time, also across each restart.
            func write() {
                for number in count..<count + 10 {
                    worker.engine.with {
                        $0.write(
                            "<\(number)>",
                            to: container,
                            at: Int64(100 + number / 3) * 1_000_000_000
                        )
                    }
                }
                count += 10
            }
            write()
            let call = try await manager.http.begin(
                HTTPRequest("GET", "/services/web/logs?stdout=1&follow=1&tail=4")
            )
            func read() async throws {
                while !text.contains("<\(count - 1)>") {
                    text += String(decoding: try #require(try await call.next()), as: UTF8.self)
                }
            }
            try await read()
            await worker.stop()
            write()
            try await worker.start()
            try await read()
            await worker.engine.kill(endsContainers: false)
            write()
            try await worker.engine.start()
            try await read()
            // A task that ends while its node is away still has last words.
            await worker.stop()
            write()
            worker.engine.with { $0.end(container, code: 1) }
            try await worker.start()
            try await read()
            #expect(text.split { "<>".contains($0) }.compactMap { Int($0) } == Array(6..<40))
            #expect(text.ranges(of: "Error grabbing logs").count == 3 && !text.contains("1970"))
        }
    }
}
