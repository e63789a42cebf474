import Base
package import JSONWire
package import Node
import Overlay
package import SwarmCore

/// The network namespace of a standalone container, as the engine describes the container that has
/// it: the pause container, or else the user's.
package struct ContainerNamespace: Sendable {
    let owner: JSONValue
    /// The user's part of `HostConfig`.
    package let settings: JSONValue
    /// The label of a pause container that an earlier version has created.
    private let earlier: JSONValue?

    /// `owner`: from a list, or inspected.
    package init(_ owner: JSONValue) {
        self.owner = owner
        let label = owner.containerLabels?[ContainerLabel.standalone]?.stringValue
        let stored = label.flatMap { try? JSONValue(parsing: $0, limits: .request) }
        earlier = stored?["network"] == nil ? nil : stored
        guard let earlier else {
            settings = stored ?? owner["HostConfig"] ?? [:]
            return
        }
        var (settings, ports) = (owner["HostConfig"] ?? [:], ContainerPorts())
        for port in earlier["ports"].texts.compactMap({ PortConfig(argument: $0) }) {
            ports.published[port.onNode] = UInt16(clamping: port.target)
        }
        settings["Dns"] = earlier["servers"]
        settings["PortBindings"] = ports.bindings
        self.settings = settings
    }

    /// Whether an earlier version has created it; it cannot join networks of the engine.
    package var isFromEarlierVersion: Bool { earlier != nil }

    /// The engine's own networks that it is on, with their settings.
    var networks: [JSONMember] {
        (owner["NetworkSettings"]?["Networks"]?.objectValue ?? []).filter { $0.key != "none" }
    }

    /// The record of a container that an earlier version has created; nil for all others.
    ///
    /// The name of its pause container has the task by which managers know it.
    package func migrated(_ container: String, id: TaskID) -> StandaloneContainer? {
        guard let earlier, let network = earlier["network"]?.stringValue else { return nil }
        var record = StandaloneContainer(
            id: id,
            container: container,
            pause: owner["Id"]?.stringValue
        )
        var connection = StandaloneContainer.Connection(task: id, network: network)
        connection.address = earlier["address"]?.stringValue ?? ""
        connection.aliases = earlier["aliases"].texts
        (record.mode, record.connections) = (network, [connection])
        return record
    }

    /// What the container needs of its node, without the ports that are still to be chosen.
    ///
    /// `container`: inspected. `isJoining`: whether it is about to join a network of the engine.
    package func setup(of container: JSONValue, isJoining: Bool) -> StandaloneContainer.Setup {
        var setup = StandaloneContainer.Setup()
        let config = owner["Config"]
        setup.name = String(container["Name"]?.stringValue?.drop { $0 == "/" } ?? "")
        setup.hostname = [config?["Hostname"], config?["Domainname"]]
            .compactMap { $0?.stringValue }.filter { $0 != "" }.joined(separator: ".")
        setup.servers = settings["Dns"].texts
        setup.sysctls = settings["Sysctls"].keys
        let exposed = [config, container["Config"]].flatMap { ($0?["ExposedPorts"]).keys }
        setup.exposed = Set(exposed).sorted()
        let isRouted = isJoining || networks.contains { $0.value["Gateway"].isSet }
        setup.engineNetworks = isRouted ? .routed : networks.isEmpty ? .absent : .closed
        setup.hasEngineResolver = isJoining || networks.contains { $0.key != "bridge" }
        if owner["Id"] == container["Id"], !setup.hasEngineResolver {
            setup.resolvConf = container["ResolvConfPath"]?.stringValue.flatMap {
                $0 == "" ? nil : $0
            }
        }
        return setup
    }
}
