import Base
import JSONWire
package import SwarmCore

/// A change of one of the swarm's objects or of a container's networks, as `docker events` shows it.
package struct SwarmEvent: Sendable {
    enum Action: String {
        case create, update, remove, connect, disconnect, start, die
    }

    /// Thousands of events may wait for a reader, and some names have no limit.
    private static let textBytesMax = 512

    /// Such as `service`.
    let kind: String
    let action: Action
    let id: String
    let name: String
    /// What is different, such as `replicas`, before and after an update.
    let differences: [(name: String, old: String, new: String)]
    let time: Timestamp
    /// The container that has joined or left a network.
    private var container: String?

    /// The labels of a project's slot.
    private var labels: Labels?

    var scope: String { container == nil && labels == nil ? "swarm" : "local" }

    /// A container of this node has joined a network of the swarm, or has left it.
    package init(_ network: Network, container: String, isConnected: Bool, at time: Timestamp) {
        (kind, action) = ("network", isConnected ? .connect : .disconnect)
        (id, name, differences) = ("\(network.id)", network.name, [])
        self.time = time
        self.container = container
    }

    /// The start and the end of a container in a project's slot.
    package static func ofSlots(
        _ change: Change,
        in state: ClusterState,
        at time: Timestamp
    ) -> [SwarmEvent] {
        guard let (slot, task, hasStarted, hasEnded) = state.slotEvent(for: change) else {
            return []
        }
        let entry = SlotDescription(slot, in: state)
        var end = SwarmEvent(.die, of: entry, at: time)
        end.labels?["exitCode"] = "\(task.status.container?.exitCode ?? 0)"
        return (hasStarted ? [SwarmEvent(.start, of: entry, at: time)] : [])
            + (hasEnded ? [end] : [])
    }

    private init(_ action: Action, of entry: SlotDescription, at time: Timestamp) {
        (kind, id, name, differences) = ("container", entry.slot.id, entry.slot.name, [])
        self.action = action
        self.time = time
        labels = entry.labels
        labels?["image"] = entry.image
    }

    /// Returns nil if the change is not shown.
    ///
    /// `time`: when the change was applied, which counts for a removal.
    package init?(
        _ change: Change,
        by calendar: SwarmCalendar = SwarmCalendar(),
        at time: Timestamp
    ) {
        switch change.content {
        case .node(let step): self.init(step, "node", calendar, at: time)
        case .service(let step):
            // The deploy of another service can add to its history, and a task to its memory.
            let (old, new) = (step.old?.value, step.new?.value)
            if old?.meta == new?.meta, old?.history != new?.history || old?.memory != new?.memory {
                return nil
            }
            self.init(step, "service", calendar, at: time)
        case .network(let step): self.init(step, "network", calendar, at: time)
        case .secret(let step):
            guard (step.new ?? step.old)?.value.project == nil else { return nil }
            self.init(step, "secret", calendar, at: time)
        case .config(let step): self.init(step, "config", calendar, at: time)
        case .cluster, .task, .home, .volume: return nil
        }
    }

    private init?<Object: EventObject>(
        _ step: Change.Step<Object>,
        _ kind: String,
        _ calendar: SwarmCalendar,
        at time: Timestamp
    ) {
        let old = step.old.flatMap { $0.value.hasEvents ? $0.value : nil }
        let new = step.new.flatMap { $0.value.hasEvents ? $0.value : nil }
        guard let object = new ?? old else { return nil }
        action = old == nil ? .create : new == nil ? .remove : .update
        self.kind = kind
        id = object.eventID
        name = object.eventName.clipped(to: Self.textBytesMax)
        self.time = new.map { calendar.date(at: $0.meta.updatedAt) } ?? time
        guard let old, let new else {
            differences = []
            return
        }
        let before = Dictionary(uniqueKeysWithValues: old.eventDetails)
        differences = new.eventDetails.compactMap { name, value in
            let earlier = before[name] ?? ""
            return earlier == value
                ? nil
                : (
                    name, earlier.clipped(to: Self.textBytesMax),
                    value.clipped(to: Self.textBytesMax)
                )
        }
    }

    var attributes: [(name: String, value: String)] {
        var attributes = [(name: "name", value: name)]
        for entry in labels?.entries ?? [] where entry.key != "name" {
            attributes.append((entry.key, entry.value))
        }
        if let container { attributes += [("container", container), ("type", "overlay")] }
        for (name, old, new) in differences {
            attributes.append(("\(name).new", new))
            if old != "" { attributes.append(("\(name).old", old)) }
        }
        return attributes
    }

    var json: JSONValue {
        var json: JSONValue = [
            "Type": .string(kind), "Action": .string(action.rawValue),
            "Actor": [
                "ID": .string(id),
                "Attributes": .object(attributes.map { JSONMember($0.name, .string($0.value)) }),
            ],
            "scope": .string(scope), "time": .integer(time.nanoseconds / 1_000_000_000),
            "timeNano": .integer(time.nanoseconds),
        ]
        // Compose 2 reads the older fields.
        if labels != nil { (json["status"], json["id"]) = (json["Action"], .string(id)) }
        return json
    }
}

/// What `docker events` shows of an object.
private protocol EventObject: Hashable, Sendable {
    var meta: Meta { get }
    var eventID: String { get }
    var eventName: String { get }
    /// Whether users see the object; it may still exist after its removal.
    var hasEvents: Bool { get }
    /// Values whose changes are named.
    var eventDetails: [(String, String)] { get }
}

extension EventObject {
    fileprivate var hasEvents: Bool { true }
    fileprivate var eventDetails: [(String, String)] { [] }
}

extension Node: EventObject {
    fileprivate var eventID: String { "\(id)" }
    fileprivate var eventName: String { hostname }
    fileprivate var eventDetails: [(String, String)] {
        [
            ("availability", Names.availability.name(spec.availability)),
            ("role", Names.role.name(role)),
            ("state", Names.nodeState.name(status.state)),
        ]
    }
}

extension Service: EventObject {
    fileprivate var eventID: String { "\(id)" }
    fileprivate var eventName: String { name }
    fileprivate var hasEvents: Bool { isShown }
    fileprivate var eventDetails: [(String, String)] {
        var details = [("image", spec.task.container?.image ?? "")]
        if case .replicated(let replicas) = spec.mode {
            details.append(("replicas", "\(replicas)"))
        }
        if let state = updateStatus?.state {
            details.append(("updatestate", Names.updateState.name(state)))
        }
        return details
    }
}

extension Network: EventObject {
    fileprivate var eventID: String { "\(id)" }
    fileprivate var eventName: String { name }
    fileprivate var hasEvents: Bool { !isPendingDelete }
}

extension Secret: EventObject {
    fileprivate var eventID: String { "\(id)" }
    fileprivate var eventName: String { spec.annotations.name }
}

extension Config: EventObject {
    fileprivate var eventID: String { "\(id)" }
    fileprivate var eventName: String { spec.annotations.name }
}
