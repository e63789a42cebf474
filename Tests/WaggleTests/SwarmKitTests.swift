import Foundation
import JSONWire
import Sodium
import SwarmKitWire
import Testing
import waggle

@Suite("Secrets in the files of a manager of dockerd")
struct SwarmKitTests {
    private static let fixtures = URL(filePath: #filePath).deletingLastPathComponent()
        .deletingLastPathComponent().deletingLastPathComponent().appending(path: "fixtures")
    private static let early = Array("early".utf8) + [0, 255]

    private let unlockKey: String
    private var ids: [String: String] = [:]
    private var versions: [String: UInt64] = [:]

    init() throws {
        let lines = String(decoding: try Self.file("objects.txt"), as: UTF8.self).split(
            separator: "\n"
        )
        unlockKey = String(lines[0])
        for words in lines.dropFirst().map({ $0.split(separator: " ").map(String.init) }) {
            (ids[words[0]], versions[words[1]]) = (words[1], UInt64(words[2]))
        }
    }

    private static func file(_ name: String) throws -> [UInt8] {
        [UInt8](try Data(contentsOf: fixtures.appending(path: "docker/raft/" + name)))
    }

    private func reader(key: String? = nil, later: UInt64 = 0) throws -> SwarmKitSecrets {
        try SwarmKitSecrets(
            keyFile: try Self.file("key-headers.txt"),
            unlockKey: key ?? unlockKey,
            versions: versions.mapValues { $0 + later },
            cipher: SecretBox.open
        )
    }

    @Test("the snapshot and the log have the values, byte for byte")
    func values() throws {
        var found = try reader()
        found.read(snapshot: try Self.file("snapshot.bin"))
        #expect(found.secrets == [ids["early"] ?? "": Self.early])
        found.read(log: try Self.file("log.bin"))
        #expect(found.secrets[ids["late"] ?? ""] == Array("late\r\n".utf8))
        #expect(found.registryAuths[ids["db"] ?? ""] == "")
        let auth = try #require(found.registryAuths[ids["private"] ?? ""].flatMap(Base64.decode))
        #expect(try JSONValue(parsing: auth)["password"] == "horse")
    }

    @Test("another key, another version or a damaged file gives no value, and never a wrong one")
    func doubts() throws {
        #expect(throws: SwarmKitSecrets.Fault.locked) { try reader(key: "") }
        let log = try Self.file("log.bin")
        var (outdated, whole) = (try reader(later: 1_000), try reader())
        outdated.read(log: log)
        whole.read(log: log)
        #expect(outdated.secrets.isEmpty && outdated.registryAuths.isEmpty)
        var losses = 0
        for place in stride(from: 0, to: log.count, by: 61) {
            var (found, damaged) = (try reader(), log)
            damaged[place] ^= 0x55
            found.read(log: damaged)
            found.read(log: Array(log[..<place]))
            #expect(found.secrets.allSatisfy { whole.secrets[$0.key] == $0.value })
            if found.secrets.count < whole.secrets.count { losses += 1 }
        }
        #expect(losses > 0)
    }

    @Test("a file of the first release that saved secrets opens")
    func saved() throws {
        let key = FileManager.default.temporaryDirectory.appending(path: "key-\(UUID())")
        try Data(repeating: 7, count: 32).write(to: key)
        defer { try? FileManager.default.removeItem(at: key) }
        let path = Self.fixtures.appending(path: "state/14/import").path
        let saved = try ImportFile(path, keyFile: key.path, for: "import").read()
        #expect(saved.value(ofSecret: "early") == Self.early)
        #expect(saved.json["nodes"]?.arrayValue?.first?["Labels"] == ["zone": "a"])
        #expect(saved.json["history"]?["db"]?["Tasks"]?.arrayValue?.count == 1)
        #expect(saved.json["credentials"]?["UnlockKey"]?.stringValue == unlockKey)
        #expect(try SavedSwarm(file: saved.json) == saved)
    }
}
