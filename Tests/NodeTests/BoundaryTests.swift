import Boundaries
import Foundation
import Harness
import JSONWire
import Seeds
import Testing

@Suite("Boundary values at a real daemon", .timeLimit(.minutes(10)))
struct BoundaryTests {
    @Test(
        "no value in a field or parameter ends or stalls a manager",
        arguments: Seeds.of(UInt64(1)...4)
    )
    func manager(seed: UInt64) async throws {
        try await LoopbackSwarm.with(1, on: "127.77.\(21 + seed % 200)") { swarm in
            let node = swarm.nodes[0]
            try await node.up()
            var client = BoundaryClient(socketPath: node.socket)
            for sample in try BoundaryClient.samples(of: "alone") {
                try await client.vary(sample, seed: seed)
            }
            try await swarm.create(on: node)
            try await client.createObjects()
            try await node.require(
                "sandbox add kept --listen \(swarm.network).1:5300 --network mynet"
            )
            for sample in try BoundaryClient.samples(of: "manager") {
                try await client.vary(sample, seed: seed)
            }
            #expect(client.count > 2_500)
            // What it has accepted, it also reads again.
            try await node.restart(SIGKILL)
            try await swarm.write("after", on: node)
            let isReady = try await eventually {
                try await docker("nodes", on: node).list.first?["Status"]["State"].text == "ready"
            }
            #expect(isReady, "\(node.complaints)")
        }
    }
}
