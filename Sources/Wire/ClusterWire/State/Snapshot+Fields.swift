import Base
package import SwarmCore

// The parts of a snapshot other than objects.

/// The first field of a snapshot.
package struct SnapshotHeader: WireMessage {
    /// Increases when older versions can no longer read the snapshot; every previous format is
    /// still read.
    static let formatNewest: UInt32 = 1

    var format: UInt32 = 0
    var rules: UInt32 = 0
    var applied: UInt64 = 0

    package static var empty: SnapshotHeader { SnapshotHeader() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.number(1, &format)
        coder.number(2, &rules)
        coder.number(3, &applied)
    }
}

/// The last field of a snapshot; detects a truncated one.
package struct SnapshotEnd: WireMessage {
    var tasks: UInt64 = 0

    package static var empty: SnapshotEnd { SnapshotEnd() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.number(1, &tasks)
    }
}

/// A task of a snapshot: SwarmKit's fields, without copies of data that the snapshot contains
/// once.
package struct TaskRecord: WireMessage {
    var task: SwarmTask
    /// Index of its template among the templates before it.
    var template: UInt32 = 0

    package static var empty: TaskRecord {
        var task = SwarmTask(id: .none, meta: Meta(), template: Self.noTemplate)
        task.desired = .new
        return TaskRecord(task: task)
    }

    static let noTemplate = Shared(TaskTemplate())

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.id(1, &task.id)
        coder.message(2, &task.meta)
        coder.id(4, &task.service)
        coder.number(5, &task.slot)
        coder.id(6, &task.node)
        if task.name != "" || !Coder.isWriter {
            var annotations = TextRecord(text: task.name)
            coder.message(7, &annotations)
            task.name = annotations.text
        }
        coder.message(9, &task.status)
        coder.state(10, &task.desired)
        coder.messages(11, &task.attachments)
        coder.version(14, &task.specVersion)
        coder.messages(15, &task.genericResources)
        coder.version(16, &task.jobIteration)
        coder.number(1000, &template)
        times(&coder)
        coder.message(1002, &task.reason)
        coder.kind(1003, &task.cause)
        coder.number(1004, &task.restarts)
        coder.time(1005, &task.desiredAt)
        coder.messages(1006, &task.volumes)
        coder.id(1007, &task.origin)
        coder.flag(1008, &task.isRepeated)
    }

    private mutating func times<Coder: FieldCoder>(_ coder: inout Coder) {
        if Coder.isWriter {
            for one in task.times {
                var one = one
                coder.message(1001, &one)
            }
            return
        }
        while true {
            var one: StateTime?
            coder.message(1001, &one)
            guard let one else { return }
            if !task.times.append(one) { coder.refuse(1001) }
        }
    }
}

extension TaskTemplate: WireMessage {
    package static var empty: TaskTemplate { TaskTemplate() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.message(1, &spec)
        coder.message(2, &serviceAnnotations)
        coder.message(3, &endpoint)
        coder.messages(4, &networks)
    }
}

extension AllocationMemory: WireMessage {
    package static var empty: AllocationMemory { AllocationMemory() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        var block = lastBlock.map { [$0] } ?? []
        coder.blocks(1, &block)
        lastBlock = block.last
        coder.number(2, &lastNumber)
        var ports = lastPorts.map { NumberRecord(value: Int64($0)) }
        coder.messages(3, &ports)
        if ports.count != lastPorts.count { lastPorts = ports.map { UInt32(clamping: $0.value) } }
        coder.messages(4, &pools)
    }
}

extension AllocationMemory.Pool: WireMessage {
    package static var empty: Self { Self() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.id(1, &network)
        coder.number(2, &place)
        coder.number(3, &cursor)
        coder.messages(4, &cooling)
    }
}

extension AllocationMemory.Cooling: WireMessage {
    package static var empty: Self { Self() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.number(1, &offset)
        coder.time(2, &until)
    }
}
