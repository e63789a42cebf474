import Base
import Foundation
import Harness
import Node
import NodeStore
import SwarmCore
import Testing

/// The folder of a locked manager, as an earlier release wrote it.
@Suite("A locked manager's folder")
struct LockedFolderTests {
    private static let key = "SWMKEY-1-ilfuMJcOtXQRtu2O3IsTcUXdoeyc5aDL7Cen8n0F0xA"

    private static func withFolder(_ body: (SwarmFolder) throws -> Void) async throws {
        let folder = try Folder()
        defer { folder.remove() }
        let archive = Repository.root.appending(path: "fixtures/state/4/cluster.tar.gz").path
        let unpacked = try await run(["tar", "-xzf", archive, "-C", folder.path])
        #expect(unpacked.status == 0, "\(unpacked)")
        try body(SwarmFolder(stateDirectory: folder.path))
    }

    private static func text(_ key: [UInt8]?) -> String {
        String(decoding: key ?? [], as: UTF8.self)
    }

    @Test("its private key outlives the log, whose keys sealed it")
    func demotion() async throws {
        try await Self.withFolder { folder in
            let unlockKey = try #require(UnlockKey.read(Self.key))
            #expect(try folder.member()?.isLocked == true)
            #expect(try folder.unlock(with: [UInt8](repeating: 0, count: 32)) == nil)
            let member = try #require(try folder.unlock(with: unlockKey))
            #expect(Self.text(member.identity.key).contains("PRIVATE KEY"))
            try folder.removeLog()
            #expect(!folder.hasLog)
            #expect(folder.unlockKey.value == nil)
            #expect(try folder.member() == member)
        }
    }

    @Test(
        "the address for containers' traffic is stored; without one it is the node's other address"
    )
    func dataPath() async throws {
        try await Self.withFolder { folder in
            let unlockKey = try #require(UnlockKey.read(Self.key))
            var member = try #require(try folder.unlock(with: unlockKey))
            #expect(member.dataPath == nil && member.tunnel == member.host)
            member.dataPath = IPAddress("198.51.100.1")
            try folder.write(member)
            #expect(try folder.member()?.tunnel == IPAddress("198.51.100.1"))
        }
    }

    @Test("a log that does not belong to the private key is named")
    func mixture() async throws {
        try await Self.withFolder { folder in
            try FileManager.default.removeItem(atPath: folder.log + "/key")
            let fault = #expect(throws: SwarmFolder.Damaged.self) { try folder.member() }
            #expect(fault?.description.contains("restore both from one backup") == true)
        }
    }
}
