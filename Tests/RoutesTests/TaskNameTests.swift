import HTTPClient
import JSONWire
import SimulatedEngine
import Testing

@Suite("The names of tasks", .timeLimit(.minutes(3)))
struct TaskNameTests {
    @Test("each name and id of service ps means its task for exec, cp and logs, also on a worker")
    func names() async throws {
        let modes: [(String, JSONValue, Int)] = [
            ("web", ["Replicated": ["Replicas": 2]], 2), ("agent", ["Global": [:]], 1),
            ("batch", ["ReplicatedJob": ["MaxConcurrent": 3, "TotalCompletions": 3]], 3),
            ("sweep", ["GlobalJob": [:]], 1),
        ]
        try await TestNode.pair { manager, worker in
            for (service, mode, count) in modes {
                for task in try await manager.run(service, mode: mode, count: count) {
                    let id = task.text("ID")
                    worker.engine.with { $0.write(id, to: task.container) }
                    _ = try await worker.send(
                        "PUT",
                        "/containers/\(task.container)/archive",
                        Array(id.utf8)
                    )
                    let places = task["Slot"].map { ["\($0)"] } ?? [task.text("NodeID"), "two"]
                    let names =
                        (places + ["\(places[0]).\(id)"]).map { "\(service).\($0)" } + [
                            id, String(id.prefix(12)),
                        ]
                    for name in names {
                        #expect(
                            try await manager.send("GET", "/tasks/\(name)/logs?stdout=1").text
                                .contains(id)
                        )
                        for node in [manager, worker] {
                            #expect(
                                try await node.json("GET", "/containers/\(name)/json")["Config"]
                                    != nil
                            )
                            #expect(try await node.exec(in: name).greeting.contains(id), "\(name)")
                            #expect(
                                try await node.send("GET", "/containers/\(name)/archive").text == id
                            )
                            #expect(
                                try await node.send("GET", "/containers/\(name)/logs").text
                                    .contains(id)
                            )
                        }
                    }
                    // `docker inspect ID` asks for a container first.
                    #expect(
                        try await manager.json("GET", "/containers/\(id)/json").container
                            == task.container
                    )
                }
            }
            for name in ["web.3", "web.two", "batch.3", "web."] {
                #expect(try await manager.send("GET", "/containers/\(name)/json").status == 404)
            }
        }
    }
}
