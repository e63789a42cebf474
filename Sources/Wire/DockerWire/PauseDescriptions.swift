import Base
package import JSONWire
package import Node
import Overlay
package import SwarmCore

/// Hides each `PauseContainer`, and shows what it has as part of its user's container.
extension LocalContainers {
    /// Who is meant by a name in a request.
    package enum Resolution: Hashable, Sendable {
        /// The engine knows the container by that name, if there is one.
        case unchanged
        case container(String)
        /// A pause container whose task or standalone container was removed.
        case hidden
    }

    /// Programs find their own container by its hostname, or by the id in `/proc/self/mountinfo`.
    package func resolve(_ name: String) -> Resolution {
        guard name.utf8.count >= Self.shortID else { return .unchanged }
        // Unordered: 12 digits identify one container.
        let pause = pauses[name] ?? pauses.first { $0.key.hasPrefix(name) }?.value
        if let task = pause ?? PauseContainer.task(named: name) {
            return user(of: task).map { .container($0.id) } ?? .hidden
        }
        guard name.utf8.count == Self.shortID,
            // Unordered: 12 characters identify one task.
            let task = pauses.values.first(where: { PauseContainer.hostname(of: $0) == name })
        else { return .unchanged }
        return user(of: task).map { .container($0.id) } ?? .unchanged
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
        ContainerReferences.replacing(in: body) {
            if case .container(let id) = resolve($0) { id } else { nil }
        }
    }

    /// Whether a container, listed or inspected, only holds a network namespace.
    package static func isPause(_ container: JSONValue) -> Bool {
        container.containerLabels?[PauseContainer.label] != nil
    }

    /// The id or name of a container's pause container, if `describe` needs that one.
    package func pause(of container: JSONValue) -> String? {
        guard let task = task(of: container) else { return record(of: container)?.pause }
        return !Self.joinsPause(container) || assignment.engineNetworks(of: task).isEmpty
            ? nil : PauseContainer.name(of: task.id)
    }

    private static func joinsPause(_ container: JSONValue) -> Bool {
        container["HostConfig"]?["NetworkMode"]?.stringValue?.hasPrefix("container:") == true
    }

    /// An inspected container with those of its user's settings that its pause container has.
    func withSettings(of pause: JSONValue?, _ container: JSONValue) -> JSONValue {
        let spec = task(of: container).flatMap { task in
            pauses.values.contains(task.id) ? task.template.value.spec.container : nil
        }
        guard let moved = pause.map({ ContainerNamespace($0).settings }) ?? spec?.namespaceSettings
        else { return container }
        var (container, host) = (container, container["HostConfig"] ?? [:])
        for key in [
            "Dns", "DnsSearch", "DnsOptions", "ExtraHosts", "PortBindings", "PublishAllPorts",
        ] {
            host[key] = moved[key] ?? host[key]
        }
        let sysctls = [host, moved].flatMap { $0["Sysctls"]?.objectValue ?? [] }
        if !sysctls.isEmpty { host["Sysctls"] = .object(sysctls) }
        container["HostConfig"] = host
        for key in ["Hostname", "Domainname"] {
            if let name = pause?["Config"]?[key] { container["Config"]?[key] = name }
        }
        return container
    }

    // MARK: Replies of the engine

    /// Returns nil for an event that only concerns a pause container.
    func withoutPause(event: JSONValue) -> JSONValue? {
        let attributes = event["Actor"]?["Attributes"]
        if attributes?[PauseContainer.label] != nil { return nil }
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
    func withoutPauses(network: JSONValue) -> JSONValue {
        guard let members = network["Containers"]?.objectValue else { return network }
        let isNone = network["Name"] == "none"
        var network = network
        network["Containers"] = .object(
            members.compactMap { member in
                let name = member.value["Name"]?.stringValue ?? ""
                guard let task = PauseContainer.task(named: name) else { return member }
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
}

extension ContainerSpec {
    /// What a task's pause container has of its `HostConfig`.
    fileprivate var namespaceSettings: JSONValue {
        let own = sysctls.entries.filter { $0.key.hasPrefix("net.") }
        var settings: JSONValue = [
            "Sysctls": .object(own.map { JSONMember($0.key, .string($0.value)) })
        ]
        let lists = [
            ("Dns", dns?.nameservers), ("DnsSearch", dns?.search), ("DnsOptions", dns?.options),
            ("ExtraHosts", extraHosts),
        ]
        for case (let key, let list?) in lists where !list.isEmpty {
            settings[key] = .strings(list)
        }
        return settings
    }
}

/// The pause container of a standalone container has the user's settings in a label. In the first
/// format of that label, it also has the container's one network.
extension ContainerNamespace {
    private static func label(of pause: JSONValue) -> JSONValue? {
        let text = pause.containerLabels?[PauseContainer.standaloneLabel]?.stringValue
        return text.flatMap { try? JSONValue(parsing: $0, limits: .request) }
    }

    /// Returns nil for any other container.
    static func settings(ofPause pause: JSONValue) -> JSONValue? {
        guard let label = label(of: pause), label["network"] != nil else { return label(of: pause) }
        var (settings, ports) = (pause["HostConfig"] ?? [:], ContainerPorts())
        for port in label["ports"].texts.compactMap({ PortConfig(argument: $0) }) {
            ports.published[port.onNode] = UInt16(clamping: port.target)
        }
        settings["Dns"] = label["servers"]
        settings["PortBindings"] = ports.bindings
        return settings
    }

    /// Whether its label has the first format; it cannot join networks of the engine.
    package var hasFirstFormat: Bool { Self.label(of: owner)?["network"] != nil }

    /// The record of a container whose label has the first format; nil for all others.
    ///
    /// The name of its pause container has the task by which managers know it.
    package func migrated(_ container: String, id: TaskID) -> StandaloneContainer? {
        guard let earlier = Self.label(of: owner), let network = earlier["network"]?.stringValue
        else { return nil }
        var record = StandaloneContainer(id: id, container: container)
        record.pause = owner["Id"]?.stringValue
        var connection = StandaloneContainer.Connection(task: id, network: network)
        connection.address = earlier["address"]?.stringValue ?? ""
        connection.aliases = earlier["aliases"].texts
        (record.mode, record.connections) = (network, [connection])
        return record
    }
}

extension PortConfig {
    /// Reads `8080:80/tcp`, as earlier versions gave it to a pause container; nil for anything else.
    package init?(argument: String) {
        let parts = argument.split(omittingEmptySubsequences: false) { ":/".contains($0) }
        guard parts.count == 3, let published = UInt16(parts[0]), let target = UInt16(parts[1]),
            target > 0, let transport = Names.transport.value(String(parts[2]))
        else { return nil }
        self.init(
            target: UInt32(target),
            published: UInt32(published),
            transport: transport,
            mode: .host
        )
    }
}
