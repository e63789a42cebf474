import SimulatedNetworks
import Base
import DockerWire
import HTTPClient
import JSONWire
import SwarmCore
import Tasks
import Testing
import Waiting

@Suite("Streams of events, and new networks", .timeLimit(.minutes(5)))
struct EventStreamTests {
    @Test("a reader gets each removal of a large prune")
    func prune() async throws {
        try await TestNode.pair { manager, _ in
            for number in 0..<300 {
                try await manager.json(
                    "POST",
                    "/networks/create",
                    ["Name": .string("n\(number)"), "Driver": "overlay"]
                )
            }
            let call = try await manager.http.begin(HTTPRequest("GET", "/events"))
            defer { call.close() }
            _ = try await call.head()
            try await manager.json("POST", "/networks/prune")
            try await manager.json("POST", "/configs/create", ["Name": "last", "Data": "eA=="])
            var text = ""
            while !text.contains("\"last\""), let part = try await call.next() {
                text += String(decoding: part, as: UTF8.self)
            }
            #expect(text.split(separator: "\n").count { $0.contains("\"remove\"") } == 300)
        }
    }

    @Test("a reader that has missed events gets an error, and others go on")
    func gaps() throws {
        let network = Network(id: .none, meta: Meta(), spec: NetworkSpec(name: "a"))
        let event = SwarmEvent(network, container: "c", isConnected: true, at: .zero)
        let log = EventLog()
        let (slow, quick) = (
            EventLog.Reader(log, hasHistory: false), EventLog.Reader(log, hasHistory: false)
        )
        var count = 0
        for _ in 0..<4 {
            log.add(Array(repeating: event, count: 10_000))
            while case let events = try quick.next(), !events.isEmpty { count += events.count }
        }
        #expect(count == 40_000)
        #expect(throws: EventLog.Gap.self) { try slow.next() }
        #expect(try EventLog.Reader(log, hasHistory: true).next().count == 256)
        log.addGap()
        #expect(throws: EventLog.Gap.self) { try quick.next() }
    }

    @Test("a new network avoids the routes that the manager has now, unless nothing else is free")
    func subnets() async throws {
        try await TestNode.pair { manager, _ in
            let cases = [
                ([], "10.0.1.0/24"), (["10.0.2.0/24", "10.0.3.7/32"], "10.0.4.0/24"),
                (["10.0.0.0/16", "0.0.0.0/1"], "10.1.0.0/24"), (["10.0.0.0/8"], "10.1.1.0/24"),
            ]
            for (place, (routes, wanted)) in cases.enumerated() {
                let name = "n\(place)"
                manager.machine.routed.publish(routes.compactMap { CIDR($0) })
                try await manager.json(
                    "POST",
                    "/networks/create",
                    ["Name": .string(name), "Driver": "overlay"]
                )
                try await eventually { manager.state.network(named: name)?.subnets != nil }
                let shown = "\(try await manager.json("GET", "/networks/\(name)"))"
                #expect(shown.contains(wanted) && !shown.contains("routed"), "\(shown)")
            }
        }
    }
}
