import Base
package import JSONWire
import Node
import Overlay
package import SwarmCore

/// The one description of a container, from which lists and inspections take their parts.
extension LocalContainers {
    private struct Description {
        var mode: String?
        var networks: [JSONMember] = []
        var labels: [JSONMember] = []
        /// Nil if the engine publishes them.
        var ports: ContainerPorts?
    }

    /// Whether the container, listed or inspected, has interfaces that the engine does not know.
    package func knows(_ container: JSONValue) -> Bool {
        record(of: container) != nil || task(of: container).map { !assignment.isOnHost($0) } == true
    }

    /// The reply to `docker system df`; API 1.52 has moved its containers to `ContainerUsage`.
    package static func describe(usage: JSONValue) -> JSONValue {
        var usage = usage
        if let all = usage["Containers"]?.arrayValue {
            usage["Containers"] = .array(all.map(\.restored))
        }
        if let all = usage["ContainerUsage"]?["Items"]?.arrayValue {
            usage["ContainerUsage"]?["Items"] = .array(all.map(\.restored))
        }
        return usage
    }

    /// An entry of `docker ps`; `exposed`: the ports of its image.
    func describe(listed container: JSONValue, exposed: [String]) -> JSONValue {
        var container = container.restored
        let state = container["State"]?.stringValue ?? ""
        let isRunning = ["running", "paused"].contains(state)
        guard var own = description(of: container, isRunning: isRunning) else {
            return container
        }
        own.ports?.exposed += exposed
        let ports = own.ports?.listed ?? container["Ports"]
        container["Ports"] = isRunning ? ports : []
        for label in own.labels { container["Labels"]?[label.key] = label.value }
        container["NetworkSettings"] = ["Networks": .object(own.networks)]
        if let mode = own.mode { container["HostConfig"]?["NetworkMode"] = .string(mode) }
        return container
    }

    /// The reply to `docker inspect`.
    package func describe(inspected container: JSONValue) -> JSONValue {
        var container = container.restored
        let isRunning = container["State"]?["Running"] == true
        guard var own = description(of: container, isRunning: isRunning) else {
            return container
        }
        var (config, host) = (container["Config"] ?? [:], container["HostConfig"] ?? [:])
        var settings = container["NetworkSettings"] ?? [:]
        let exposed = config["ExposedPorts"].keys
        own.ports?.exposed += exposed
        let all = own.ports ?? ContainerPorts(exposed: exposed)
        if all.exposedJSON != [:] { config["ExposedPorts"] = all.exposedJSON }
        if let ports = own.ports { settings["Ports"] = isRunning ? ports.bindings : [:] }
        settings["Networks"] = .object(own.networks)
        if let mode = own.mode { host["NetworkMode"] = .string(mode) }
        if let task = task(of: container) { host["PortBindings"] = task.portBindings }
        for label in own.labels { config["Labels"]?[label.key] = label.value }
        container["Config"] = config
        container["HostConfig"] = host
        container["NetworkSettings"] = settings
        return container
    }

    func record(of container: JSONValue) -> StandaloneContainer? {
        container["Id"]?.stringValue.flatMap { standalone[$0] }
    }

    /// The current task of a container, listed or inspected.
    package func task(of container: JSONValue) -> SwarmTask? {
        guard let task = task(labelled: container.containerLabels) else { return nil }
        // `docker commit` copies labels to an image, and so to other containers.
        let names = container["Names"].texts + [container["Name"]?.stringValue ?? ""]
        return names.contains("/\(task.engineName)") ? task : nil
    }

    /// The engine's labels name the first task of a container.
    func task(labelled labels: JSONValue?) -> SwarmTask? {
        guard let first = labels?[ContainerLabel.task]?.stringValue.flatMap({ TaskID($0) }) else {
            return nil
        }
        let all = assignment.tasks(inContainerOf: first)
        return all.count < 2 ? all.first : TaskName.current(among: all) ?? all.first
    }

    private func description(
        of container: JSONValue,
        isRunning: Bool
    ) -> Description? {
        let id = container["Id"]?.stringValue ?? ""
        var own = Description()
        if let task = task(of: container) {
            own.mode = assignment.isOnHost(task) ? "host" : "bridge"
            let project = ProjectContainer(task, in: assignment)
            own.labels = (project?.labels ?? []) + task.currentLabels
            own.ports = ContainerPorts(exposed: project?.exposed ?? [])
            for port in task.status.ports {
                own.ports?.published[port.onNode] = UInt16(clamping: port.target)
            }
            let hostname = container["Config"]?["Hostname"]?.stringValue ?? ""
            for place in task.attachments {
                guard let name = assignment.networks[place.network]?.name else { continue }
                // A proxy takes the first network, and is not on that of the routing mesh.
                if project != nil, assignment.networks[place.network]?.spec.isIngress == true {
                    continue
                }
                var endpoint = Self.endpoint(
                    "\(place.network)",
                    isRunning ? place : nil,
                    of: task.id
                )
                endpoint["DNSNames"] = Self.names([task.engineName, Self.short(id), hostname])
                let local = container["NetworkSettings"]?["Networks"]?[name]
                own.networks.append(
                    JSONMember(name, assignment.isOnHost(task) ? endpoint : local ?? endpoint)
                )
            }
        } else if let record = standalone[id] {
            own = description(
                of: record,
                ContainerNamespace(container),
                isRunning: isRunning
            )
        } else {
            return nil
        }
        own.networks.sort { $0.key < $1.key }
        return own
    }

