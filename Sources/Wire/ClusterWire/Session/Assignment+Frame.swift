package import Base
package import SwarmCore

/// A change of a node's assignment, in which tasks of one service share their template.
struct AssignmentRecord: WireMessage {
    var isComplete = false
    var templates: [TaskTemplate] = []
    var tasks: [TaskRecord] = []
    var removed: [String] = []
    var networks: [Network] = []
    var services: [ServiceAddresses] = []
    var names: [NetworkNames] = []
    var peers: [NodePeer] = []
    var mesh: TaskAttachment?
    var files = TaskFiles()
    var drains: [TaskDrain] = []

    static var empty: AssignmentRecord { AssignmentRecord() }

    private init() {}

    /// `isStored`: leaves out secrets, configs and the credentials for registries.
    init(_ change: AssignmentChange, isStored: Bool = false) {
        isComplete = change.isComplete
        var places: [ObjectIdentifier: UInt32] = [:]
        for task in change.tasks {
            let key = ObjectIdentifier(task.template)
            let place = places[key] ?? UInt32(templates.count)
            if places.updateValue(place, forKey: key) == nil {
                templates.append(task.template.value.forNode(isStored: isStored))
            }
            tasks.append(TaskRecord(task: task.forNode, template: place))
        }
        removed = change.removed.map(\.description)
        networks = change.networks
        services = change.services
        names = change.names
        peers = change.peers
        mesh = change.mesh
        drains = change.drains
        if !isStored { files = change.files.forNode }
    }

    mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.flag(1, &isComplete)
        coder.messages(2, &templates)
        coder.messages(3, &tasks)
        coder.texts(4, &removed)
        coder.messages(5, &networks)
        coder.messages(6, &services)
        coder.message(7, &mesh)
        coder.messages(8, &files.secrets)
        coder.messages(9, &files.configs)
        coder.messages(10, &names)
        coder.messages(11, &peers)
        coder.messages(12, &drains)
    }

    /// The change; `range` is where its fields were.
    func change(at range: Range<Int>) throws(WireFault) -> AssignmentChange {
        var change = AssignmentChange()
        change.isComplete = isComplete
        let shared = templates.map { Shared($0) }
        change.tasks.reserveCapacity(tasks.count)
        for record in tasks {
            guard record.template < shared.count, record.task.id != .none else {
                throw .number(offset: range.lowerBound)
            }
            var task = record.task
            task.template = shared[Int(record.template)]
            change.tasks.append(task)
        }
        change.removed = removed.compactMap { TaskID($0) }
        guard change.removed.count == removed.count else {
            throw .number(offset: range.lowerBound)
        }
        change.networks = networks
        change.services = services
        change.names = names
        change.peers = peers
        change.mesh = mesh
        change.drains = drains
        change.files = files
        return change
    }
}

extension TaskDrain: WireMessage {
    package static var empty: TaskDrain { TaskDrain(task: .none, milliseconds: 0) }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.id(1, &task)
        coder.number(2, &milliseconds)
    }
}

extension TaskFiles {
    /// The files without what only managers use.
    fileprivate var forNode: TaskFiles {
        var files = self
        for place in secrets.indices { files.secrets[place].meta = Meta() }
        for place in configs.indices { files.configs[place].meta = Meta() }
        return files
    }
}

extension SwarmTask {
    /// The task without what only managers use.
    fileprivate var forNode: SwarmTask {
        var task = SwarmTask(
            id: id,
            meta: Meta(),
            template: template,
            service: service,
            slot: slot,
            node: node,
            name: name
        )
        task.status = status
        task.status.appliedBy = nil
        task.status.appliedAt = .zero
        task.desired = desired
        task.restarts = restarts
        // The name of a task depends on whether it belongs to a job.
        task.jobIteration = jobIteration
        task.attachments = attachments
        task.genericResources = genericResources
        task.volumes = volumes
        task.origin = origin
        return task
    }
}

extension TaskTemplate {
    /// The template without what only managers use, and, if it is stored, without credentials.
    fileprivate func forNode(isStored: Bool) -> TaskTemplate {
        var template = self
        template.spec.placement = nil
        template.spec.restart = nil
        template.spec.forceUpdate = 0
        template.spec.resourceReferences = []
        if isStored, case .container(var container) = template.spec.runtime {
            container.registryAuth = nil
            template.spec.runtime = .container(container)
        }
        return template
    }
}

