import SwarmCore

/// What the API can express and this build does not carry out yet.
///
/// A request for one of these is refused by name. When a feature arrives, its line goes.
enum Unsupported {
    struct Item<Spec>: Sendable {
        /// The flag of `docker` with the key of a compose file, or the member where there is none.
        let name: String
        let isAsked: @Sendable (Spec) -> Bool

        init(_ name: String, _ isAsked: @escaping @Sendable (Spec) -> Bool) {
            self.name = name
            self.isAsked = isAsked
        }
    }

    static let service: [Item<ServiceSpec>] = [
        Item("--publish protocol=sctp (ports: protocol)") {
            $0.ports.contains { $0.transport == .sctp }
        },
        Item("--credential-spec (credential_spec)") {
            $0.container.privileges?.credentialSpec != nil
        },
        Item("--isolation (isolation)") { $0.container.isolation != 0 },
        Item("--mount type=npipe (volumes: type)") { spec in
            spec.container.mounts.contains { $0.kind == .npipe }
        },
        Item("--mount type=cluster (volumes: type)") { spec in
            spec.container.mounts.contains { $0.kind == .cluster }
        },
    ]

    static let network: [Item<NetworkSpec>] = [
        Item("--ipv6 (enable_ipv6)") { $0.hasIPv6 },
        Item("--config-from for an overlay network") {
            $0.configFrom != nil && $0.driverName == "overlay"
        },
        Item("--ipam-driver (ipam: driver)") { ![nil, "default"].contains($0.ipam?.driver?.name) },
        Item("--ipam-opt (ipam: options)") { !($0.ipam?.driver?.options.isEmpty ?? true) },
    ]

    static let cluster: [Item<ClusterSpec>] = [
        Item("--external-ca without an https URL") { spec in
            spec.externalCAs.contains { !$0.url.hasPrefix("https://") }
        },
        Item("TaskDefaults.LogDriver") { $0.logDriver != nil },
    ]

    /// Throws: `DockerFault` that names everything in `spec` that cannot be carried out.
    static func check<Spec>(_ spec: Spec, _ items: [Item<Spec>]) throws(DockerFault) {
        let names = items.filter { $0.isAsked(spec) }.map(\.name)
        if !names.isEmpty { throw fault(names.joined(separator: ", ")) }
    }

    static func fault(_ what: String) -> DockerFault {
        DockerFault(501, "not supported yet: \(what); leave it out")
    }
}

extension ServiceSpec {
    fileprivate var container: ContainerSpec { task.container ?? ContainerSpec() }
}
