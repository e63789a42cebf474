import ClusterWire
import FoundationEssentials
import JSONWire
package import LinuxSystem
package import Node
package import SwarmCore

/// What managers want of a node, in its swarm folder, so that it goes on without them after a
/// restart.
///
/// The file `swarm` has what the node knows of the swarm, and `tasks` has its tasks. Its reports and
/// the managers' changes since then are appended to `statuses`, so each costs the same with any
/// number of tasks. With the first change, `tasks` is renamed `tasks.base`: an earlier version does
/// not know changes, and has to wait for a manager instead of acting on outdated tasks.
package struct StoredOrders: ~Copyable {
    private static let bytesMax = 256 << 20
    /// The statuses become part of `tasks` when they have this size, and that of `tasks`.
    private static let statusBytesMin = 1 << 20
    /// So do this many changes, since a start applies each to all tasks.
    private static let changesMax = 512
    /// Begins the line of a change; Base64 has no such character.
    private static let changeMark = UInt8(ascii: "*")

    private let path: String
    /// Nil if the file cannot be written; then each status rewrites `tasks`.
    private var statuses: LineLog?
    /// The size of `tasks`; nil if nothing can be appended to it.
    private var taskBytes: Int?
    private var changeCount: Int
    /// The orders when the files were opened; without a file the node waits for a manager.
    package let orders: NodeOrders

    package init(in folder: SwarmFolder) {
        let path = folder.path
        func bytes(_ name: String) -> [UInt8]? {
            try? TextFile.bytes(path: "\(path)/\(name)", bytesMax: Self.bytesMax)
        }
        var lines: [[UInt8]] = []
        do throws(SystemError) {
            statuses = try LineLog(directory: path, name: "statuses") { lines.append($0) }
        } catch {
            // Managers have the statuses, and send them with the tasks.
            try? FileManager.default.removeItem(atPath: "\(path)/statuses")
            lines.removeAll { $0.first == Self.changeMark }
            statuses = nil
        }
        let count = lines.count { $0.first == Self.changeMark }
        let whole = bytes("tasks")
        // After a crash, `tasks` has these changes already, or the node has not acted on them.
        if whole != nil { lines.removeAll { $0.first == Self.changeMark } }
        let tasks = whole ?? (count > 0 ? bytes("tasks.base") : nil)
        var orders = NodeOrders()
        orders.swarm = bytes("swarm").flatMap { try? Welcome(wireBytes: $0) }
        orders.assignment = tasks.flatMap { try? Self.replay(lines, on: $0) }
        self.path = path
        self.orders = orders
        changeCount = count
        taskBytes = orders.assignment == nil || whole != nil && count > 0 ? nil : tasks?.count
    }

    private static func replay(_ lines: [[UInt8]], on tasks: [UInt8]) throws -> Assignment {
        var assignment = try Assignment(storedBytes: tasks)
        for line in lines {
            let text = String(decoding: line.drop { $0 == changeMark }, as: UTF8.self)
            let bytes = Base64.decode(text) ?? []
            if line.first == changeMark {
                assignment.apply(keepingReports: try AssignmentChange(storedBytes: bytes))
            } else if let report = try? TaskStatusReport(wireBytes: bytes) {
                assignment.note([report])
            }
        }
        return assignment
    }

    package func store(_ swarm: Welcome) throws(SystemError) {
        try DurableFile.replace("\(path)/swarm", with: swarm.wireBytes)
    }

    /// Tasks that cannot be stored are deleted: older ones would end newer containers.
    package mutating func store(_ assignment: Assignment) throws(SystemError) {
        let bytes = assignment.storedBytes
        taskBytes = nil
        defer { try? FileManager.default.removeItem(atPath: "\(path)/tasks.base") }
        do throws(SystemError) {
            try DurableFile.replace("\(path)/tasks", with: bytes)
        } catch {
            try? FileManager.default.removeItem(atPath: "\(path)/tasks")
            throw error
        }
        if hasStatuses { try statuses?.clear() }
        (taskBytes, changeCount) = (bytes.count, 0)
    }

    /// `assignment`: the tasks with these changes and statuses.
    package mutating func store(
        _ reports: [TaskStatusReport],
        after changes: [AssignmentChange] = [],
        of assignment: Assignment
    ) throws(SystemError) {
        guard let taskBytes, let size = statuses?.size, size < max(taskBytes, Self.statusBytesMin),
            changeCount < Self.changesMax
        else { return try store(assignment) }
        let lines =
            changes.map { [Self.changeMark] + Base64.encode($0.storedBytes).utf8 }
            + reports.map { Array(Base64.encode($0.wireBytes).utf8) }
        do throws(SystemError) {
            try statuses?.append(all: lines)
            if changeCount == 0, !changes.isEmpty {
                try DurableFile.changeName("tasks", to: "tasks.base", in: path)
            }
            changeCount += changes.count
        } catch  where !changes.isEmpty {
            try store(assignment)
        }
    }

    /// Whether `tasks` lacks statuses or changes, which an earlier version would not find.
    package var hasStatuses: Bool {
        switch statuses {
        case .some(let log): log.size > 0
        case .none: false
        }
    }
}

extension LineLog {
    fileprivate mutating func clear() throws(SystemError) {
        let empty = try beginReplacement()
        try adopt(empty)
    }
}