    private func description(
        of record: StandaloneContainer,
        _ namespace: ContainerNamespace,
        isRunning: Bool
    ) -> Description {
        let (setup, short) = (record.setup, Self.short(record.container))
        var own = Description(mode: record.hasGate ? record.mode : nil)
        if setup.engineNetworks != .routed {
            own.ports = ContainerPorts(exposed: setup.exposed, published: setup.published)
        }
        own.networks = namespace.networks
        for connection in record.connections {
            let place = isRunning ? assignment.attachment(of: connection) : nil
            var endpoint = Self.endpoint(connection.networkID, place, of: record.id)
            endpoint["IPAMConfig"] =
                connection.address == "" ? .null : ["IPv4Address": .string(connection.address)]
            // docker-compose 1 reconnects a container that lacks its short id.
            endpoint["Aliases"] = Self.names(connection.aliases + [short])
            endpoint["DNSNames"] = Self.names(
                [setup.name] + connection.aliases + [short, setup.hostname]
            )
            own.networks.append(JSONMember(connection.network, endpoint))
        }
        return own
    }

    private static func short(_ id: String) -> String { String(id.prefix(shortID)) }

    /// Without empty and repeated ones.
    private static func names(_ all: [String]) -> JSONValue {
        var seen: Set = [""]
        return .strings(all.filter { seen.insert($0).inserted })
    }

    /// `place`: nil for a container that does not run.
    static func endpoint(
        _ network: String,
        _ place: TaskAttachment?,
        of task: TaskID
    ) -> JSONValue {
        let address = place?.addresses.first
        let text = JSONValue.string(address.map { "\($0.address)" } ?? "")
        return [
            "IPAMConfig": address == nil ? .null : ["IPv4Address": text], "Links": nil,
            "Aliases": nil, "MacAddress": .string(address?.address.hardwareText ?? ""),
            "DriverOpts": nil, "NetworkID": .string(network),
            "EndpointID": .string(address == nil ? "" : "\(task).\(network)"), "Gateway": "",
            "IPAddress": text, "IPPrefixLen": .integer(address?.prefixBits ?? 0), "IPv6Gateway": "",
            "GlobalIPv6Address": "", "GlobalIPv6PrefixLen": 0,
        ]
    }

    /// The running containers on a network of the swarm, by their ids; nil without any.
    func members(of network: NetworkID) -> JSONValue? {
        let members = assignment.tasks.compactMap { id, task -> JSONMember? in
            guard (.starting ... .running).contains(task.observed),
                let address = task.attachments.first(where: { $0.network == network })?.addresses
                    .first,
                let container = task.status.container?.id, container != ""
            else { return nil }
            let own = task.isAttachment ? standalone[container] : nil
            let member: JSONValue = [
                "Name": .string(
                    task.isAttachment ? own?.setup.name ?? container : task.engineName
                ),
                "EndpointID": .string("\(own?.id ?? id).\(network)"),
                "MacAddress": .string(address.address.hardwareText),
                "IPv4Address": .string("\(address)"), "IPv6Address": "",
            ]
            return JSONMember(container, member)
        }
        return members.isEmpty ? nil : .object(members)
    }
}

extension SwarmTask {
    /// The labels that users see in place of those of its container's first task.
    var currentLabels: [JSONMember] {
        guard origin != nil else { return [] }
        return [
            JSONMember(ContainerLabel.task, .string("\(id)")),
            JSONMember(ContainerLabel.taskName, .string(displayName)),
        ]
    }

    /// Its ports in host mode, as `HostConfig` has them.
    fileprivate var portBindings: JSONValue {
        var bindings: JSONValue = [:]
        for port in template.value.endpoint.ports where port.mode == .host {
            let key = "\(port.target)/\(Names.transport.name(port.transport))"
            let binding: JSONValue = ["HostIp": "", "HostPort": .string("\(port.published)")]
            bindings[key] = .array((bindings[key]?.arrayValue ?? []) + [binding])
        }
        return bindings
    }
}

extension IPAddress {
    /// The hardware address that follows from an IPv4 address.
    fileprivate var hardwareText: String {
        guard case .v4(let address) = self else { return "" }
        return "\(HardwareAddress(of: address))"
    }
}
