import Base
import SimulatedNetworks
import DockerWire
import JSONWire
import Node
import SwarmCore
import Testing
import Waiting

@testable import NodeRuntime
@testable import Routes

@Suite("One truth about health", .timeLimit(.minutes(3)))
struct HealthTests {
    @Test("a worker's problem shows at it and its services until it ends; unknown stays unknown")
    func problems() async throws {
        try await TestNode.pair { manager, worker in
            func shown(
                _ kind: String,
                _ key: String = "faults",
                hasLeader: Bool = true
            ) throws -> JSONValue {
                var node = try manager.swarm.membership()
                if !hasLeader { node.managers = [] }
                let all =
                    SwarmOverview(manager.state, node).json(events: [])[kind]?.arrayValue ?? []
                return .array(all.compactMap { $0[key] })
            }
            try await manager.run("far")
            try await manager.run("near", on: "one")
            let before = try await manager.json("GET", "/nodes/two")
            worker.machine.listed.publish([Problem(.path, "a path is broken", fix: "mend it")])
            try await eventually { try shown("nodes") == [[], ["a path is broken; mend it"]] }
            #expect(try shown("services") == [["two: a path is broken; mend it"], []])
            let report = await SwarmDoctor(swarm: try manager.swarm).report()
            #expect(report["findings"]?.arrayValue?.map { $0["services"] } == [["far"]])
            #expect(try shown("nodes", "state", hasLeader: false) == ["unknown", "unknown"])
            #expect(try shown("services", hasLeader: false) == [.null, .null])
            worker.machine.listed.publish([])
            try await eventually {
                try shown("nodes") == [[], []] && shown("services") == [[], []]
            }
            // An update with the version from before the problem is not out of sequence.
            let target =
                "/nodes/\(before.text("ID"))/update?version=\(before["Version"]?["Index"] ?? 0)"
            try await manager.json("POST", target, before["Spec"])
            try await worker.json("POST", "/swarm/leave")
            try await eventually { try shown("nodes") == [[], .null] }
        }
    }
}
