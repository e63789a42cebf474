import Foundation
import Harness
import LinuxSystem
import Testing

@Suite("Folders in memory", Requirement.namespaces)
struct MemoryFolderTests {
    private static func mounts(_ path: String) throws -> [Substring] {
        try TextFile.read(path: "/proc/self/mounts", bytesMax: 1 << 26).split(separator: "\n")
            .filter { $0.contains(" \(path) ") }
    }

    @Test("one on a disk gets a file system of its own, which goes with its files")
    func own() throws {
        let folder = try Folder()
        defer { folder.remove() }
        let path = folder.file("secrets")
        for _ in 1...2 { try MemoryFolder.make(path) }
        defer { try? MemoryFolder.unmount(path) }
        let mounts = try Self.mounts(path)
        for flag in ["tmpfs", "noexec", "nosuid", "nodev", "mode=700"] {
            #expect(mounts.count == 1 && mounts[0].contains(flag), "\(mounts)")
        }
        let file = path + "/file"
        try MemoryFolder.write([1, 2], to: file, user: 7, group: 8, mode: 0o440)
        let facts = try FileManager.default.attributesOfItem(atPath: file)
        #expect(facts[.posixPermissions] as? Int == 0o440)
        #expect(facts[.ownerAccountID] as? Int == 7 && facts[.groupOwnerAccountID] as? Int == 8)
        try MemoryFolder.empty(file)
        #expect(FileManager.default.contents(atPath: file) == Data())
        for _ in 1...2 { try MemoryFolder.unmount(path) }
        #expect(try Self.mounts(path).isEmpty)
        #expect(!FileManager.default.fileExists(atPath: file))
    }

    @Test("one that is in memory already gets none")
    func present() throws {
        let path = "/dev/shm/waggle-\(UUID().uuidString)"
        try MemoryFolder.make(path)
        defer { try? FileManager.default.removeItem(atPath: path) }
        #expect(try Self.mounts(path).isEmpty)
        let facts = try FileManager.default.attributesOfItem(atPath: path)
        #expect(facts[.posixPermissions] as? Int == 0o700)
    }
}