extension Assignment {
    /// The content of the file in which a node keeps its tasks, to go on without a manager.
    ///
    /// It has no secrets, no configs and no credentials for registries.
    package var storedBytes: [UInt8] {
        var change = AssignmentChange()
        change.isComplete = true
        change.tasks = tasks.map(\.value)
        change.networks = networks.map(\.value)
        change.services = services.map(\.value)
        change.names = names.map(\.value)
        change.peers = peers.map(\.value)
        change.mesh = mesh
        change.drains = drains
        return StoredAssignment(
            change: AssignmentRecord(change, isStored: true),
            hostLimits: hostLimits
        ).wireBytes
    }

    /// Throws: `WireFault`, such as `.version` for a file of a newer build.
    package init(storedBytes: [UInt8]) throws(WireFault) {
        let stored = try StoredAssignment(wireBytes: storedBytes)
        guard stored.format == StoredAssignment.formatNewest else {
            throw .version(UInt8(clamping: stored.format))
        }
        // The end is written last, so a file that was cut off lacks it.
        guard stored.isWhole else { throw .truncated(offset: storedBytes.count) }
        self.init(hostLimits: stored.hostLimits)
        apply(try stored.change.change(at: storedBytes.indices))
    }
}

extension AssignmentChange {
    /// The change as a node stores it, without secrets, configs and credentials.
    package var storedBytes: [UInt8] { AssignmentRecord(self, isStored: true).wireBytes }

    /// Reads what `storedBytes` has written.
    package init(storedBytes: [UInt8]) throws(WireFault) {
        self = try AssignmentRecord(wireBytes: storedBytes).change(at: storedBytes.indices)
    }
}

struct StoredAssignment: WireMessage {
    /// Increases when older versions can no longer read the file.
    static let formatNewest: UInt32 = 1

    var format = formatNewest
    var change: AssignmentRecord
    var hostLimits: [TaskPortLimit] = []
    var isWhole = true

    static var empty: StoredAssignment {
        StoredAssignment(format: 0, change: .empty, isWhole: false)
    }

    mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.number(1, &format)
        coder.message(2, &change)
        coder.messages(4, &hostLimits)
        coder.flag(3, &isWhole)
    }
}

extension ServiceAddresses: WireMessage {
    package static var empty: ServiceAddresses { ServiceAddresses(id: .none, virtualIPs: []) }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.id(1, &id)
        coder.messages(2, &virtualIPs)
        // A node that does not know the limits must not learn of their ports.
        let limited = Set(limits.map(\.port))
        var open = ports.filter { !limited.contains($0.published) }
        var closed = ports.filter { limited.contains($0.published) }
        coder.messages(3, &open)
        coder.messages(4, &closed)
        coder.messages(5, &limits)
        coder.flag(6, &prefersLocal)
        coder.message(7, &earlyStart)
        coder.text(8, &exposed)
        ports = open + closed
    }
}

extension EarlyStart: WireMessage {
    package static var empty: EarlyStart { EarlyStart() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.number(1, &restartsMax)
    }
}

extension PortLimit: WireMessage {
    package static var empty: PortLimit { PortLimit(port: 0, blocks: []) }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.number(1, &port)
        coder.blocks(2, &blocks)
    }
}

extension TaskPortLimit: WireMessage {
    package static var empty: TaskPortLimit { TaskPortLimit(task: .none, port: .empty, blocks: []) }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.id(1, &task)
        coder.message(2, &port)
        coder.blocks(3, &blocks)
    }
}

extension NetworkNames: WireMessage {
    package static var empty: NetworkNames { NetworkNames(network: .none) }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.id(1, &network)
        coder.flag(2, &isComplete)
        coder.messages(3, &services)
    }
}

extension ServiceNames: WireMessage {
    package static var empty: ServiceNames { ServiceNames(id: .none) }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.id(1, &id)
        coder.text(2, &name)
        coder.texts(3, &aliases)
        coder.text(4, &stack)
        coder.address(5, &virtualIPs)
        coder.flag(6, &isSingle)
        coder.text(7, &reverseName)
        coder.text(8, &firstReplica)
    }
}

extension NodePeer: WireMessage {
    package static var empty: NodePeer { NodePeer(address: "") }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.text(1, &address)
        coder.text(2, &key)
        coder.text(3, &name)
        coder.text(4, &meshAddress)
        var number = UInt32(presence.rawValue)
        coder.number(5, &number)
        presence = Presence(rawValue: UInt8(clamping: number)) ?? .unknown
    }
}
