import Agent
import Foundation
import SwarmCore
import Testing

@Suite("The folders of tasks with secrets")
struct TaskFoldersTests {
    @Test("they come with a container's files, lose these with the task's end, and are removed")
    func life() throws {
        let runtime = "/dev/shm/waggle-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: runtime) }
        let folders = TaskFolders(of: try #require(NodeID("node1")), in: runtime)
        let (one, two) = (try #require(TaskID("one")), try #require(TaskID("two")))
        let owner = (user: UInt32(getuid()), group: UInt32(getgid()))
        let file = ContainerFile(
            path: "/run/secrets/key",
            bytes: [1, 2],
            user: owner.user,
            group: owner.group,
            mode: 0o600
        )
        #expect(try folders.write([], for: one) == [])
        #expect(!FileManager.default.fileExists(atPath: runtime))
        // The first attempt of a step may have ended halfway.
        _ = try folders.write([file, file], for: one)
        let mounts = try folders.write([file], for: one)
        let source = try #require(mounts.first?.source)
        #expect(mounts.map(\.target) == ["/run/secrets/key"] && mounts[0].isReadOnly)
        #expect(try FileManager.default.contentsOfDirectory(atPath: "\(folders.path)/one") == ["0"])
        #expect(FileManager.default.contents(atPath: source) == Data([1, 2]))
        try folders.empty(one)
        #expect(FileManager.default.contents(atPath: source) == Data())

        _ = try folders.write([file], for: two)
        let task = SwarmTask(id: two, meta: Meta(), template: Shared(TaskTemplate()))
        try folders.removeAll(but: [task.id])
        #expect(try FileManager.default.contentsOfDirectory(atPath: folders.path) == ["two"])
        try folders.remove(two)
        try folders.remove(two)
        try folders.removeAll()
        #expect(try FileManager.default.contentsOfDirectory(atPath: runtime) == [])
    }
}
