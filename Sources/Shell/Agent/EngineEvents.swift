import HTTPClient
import JSONWire
import SwarmCore

/// The engine's events about this node's containers.
struct EngineEvents {
    private var lines: JSONLines
    /// Running containers in which the kernel has killed a process.
    private var outOfMemory: Set<String> = []

    /// Returns once the engine sends events, so that none is missed from then on.
    init(_ engine: EngineClient, _ node: NodeID) async throws(EngineFault) {
        let filters: JSONValue = [
            "type": ["container"], "label": [.string("\(ContainerLabel.node)=\(node)")],
        ]
        let query = "?filters=" + EngineClient.escape(filters.description)
        lines = JSONLines(try await engine.open("GET", "/events" + query).call)
    }

    /// An event that matters to tasks.
    struct Event {
        enum Change {
            case created
            case exited(code: Int32, cause: String)
            case removed
            /// The container has to be inspected.
            case unclear
        }

        let container: Work.ListedContainer
        let change: Change
    }

    /// Nil once the engine ends its events.
    mutating func next() async throws(EngineFault) -> Event? {
        while let line = try await lines.next() {
            guard let action = line["Action"]?.stringValue, let actor = line["Actor"],
                let id = actor["ID"]?.stringValue, let attributes = actor["Attributes"],
                let container = EngineClient.listed(id, attributes)
            else { continue }
            switch action {
            case "create" where container.isNamed(attributes["name"]?.stringValue ?? ""):
                return Event(container: container, change: .created)
            case "oom": outOfMemory.insert(id)
            case "die":
                let code = attributes["exitCode"]?.stringValue.flatMap { Int32($0) } ?? -1
                let cause = outOfMemory.remove(id) == nil ? "" : "out of memory"
                return Event(container: container, change: .exited(code: code, cause: cause))
            // podman says `remove`.
            case "destroy", "remove":
                outOfMemory.remove(id)
                return Event(container: container, change: .removed)
            case _ where action.hasPrefix("health_status"):
                return Event(container: container, change: .unclear)
            default: break
            }
        }
        return nil
    }
}
