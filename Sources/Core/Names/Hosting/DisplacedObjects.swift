import Base

/// The sandboxes and endpoints of commands that are not in use, because they clash with the configuration file.
///
/// The file wins, so that nothing that a command has stored stops a start or a reload. They stay
/// stored, and return at the first start or reload without that clash.
package struct DisplacedObjects: Sendable {
    /// One of them, for a node's list of problems.
    package struct Entry: Hashable, Sendable {
        /// `sandbox` or `endpoint`, as in the commands.
        package let kind: String
        /// Its name or id.
        package let name: String
        package let reason: String
    }

    private(set) var sandboxesByName: [String: (value: Sandbox, reason: String)] = [:]
    private(set) var endpointsByID: [String: (value: Endpoint, reason: String)] = [:]

    /// Begins without any.
    package init() {}

    /// The sandboxes by name, and then the endpoints by id.
    package var entries: [Entry] {
        sandboxesByName.sorted { $0.key < $1.key }.map {
            Entry(kind: "sandbox", name: $0, reason: $1.reason)
        }
            + endpointsByID.sorted { $0.key < $1.key }.map {
                Entry(kind: "endpoint", name: $0, reason: $1.reason)
            }
    }

    /// The changes that add them, which the log has to keep.
    package var changes: [Change] {
        sandboxesByName.sorted { $0.key < $1.key }.map { .addSandbox($1.value) }
            + endpointsByID.sorted { $0.key < $1.key }.map { .addEndpoints([$1.value]) }
    }

    /// Whether a change removes one of them.
    package func isRemoved(by change: Change) -> Bool {
        switch change {
        case .removeSandbox(let name): sandboxesByName[name] != nil
        case .removeEndpoint(let id): endpointsByID[id] != nil
        default: false
        }
    }

    /// Follows a command that removes one of them, or adds another under its name.
    package mutating func take(_ change: Change) {
        switch change {
        case .addSandbox(let sandbox): sandboxesByName[sandbox.name] = nil
        case .removeSandbox(let name):
            sandboxesByName[name] = nil
            endpointsByID = endpointsByID.filter { $0.value.value.tie != .sandbox(name) }
        case .addEndpoints(let list) where !endpointsByID.isEmpty:
            for endpoint in list { endpointsByID[endpoint.id] = nil }
        case .removeEndpoint(let id): endpointsByID[id] = nil
        default: break
        }
    }

    /// Forgets those that were tied to a process that has ended.
    package mutating func forgetEnded(isAlive: (_ pid: Int32, _ startTime: UInt64) -> Bool) {
        for (name, sandbox) in sandboxesByName.sorted(by: { $0.key < $1.key }) {
            if case .process(let pid, let startTime, _) = sandbox.value.place,
                !isAlive(pid, startTime)
            {
                take(.removeSandbox(name))
            }
        }
        endpointsByID = endpointsByID.filter {
            guard case .process(let pid, let startTime) = $0.value.value.tie else { return true }
            return isAlive(pid, startTime)
        }
    }

    mutating func add(_ sandbox: Sandbox, because reason: String) {
        sandboxesByName[sandbox.name] = (sandbox, reason)
    }

    mutating func add(_ endpoint: Endpoint, because reason: String) {
        endpointsByID[endpoint.id] = (endpoint, reason)
    }
}
