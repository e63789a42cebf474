package import Base

/// One attempt to run one slot of a service: bound to at most one node, and run at most once.
///
/// The data that all tasks of a service version share is stored once, in `template`. A task has
/// only the ids of its networks, where SwarmKit copies the objects and the service's endpoint. It
/// also has the time of each state it was seen in.
package struct SwarmTask: Hashable, TreeValue {
    package var id: TaskID
    package var meta: Meta
    package var template: Shared<TaskTemplate>
    package var specVersion: Version
    package var service: ServiceID?
    package var slot: UInt64
    package var node: NodeID?
    package var name: String
    package var status = TaskStatus()
    package var desired = TaskState.running
    /// When the desired state was last set.
    package var desiredAt = Timestamp.zero
    package var cause = TaskCause.wanted
    /// How many times in a row the slot's task ended and was replaced, including this replacement;
    /// 0 for the first task.
    package var restarts: UInt32 = 0
    package var attachments: [TaskAttachment] = []
    package var genericResources: [GenericResource] = []
    /// What its node has to check before it starts the task.
    package var volumes: [VolumeClaim] = []
    package var jobIteration: Version?
    /// The earlier task of its slot for which its container was created; nil if it has its own.
    package var origin: TaskID?
    /// Whether a user has asked for a successor since it has ended.
    package var isRepeated = false
    /// When the task was first seen in each of its states, in order.
    package var times = StateTimes()
    package var reason: Reason?

    package var observed: TaskState { status.state }
    /// Whether the task only holds the address of a container outside of services.
    package var isAttachment: Bool {
        if case .attachment = template.value.spec.runtime { true } else { false }
    }
    /// Marks tasks that wait for addresses or for a node, so that they are found without a scan.
    package var marks: UInt8 {
        switch status.state {
        case .new: TreeMark.new.rawValue
        case .pending: TreeMark.pending.rawValue
        default: 0
        }
    }
    /// Whether the task holds its addresses and resources.
    package var isLive: Bool { !observed.isTerminal }

    /// Networks that the task is attached to or waits for.
    ///
    /// The ingress network counts only once it is attached.
    var heldNetworks: [NetworkID] {
        attachments.isEmpty ? template.value.networkIDs : attachments.map(\.network)
    }

    /// Whether both tasks are attached to, or wait for, the same networks.
    borrowing func holdsSameNetworks(as other: Shared<SwarmTask>) -> Bool {
        let held = attachments.isEmpty ? other.value.attachments : attachments
        if attachments.isEmpty == other.value.attachments.isEmpty {
            return attachments == other.value.attachments
        }
        return held.elementsEqual(template.value.networkIDs) { $0.network == $1 }
    }

    /// Whether nothing that concerns networks differs between the two versions of the task.
    borrowing func hasSamePlaces(as other: Shared<SwarmTask>?) -> Bool {
        guard let other else { return false }
        return status.state.isTerminal == other.value.status.state.isTerminal
            && node == other.value.node && attachments == other.value.attachments
    }

    package init(
        id: TaskID,
        meta: Meta,
        template: Shared<TaskTemplate>,
        specVersion: Version = .zero,
        service: ServiceID? = nil,
        slot: UInt64 = 0,
        node: NodeID? = nil,
        name: String = ""
    ) {
        self.id = id
        self.meta = meta
        self.template = template
        self.specVersion = specVersion
        self.service = service
        self.slot = slot
        self.node = node
        self.name = name
    }

    /// `service.slot.task`, or `service.node.task` if the slot is 0.
    package var displayName: String { name != "" ? name : name(with: id) }

    /// The task whose id is in the name and the labels of its container, and names its folders.
    package var containerTask: TaskID { origin ?? id }

    /// The name of its container at the engine.
    package var engineName: String { origin.map(name(with:)) ?? displayName }

    private func name(with id: TaskID) -> String {
        let service = template.value.serviceAnnotations.name
        let place = slot == 0 ? node?.description ?? "0" : String(slot)
        return "\(service).\(place).\(id)"
    }
}

/// Why the orchestrator created a task.
///
/// Snapshots store the numbers, so they are never reused.
package enum TaskCause: UInt8, Hashable, Sendable {
    /// The slot had no task before, or a user has asked to repeat its last one.
    case wanted = 0
    /// The previous task completed, or ended after it had run long enough.
    case ended = 1
    /// The previous task failed soon after its start, or before.
    case failed = 2
    /// The previous task's node is down or was removed.
    case nodeLost = 3
    case nodeDrained = 4
    /// The previous task has another spec.
    case updated = 5
    /// The previous task's node does not satisfy the service's constraints or lacks reserved
    /// resources.
    case misplaced = 6
    case rebalanced = 7
}

