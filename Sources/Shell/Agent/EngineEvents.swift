import Base
import HTTPClient
import JSONWire
import SwarmCore

/// The engine's events about this node's containers.
struct EngineEvents {
    private var lines: JSONLines
    private let node: JSONValue
    /// Running containers in which the kernel has killed a process.
    private var outOfMemory: Set<String> = []

    /// Returns once the engine sends events, so that none is missed from then on.
    init(_ engine: EngineClient, _ node: NodeID) async throws(EngineFault) {
        self.node = .string("\(node)")
        // Standalone containers may have no label.
        var filters: JSONValue = ["type": ["container"]]
        // Each health check causes three exec events, and dockerd drops events once 1,024 wait.
        // podman's filter has other names for them.
        if !engine.isPodman {
            filters["event"] = [
                "create", "start", "oom", "kill", "die", "destroy", "health_status", "pause",
                "unpause",
            ]
        }
        let query = "?filters=" + Percent.encode(filters.description)
        lines = JSONLines(try await engine.open("GET", "/events" + query).call)
    }

    /// An event that matters to this node.
    enum Event {
        enum Change {
            /// It was created or started.
            case appeared
            case exited(code: Int32, cause: String)
            case signalled(ContainerSignal)
            case removed
            /// The container has to be inspected.
            case unclear
        }

        case task(Work.ListedContainer, Change)
        /// Another container has started, has ended or was removed.
        case other(String)
        /// The health of another container has changed.
        case health(String)
    }

    /// Nil once the engine ends its events.
    mutating func next() async throws(EngineFault) -> Event? {
        while let line = try await lines.next() {
            guard let action = line["Action"]?.stringValue, let actor = line["Actor"],
                let id = actor["ID"]?.stringValue, let attributes = actor["Attributes"]
            else { continue }
            guard attributes[ContainerLabel.node] == node,
                let container = EngineClient.listed(id, attributes)
            else {
                if ["start", "die", "destroy", "remove"].contains(action) { return .other(id) }
                if action.hasPrefix("health_status") { return .health(id) }
                continue
            }
            switch action {
            case "create", "start":
                let name = attributes["name"]?.stringValue ?? ""
                return container.isNamed(name) ? .task(container, .appeared) : .other(id)
            case "oom": outOfMemory.insert(id)
            case "kill":
                // podman does not name the signal, which may be a harmless one.
                guard let signal = attributes["signal"]?.stringValue else { break }
                return .task(container, .signalled(ContainerSignal(signal)))
            case "die":
                let code = attributes["exitCode"]?.stringValue.flatMap { Int32($0) } ?? -1
                let cause = outOfMemory.remove(id) == nil ? "" : SwarmTask.outOfMemory
                return .task(container, .exited(code: code, cause: cause))
            // podman says `remove`.
            case "destroy", "remove":
                outOfMemory.remove(id)
                return .task(container, .removed)
            case "pause", "unpause": return .task(container, .unclear)
            case _ where action.hasPrefix("health_status"):
                return .task(container, .unclear)
            default: break
            }
        }
        return nil
    }
}
