import Base
package import JSONWire
package import Node
import Overlay
import SwarmCore

/// The network namespace of a standalone container, as the engine describes it.
package struct ContainerNamespace: Sendable {
    private let container: JSONValue
    /// The user's part of `HostConfig`.
    package let settings: JSONValue

    /// `container`: from a list, or inspected.
    package init(_ container: JSONValue) {
        self.container = container
        settings = GateLabel.restore(container)["HostConfig"] ?? [:]
    }

    /// The engine's own networks that it is on, with their settings.
    var networks: [JSONMember] {
        (container["NetworkSettings"]?["Networks"]?.objectValue ?? []).filter { $0.key != "none" }
    }

    /// What the container needs of its node, without the ports that are still to be chosen.
    ///
    /// It has to be inspected. `isJoining`: whether it is about to join a network of the engine.
    package func setup(isJoining: Bool) -> StandaloneContainer.Setup {
        var setup = StandaloneContainer.Setup()
        let config = container["Config"]
        setup.name = String(container["Name"]?.stringValue?.drop { $0 == "/" } ?? "")
        setup.hostname = [config?["Hostname"], config?["Domainname"]]
            .compactMap { $0?.stringValue }.filter { $0 != "" }.joined(separator: ".")
        setup.servers = settings["Dns"].texts
        setup.extraHosts = settings["ExtraHosts"].texts
        setup.sysctls = settings["Sysctls"].keys
        setup.interfaceSettings = (settings["Sysctls"]?.objectValue ?? []).compactMap {
            KernelSetting(interfaceSysctl: $0.key, $0.value.stringValue ?? "")
        }
        setup.exposed = (config?["ExposedPorts"]).keys.sorted()
        let isRouted = isJoining || networks.contains { $0.value["Gateway"].isSet }
        setup.engineNetworks = isRouted ? .routed : networks.isEmpty ? .absent : .closed
        let hasOwnFile = GateLabel(of: container) == nil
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
