import Base
package import JSONWire
package import Node
import Overlay
import SwarmCore

/// The network namespace of a standalone container, as the engine describes the container that has it.
package struct ContainerNamespace: Sendable {
    let owner: JSONValue
    /// The user's part of `HostConfig`.
    package let settings: JSONValue

    /// `owner`: the user's container or its `PauseContainer`, from a list or inspected.
    package init(_ owner: JSONValue) {
        self.owner = owner
        settings = Self.settings(ofPause: owner) ?? GateLabel.restore(owner)["HostConfig"] ?? [:]
    }

    /// The engine's own networks that it is on, with their settings.
    var networks: [JSONMember] {
        (owner["NetworkSettings"]?["Networks"]?.objectValue ?? []).filter { $0.key != "none" }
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
        setup.extraHosts = settings["ExtraHosts"].texts
        setup.sysctls = settings["Sysctls"].keys
        setup.interfaceSettings = (settings["Sysctls"]?.objectValue ?? []).compactMap {
            KernelSetting(interfaceSysctl: $0.key, $0.value.stringValue ?? "")
        }
        let exposed = [config, container["Config"]].flatMap { ($0?["ExposedPorts"]).keys }
        setup.exposed = Set(exposed).sorted()
        let isRouted = isJoining || networks.contains { $0.value["Gateway"].isSet }
        setup.engineNetworks = isRouted ? .routed : networks.isEmpty ? .absent : .closed
        let hasOwnFile = owner["Id"] == container["Id"] && GateLabel(of: container) == nil
        // Such a file has to be dockerd's again before it starts its resolver; other containers keep
        // their upstreams until that answers.
        setup.hasEngineResolver =
            isJoining && hasOwnFile || networks.contains { $0.key != "bridge" }
        if hasOwnFile, !setup.hasEngineResolver {
            setup.resolvConf = container["ResolvConfPath"]?.stringValue.flatMap {
                $0 == "" ? nil : $0
            }
        }
        return setup
    }
}