/// A task's last reported status.
package struct TaskStatus: Hashable, Sendable {
    package var time = Timestamp.zero
    package var state = TaskState.new
    package var message = ""
    package var error = ""
    package var container: ContainerStatus?
    /// Ports that the node chose.
    package var ports: [PortConfig] = []
    package var appliedBy: NodeID?
    package var appliedAt = Timestamp.zero

    package init() {}

    package init(state: TaskState, message: String = "", error: String = "") {
        self.state = state
        self.message = message
        self.error = error
    }
}

package struct ContainerStatus: Hashable, Sendable {
    package var id = ""
    package var pid: Int32 = 0
    package var exitCode: Int32 = 0
    /// Whether it has volumes without a name, which end with it.
    package var hasOwnVolumes = false

    package init() {}
}

package struct StateTime: Hashable, Sendable {
    package var state: TaskState
    package var time: Timestamp

    package init(state: TaskState, time: Timestamp) {
        self.state = state
        self.time = time
    }
}

/// An address with the prefix length of its block, such as `10.0.1.5/24`.
///
/// It is a host address, so host bits may be set.
package struct InterfaceAddress: Hashable, Sendable, CustomStringConvertible {
    package let address: IPAddress
    package let prefixBits: UInt8

    package init(_ address: IPAddress, prefixBits: Int) {
        self.address = address
        self.prefixBits = UInt8(prefixBits)
    }

    /// Returns nil if the text is not an address with a valid prefix length.
    package init?(_ text: some StringProtocol) {
        let parts = text.split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count == 2, let address = IPAddress(parts[0]), let bits = UInt8(parts[1]),
            CIDR(around: address, prefixBits: Int(bits)) != nil
        else { return nil }
        self.address = address
        prefixBits = bits
    }

    package var description: String {
        var bytes: [UInt8] = []
        append(to: &bytes)
        return String(decoding: bytes, as: UTF8.self)
    }

    /// Appends the text's bytes.
    ///
    /// A snapshot has very many of them.
    package func append(to bytes: inout [UInt8]) {
        switch address {
        case .v4(let address):
            for shift in [24, 16, 8, 0] as [UInt32] {
                Self.append(UInt8(truncatingIfNeeded: address.value >> shift), to: &bytes)
                bytes.append(shift == 0 ? 47 : 46)
            }
        case .v6(let address):
            bytes.append(contentsOf: address.description.utf8)
            bytes.append(47)
        }
        Self.append(prefixBits, to: &bytes)
    }

    /// Parses the text in `bytes`.
    package init?(bytes: ArraySlice<UInt8>) {
        guard bytes.contains(46), !bytes.contains(58) else {
            self.init(String(decoding: bytes, as: UTF8.self))
            return
        }
        var fields: (UInt32, Int, Int) = (0, 0, 0)
        var number = 0
        var digits = 0
        for byte in bytes {
            switch byte {
            case 48...57:
                number = number * 10 + Int(byte) - 48
                digits += 1
                guard digits <= 3, number <= 255, digits == 1 || number >= 10 else { return nil }
            case 46, 47:
                guard digits > 0, fields.1 < 4, (byte == 47) == (fields.1 == 3) else { return nil }
                fields.0 = fields.0 << 8 | UInt32(number)
                fields.1 += 1
                number = 0
                digits = 0
            default: return nil
            }
        }
        guard fields.1 == 4, digits > 0, number <= 32 else { return nil }
        self.init(.v4(IPv4Address(fields.0)), prefixBits: number)
    }

    private static func append(_ number: UInt8, to bytes: inout [UInt8]) {
        if number >= 100 { bytes.append(48 + number / 100) }
        if number >= 10 { bytes.append(48 + number / 10 % 10) }
        bytes.append(48 + number % 10)
    }
}

/// The attachment of a task or node to a network.
package struct TaskAttachment: Hashable, Sendable {
    package var network: NetworkID
    package var addresses: [InterfaceAddress]

    package init(network: NetworkID, addresses: [InterfaceAddress]) {
        self.network = network
        self.addresses = addresses
    }
}
