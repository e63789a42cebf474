import Foundation
import Harness
import Node
import NodeStore
import SwarmCore
import Testing

/// What a worker keeps of its swarm, as an earlier release wrote it.
@Suite("A worker's stored orders")
struct StoredOrdersTests {
    @Test("a worker of an earlier release is the same member, with its tasks, managers and keys")
    func earlier() async throws {
        let folder = try Folder()
        defer { folder.remove() }
        let archive = Repository.root.appending(path: "fixtures/state/3/cluster.tar.gz").path
        let unpacked = try await run(["tar", "-xzf", archive, "-C", folder.path])
        #expect(unpacked.status == 0, "\(unpacked)")
        let stored = SwarmFolder(stateDirectory: folder.path)
        let member = try #require(try stored.member())
        #expect("\(member.identity.node)" == "bspkux9o3ts00qlowmw4r94po")
        #expect(member.address == "192.0.2.2:2377")
        #expect(member.managers == ["192.0.2.1:2377"])
        let orders = StoredOrders(in: stored).orders
        #expect(orders.swarm?.managers.map(\.address) == ["192.0.2.1:2377"])
        #expect(orders.swarm?.keys.count == 6)
        let task = try #require(orders.assignment?.allTasks.first)
        #expect(task.displayName.hasPrefix("web.1."))
        #expect(task.status.container?.id.isEmpty == false)
        #expect(orders.assignment?.allNetworks.map(\.name) == ["shop"])
    }

    @Test("a reported status is found after a crash, without a change of the file with the tasks")
    func statuses() async throws {
        let folder = try Folder()
        defer { folder.remove() }
        let archive = Repository.root.appending(path: "fixtures/state/3/cluster.tar.gz").path
        try #require(try await run(["tar", "-xzf", archive, "-C", folder.path]).status == 0)
        let stored = SwarmFolder(stateDirectory: folder.path)
        func contents(_ path: String) -> Data? { FileManager.default.contents(atPath: path) }
        func state() -> TaskState? {
            StoredOrders(in: stored).orders.assignment?.allTasks.first?.observed
        }
        let before = contents(stored.path + "/tasks")
        var tasks = try #require(StoredOrders(in: stored).orders.assignment)
        let task = try #require(tasks.allTasks.first).id
        let failure = TaskStatusReport(task: task, status: TaskStatus(state: .failed))
        tasks.note([failure])
        do {
            var orders = StoredOrders(in: stored)
            try orders.store([failure], of: tasks)
        }
        #expect(contents(stored.path + "/tasks") == before)
        let fixture = Repository.root.appending(path: "fixtures/state/8/statuses").path
        #expect(contents(stored.path + "/statuses") == contents(fixture))
        #expect(state() == .failed)
        do {
            var orders = StoredOrders(in: stored)
            try orders.store(tasks)
        }
        #expect(contents(stored.path + "/statuses")?.isEmpty == true)
        #expect(state() == .failed)
    }

    @Test("the stored changes of a worker that was killed give its task")
    func killed() throws {
        let folder = try Folder()
        defer { folder.remove() }
        let fixture = Repository.root.appending(path: "fixtures/state/17/cluster").path
        try FileManager.default.copyItem(atPath: fixture, toPath: folder.file("cluster"))
        let tasks = StoredOrders(in: SwarmFolder(stateDirectory: folder.path)).orders.assignment?
            .allTasks
        #expect(
            tasks?.map(\.observed) == [.running] && tasks?.first?.status.container?.pid == 11_219
        )
    }

    @Test("a change is appended, and no version finds outdated tasks after a crash")
    func changes() async throws {
        let folder = try Folder()
        defer { folder.remove() }
        let archive = Repository.root.appending(path: "fixtures/state/3/cluster.tar.gz").path
        try #require(try await run(["tar", "-xzf", archive, "-C", folder.path]).status == 0)
        let stored = SwarmFolder(stateDirectory: folder.path)
        func file(_ name: String) -> URL { URL(filePath: "\(stored.path)/\(name)") }
        func count() -> Int? { StoredOrders(in: stored).orders.assignment?.allTasks.count }
        let (before, all) = (try Data(contentsOf: file("tasks")), try #require(count()))
        var tasks = try #require(StoredOrders(in: stored).orders.assignment)
        var change = AssignmentChange()
        change.removed = [try #require(tasks.allTasks.first).id]
        tasks.apply(change)
        do {
            var orders = StoredOrders(in: stored)
            try orders.store([], after: [change], of: tasks)
        }
        #expect(try Data(contentsOf: file("tasks.base")) == before && count() == all - 1)
        #expect(!FileManager.default.fileExists(atPath: file("tasks").path))
        // An earlier version stores its own tasks, empties the statuses, and deletes tasks on a full disk.
        try before.write(to: file("tasks"))
        #expect(count() == all)
        try Data().write(to: file("statuses"))
        try FileManager.default.removeItem(at: file("tasks"))
        #expect(count() == nil)
    }
}
