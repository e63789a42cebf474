package import Overlay
import Glibc

/// Where a node's networks are in the machine.
package struct DataPlaneSettings: Sendable {
    /// The path of the network namespace that the node's traffic leaves by.
    package let nodeNamespace: String
    /// The first part of the names of networks' namespaces.
    ///
    /// Two daemons on one machine need different ones.
    package let scope: String
    /// Whether other programs connect all containers.
    ///
    /// Then only the containers' packet filters are looked at and changed, and nothing of the node.
    package let isForeign: Bool

    /// `nodeNamespace`: nil for the one of this process.
    package init(
        nodeNamespace: String? = nil,
        scope: OverlayID? = nil,
        isForeign: Bool = false
    ) {
        self.nodeNamespace = nodeNamespace ?? "/proc/\(getpid())/ns/net"
        self.scope = scope?.description ?? "waggle"
        self.isForeign = isForeign
    }

    /// The table in each container's packet filter, which may have one of a swarm too.
    var filterTable: String { isForeign ? "waggle_foreign" : "waggle" }

    /// The node's table with the rules for frames from tunnels.
    var tunnelsTable: String { "waggle_tunnels_\(scope)" }

    /// The folder in which `ip netns` keeps names.
    static let folder = "/run/netns"

    /// The name that `ip netns` shows for a network's namespace.
    package func name(of network: OverlayID) -> String { "\(scope).\(network)" }

    func network(named name: String) -> OverlayID? {
        name.hasPrefix("\(scope).") ? OverlayID(String(name.dropFirst(scope.utf8.count + 1))) : nil
    }

    func path(of place: OverlayPlace) -> String {
        switch place {
        case .node: nodeNamespace
        case .network(let id): "\(Self.folder)/\(name(of: id))"
        case .container(let path): path.description
        }
    }
}
