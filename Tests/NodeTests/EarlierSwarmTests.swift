import Foundation
import Harness
import Testing

@Suite("A swarm and the import files of e2a16454", .serialized, .timeLimit(.minutes(5)))
struct EarlierSwarmTests {
    private static let folder = Repository.root.appending(path: "fixtures/state").path
    private static let builds = [
        "sha256:8a95683772640e33680b46712ff6939e75238517be404c8b8e739417bb33d625 amd64 6c0644c0faa5",
        "sha256:e5a01a093681bad48cca0a741515c4c686bfc9df84e93b3e82a612754f953548 amd64 7660481ca36f",
    ]

    private func keyFile(of node: Node) throws -> String {
        try node.folder.write("key", String(repeating: "\u{7}", count: 32))
    }

    /// The nodes that run have other hostnames than in the fixture.
    private func expectHomesAndBuilds(on node: Node, worker: String = "n2") async throws {
        var rows: [String] = []
        let isListed = try await eventually {
            rows = try await node.waggle("volume ls").lines.dropFirst()
                .map { $0.split(separator: " ").joined(separator: " ") }
            return rows.count == 2 && rows[0].hasPrefix("db.1 data \(worker) ")
                && rows[0].hasSuffix("pinned outdated on n1")
                && rows[1] == "gone.1 kept n1 unused -"
        }
        #expect(isListed, "\(rows)")
        let web = try await docker("services/web", on: node)
        let builds = ["PreviousSpec", "Spec"].map {
            web[$0]["TaskTemplate"]["ContainerSpec"]["Labels"]["waggle.service.build"].text
        }
        #expect(builds == Self.builds)
    }

    @Test("a manager and its worker continue with their homes and builds")
    func state() async throws {
        try await LoopbackSwarm.with(2, on: "127.77.17") { swarm in
            for (number, node) in zip(1..., swarm.nodes) {
                let archive = "\(Self.folder)/15/node\(number).tar.gz"
                try await require("mkdir", node.stateDirectory)
                try await require("tar", "-xzf", archive, "-C", node.stateDirectory)
                try await node.up()
            }
            try await swarm.write("after", on: swarm.nodes[0])
            try await expectHomesAndBuilds(on: swarm.nodes[0])
            try await swarm.setRole("manager", of: swarm.id(of: swarm.nodes[1]), by: swarm.nodes[0])
            try await swarm.expectHealthy(swarm.nodes)
            try await expectHomesAndBuilds(on: swarm.nodes[1])
        }
    }

    @Test("its backup has them too")
    func backup() async throws {
        try await LoopbackSwarm.with(1, on: "127.77.17") { swarm in
            let node = swarm.nodes[0]
            try await node.up()
            let outcome = try await node.waggle([
                "restore", "\(Self.folder)/15/backup", "--key-file", keyFile(of: node),
            ])
            try #require(outcome.status == 0, "\(outcome)")
            try await expectHomesAndBuilds(on: node, worker: "node2")
        }
    }

    @Test("an import file gives a swarm all that it lists", arguments: ["plain.json", "encrypted"])
    func imported(file: String) async throws {
        try await LoopbackSwarm.with(1, on: "127.77.19") { swarm in
            let node = swarm.nodes[0]
            try await swarm.start(managers: [node])
            for name in ["early", "late"] { try node.folder.write(name, "value") }
            let flags =
                file == "encrypted"
                ? ["--key-file", try keyFile(of: node)] : ["--secrets", node.folder.path]
            let outcome = try await node.waggle(
                ["import", "create", "\(Self.folder)/16/\(file)"] + flags
            )
            try #require(outcome.status == 0, "\(outcome)")
            func names(_ kind: String) async throws -> [String] {
                try await docker(kind, on: node).list.map { $0["Spec"]["Name"].text }.sorted()
            }
            let services = "chosen db everywhere files fixed front migrate seed shard zoned"
            #expect(try await names("services") == words(services))
            #expect(try await names("secrets") == ["early", "late"])
            #expect(try await docker("configs/note", on: node)["Spec"]["Data"].text == "aGVsbG8K")
            let homes = try await node.require("volume ls")
            for task in ["db.1", "shard.1", "shard.2", "shard.3"] { #expect(homes.contains(task)) }
        }
    }
}
