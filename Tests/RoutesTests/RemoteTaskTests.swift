import ClusterPort
import SwarmCore
import HTTPClient
import JSONWire
import SimulatedEngine
import Testing

@testable import NodeRuntime

@Suite("Requests for a task on another node", .timeLimit(.minutes(3)))
struct RemoteTaskTests {
    /// More than a call holds.
    private let large = (0..<64).flatMap { [UInt8](repeating: $0, count: 50_001) }

    @Test("exec passes input and output, and tells its exit code")
    func exec() async throws {
        try await TestNode.pair { manager, _ in
            let task = try await manager.run("web")[0]
            let (id, call, greeting) = try await manager.exec(in: "web.1")
            #expect(greeting.hasPrefix("HTTP/1.1 101") && greeting.contains(task.text("ID")))
            async let input: Void = {
                try await call.write(large)
                try await call.finish()
            }()
            var output: [UInt8] = []
            while let part = try await call.next() { output += part }
            try await input
            #expect(output.elementsEqual(large) == true)
            #expect(try await manager.json("GET", "/exec/\(id)/json")["ExitCode"] == 0)
        }
    }

    @Test("cp works in both directions")
    func copy() async throws {
        try await TestNode.pair { manager, worker in
            let container = try await manager.run("web")[0].container
            #expect(
                try await manager.send("PUT", "/containers/web.1/archive?path=/", large).status
                    == 200
            )
            #expect(worker.engine.with { $0.find(container)?.archive == large })
            let isEqual =
                try await manager.send("GET", "/containers/web.1/archive?path=/").body == large
            #expect(isEqual)
        }
    }

    @Test(
        "a node that is lost in mid-stream ends the exec with an error, and works when it is back"
    )
    func lost() async throws {
        try await TestNode.pair { manager, worker in
            try await manager.run("web")
            let (id, call, _) = try await manager.exec(in: "web.1")
            await worker.stop()
            while (try? await call.next()) != nil {}
            let reply = try await manager.send("GET", "/exec/\(id)/json")
            #expect(reply.status == 503 && reply.text.contains("on two: "), "\(reply.text)")
            try await worker.start()
            try await eventually {
                try await manager.send("GET", "/containers/web.1/json").status == 200
            }
        }
    }

    @Test(
        "a node refuses a route that is not for tasks of other nodes",
        arguments: [["containers", "a", "kill"], ["build"]]
    )
    func refused(path: [String]) async throws {
        try await TestNode.pair { manager, _ in
            let task = try #require(TaskID(try await manager.run("web")[0].text("ID")))
            let call = try #require(try manager.swarm.manager?.port.call(.container(task)))
            try await call.waitUntilAccepted()
            let head: JSONValue = [
                "manager": "one", "method": "POST", "version": "1.41", "path": .strings(path),
                "query": "", "headers": [], "isRaw": false, "isChunked": false,
            ]
            call.send(head.bytes)
            await #expect(
                throws: CallFailure.refused(
                    "this request is not allowed for a task on another node"
                )
            ) { try await call.read() }
        }
    }
}
