package import JSONWire
package import Node
package import SwarmCore

/// What this node knows of its containers and the engine does not.
///
/// The engine sees a container that has joined a pause container's namespace. Users see one
/// container with its networks and ports, in each list, inspection and event.
package struct LocalContainers: Sendable {
    /// Who is meant by a name in a request.
    package enum Resolution: Hashable, Sendable {
        /// The engine knows the container by that name, if there is one.
        case unchanged
        case container(String)
        /// A pause container whose user is gone or not created yet.
        case hidden
    }

    /// The length of an id as `docker` prints it.
    static let shortID = 12

    package var assignment = Assignment()
    /// By the ids of the users' containers.
    package var standalone: [String: StandaloneContainer] = [:]
    /// The tasks of current and recent pause containers, by their ids.
    package var pauses: [String: TaskID] = [:]

    package init() {}

    /// Programs find their own container by its hostname, or by the id in `/proc/self/mountinfo`.
    package func resolve(_ name: String) -> Resolution {
        guard name.utf8.count >= Self.shortID else { return .unchanged }
        // Unordered: ids do not share so many digits.
        let pause = pauses[name] ?? pauses.first { $0.key.hasPrefix(name) }?.value
        if let task = pause ?? Work.task(ofNetworkContainer: name) {
            return user(of: task).map { .container($0.id) } ?? .hidden
        }
        guard name.utf8.count == Self.shortID,
            let task = assignment.tasks.first(where: { $0.value.defaultHostname == name })
        else { return .unchanged }
        return user(of: task.key).map { .container($0.id) } ?? .unchanged
    }

    /// The container that joins a task's pause container; its id is a name until it is known.
    private func user(of id: TaskID) -> (id: String, name: String)? {
        // Unordered: at most one has the id.
        if let own = standalone.values.first(where: { $0.id == id }) {
            return (own.container, own.setup.name)
        }
        guard let task = assignment.tasks[id], !task.isAttachment else { return nil }
        return (task.status.container?.id ?? task.displayName, task.displayName)
    }

    /// The body of `containers/create` with the containers that it refers to resolved.
    package func resolving(in body: JSONValue) -> JSONValue {
        func resolved(_ text: String, at place: Int) -> String {
            var parts = text.split(separator: ":", omittingEmptySubsequences: false).map {
                String($0)
            }
            guard place < parts.count, case .container(let id) = resolve(parts[place]) else {
                return text
            }
            parts[place] = id
            return parts.joined(separator: ":")
        }
        guard var host = body["HostConfig"] else { return body }
        for key in ["NetworkMode", "PidMode", "IpcMode"] {
            if let mode = host[key]?.stringValue { host[key] = .string(resolved(mode, at: 1)) }
        }
        if host["VolumesFrom"].isSet {
            host["VolumesFrom"] = .strings(host["VolumesFrom"].texts.map { resolved($0, at: 0) })
        }
        var body = body
        body["HostConfig"] = host
        return body
    }

    /// Whether a container, listed or inspected, only holds a network namespace.
    package static func isPause(_ container: JSONValue) -> Bool {
        container.containerLabels?[ContainerLabel.network] != nil
    }

    // MARK: Other replies of the engine

    /// One of the engine's events as users see it; nil if they do not.
    package func describe(event: JSONValue) -> JSONValue? {
        let attributes = event["Actor"]?["Attributes"]
        if attributes?[ContainerLabel.network] != nil { return nil }
        guard let task = attributes?["container"]?.stringValue.flatMap({ pauses[$0] }) else {
            return event
        }
        // A task's networks have events of their own.
        guard attributes?["name"] != "none", let user = user(of: task) else { return nil }
        var event = event
        event["Actor"]?["Attributes"]?["container"] = .string(user.id)
        return event
    }

    /// One of the engine's networks, with users' containers in place of their pause containers.
    func describe(network: JSONValue) -> JSONValue {
        guard let members = network["Containers"]?.objectValue else { return network }
        let isNone = network["Name"] == "none"
        var network = network
        network["Containers"] = .object(
            members.compactMap { member in
                let name = member.value["Name"]?.stringValue ?? ""
                guard let task = Work.task(ofNetworkContainer: name) else { return member }
                guard !isNone, let user = user(of: task) else { return nil }
                var endpoint = member.value
                endpoint["Name"] = .string(user.name)
                return JSONMember(user.id, endpoint)
            }
        )
        return network
    }

    /// The reply to `docker info` without these pause containers in its counts.
    package static func describe(info: JSONValue, without hidden: [JSONValue]) -> JSONValue {
        var info = info
        for pause in hidden {
            let state = ["running": "Running", "paused": "Paused"][
                pause["State"]?.stringValue ?? ""
            ]
            for key in ["Containers", "Containers\(state ?? "Stopped")"] {
                if let count = info[key]?.intValue { info[key] = .integer(max(0, count - 1)) }
            }
        }
        return info
    }

    /// The member `networks` of a container's statistics, from its `/proc/PID/net/dev`.
    package static func traffic(_ table: String) -> JSONValue {
        let columns = [
            ("rx_bytes", 1), ("rx_packets", 2), ("rx_errors", 3), ("rx_dropped", 4),
            ("tx_bytes", 9), ("tx_packets", 10), ("tx_errors", 11), ("tx_dropped", 12),
        ]
        let rows = table.split(separator: "\n").map { $0.split { $0 == " " || $0 == ":" } }
        return .object(
            rows.filter { $0.count == 17 && ["eth", "swarm"].contains(where: $0[0].hasPrefix) }
                .map { row in
                    let counts = columns.map { JSONMember($0, .integer(UInt64(row[$1]) ?? 0)) }
                    return JSONMember(String(row[0]), .object(counts))
                }
        )
    }
}

extension JSONValue {
    /// The labels of a container, listed or inspected; podman's lists have a `Config` of null.
    var containerLabels: JSONValue? { self["Config"]?["Labels"] ?? self["Labels"] }
}
