import ClusterWire
import FoundationEssentials
import JSONWire
package import LinuxSystem
package import Node
package import SwarmCore

/// What managers want of a node, in its swarm folder, so that it goes on without them after a
/// restart.
///
/// The file `swarm` has what the node knows of the swarm, and `tasks` has its tasks. The statuses
/// that it has reported since are appended to `statuses`, so a report costs the same with any number
/// of tasks.
package struct StoredOrders: ~Copyable {
    private static let bytesMax = 256 << 20
    /// The statuses become part of `tasks` when they have this size, and that of `tasks`.
    private static let statusBytesMin = 1 << 20

    private let path: String
    /// Nil if the file cannot be written; then each status rewrites `tasks`.
    private var statuses: LineLog?
    /// The size of `tasks`; nil if it lacks a change.
    private var taskBytes: Int?
    /// The orders when the files were opened; without a file the node waits for a manager.
    package let orders: NodeOrders

    package init(in folder: SwarmFolder) {
        let path = folder.path
        func bytes(_ name: String) -> [UInt8]? {
            try? TextFile.bytes(path: "\(path)/\(name)", bytesMax: Self.bytesMax)
        }
        var orders = NodeOrders()
        let tasks = bytes("tasks")
        orders.swarm = bytes("swarm").flatMap { try? Welcome(wireBytes: $0) }
        orders.assignment = tasks.flatMap { try? Assignment(storedBytes: $0) }
        var reports: [TaskStatusReport] = []
        do throws(SystemError) {
            statuses = try LineLog(directory: path, name: "statuses") { line in
                let bytes = Base64.decode(String(decoding: line, as: UTF8.self))
                if let report = try? TaskStatusReport(wireBytes: bytes ?? []) {
                    reports.append(report)
                }
            }
        } catch {
            // Managers have the statuses, and send them with the tasks.
            try? FileManager.default.removeItem(atPath: "\(path)/statuses")
            statuses = nil
        }
        orders.assignment?.note(reports)
        self.path = path
        self.orders = orders
        taskBytes = orders.assignment == nil ? nil : tasks?.count
    }

    package func store(_ swarm: Welcome) throws(SystemError) {
        try DurableFile.replace("\(path)/swarm", with: swarm.wireBytes)
    }

    /// Tasks that cannot be stored are deleted: older ones would end newer containers.
    package mutating func store(_ assignment: Assignment) throws(SystemError) {
        let bytes = assignment.storedBytes
        taskBytes = nil
        do throws(SystemError) {
            try DurableFile.replace("\(path)/tasks", with: bytes)
        } catch {
            try? FileManager.default.removeItem(atPath: "\(path)/tasks")
            throw error
        }
        taskBytes = bytes.count
        if hasStatuses { try statuses?.clear() }
    }

    /// `assignment`: the tasks with these statuses.
    package mutating func store(
        _ reports: [TaskStatusReport],
        of assignment: Assignment
    ) throws(SystemError) {
        guard let taskBytes, let size = statuses?.size, size < max(taskBytes, Self.statusBytesMin)
        else { return try store(assignment) }
        try statuses?.append(all: reports.map { Array(Base64.encode($0.wireBytes).utf8) })
    }

    /// Whether `tasks` lacks statuses, which an earlier version would not find.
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
