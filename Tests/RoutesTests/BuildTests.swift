import DockerWire
import Foundation
import JSONWire
import OpenSSL
import SimulatedEngine
import SwarmCore
import Testing

@testable import Transfers

@Suite("Local builds on two nodes", .timeLimit(.minutes(3)))
struct BuildTests {
    private static func image(_ archive: [UInt8]) -> EngineBuilds.Image? {
        var reader = ImageArchive(.scan)
        _ = try? reader.read(archive)
        guard let digest = try? reader.contents().digest,
            let tag = String(decoding: archive, as: UTF8.self).firstMatch(
                of: /"RepoTags":\["(.*?)"/
            )?.1
        else { return nil }
        return EngineBuilds.Image(id: "sha256:" + digest, tags: [String(tag)], archive: archive)
    }

    private func build(_ number: Int, on node: TestNode) throws -> String {
        let archive =
            TarWriter.file("config", Array("{\"n\":\(number)}".utf8))
            + ImageArchive.ending(configuration: "config", layers: [], tag: "app:1")
        let image = try #require(Self.image(archive))
        node.engine.with { $0.builds.add(image) }
        return image.id
    }

    @Test("a deployed build outlasts a rebuild and a prune, and is copied to its task's node")
    func copies() async throws {
        try await TestNode.pair { manager, worker in
            worker.engine.with { $0.builds.unpack = { Self.image($0) } }
            try await eventually {
                manager.state.allNodes.allSatisfy { $0.description?.problem == nil }
            }
            let first = try build(1, on: manager)
            let task: JSONValue = [
                "ContainerSpec": ["Image": "app:1"],
                "Placement": ["Constraints": ["node.hostname==two"]],
            ]
            try await manager.json(
                "POST",
                "/services/create",
                ["Name": "app", "TaskTemplate": task]
            )
            _ = try build(2, on: manager)
            try await manager.json(
                "POST",
                "/images/prune?filters=%7B%22dangling%22:%5B%22false%22%5D%7D"
            )
            try await eventually { worker.runningCount == 1 }
            for node in [manager, worker] {
                #expect(node.engine.with { $0.builds.all.map(\.id) } == [first])
            }
        }
    }

    @Test("a machine runs its 32-bit programs, and those of emulators that work in containers")
    func architectures() throws {
        let folder = FileManager.default.temporaryDirectory.appending(path: "binfmt-\(UUID())")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: false)
        defer { try? FileManager.default.removeItem(at: folder) }
        for (name, text) in [
            "aarch64": "enabled\nflags: POCF\n", "s390x": "disabled\nflags: F\n",
            "arm": "enabled\nflags: OC\n",
        ] {
            try Data(text.utf8).write(to: folder.appending(path: "qemu-" + name))
        }
        #expect(
            Architectures.runnable(on: "amd64", registrations: folder.path) == [
                "amd64", "386", "arm64",
            ]
        )
    }
}
