import Base
import Names
import Waiting

/// Services on networks that no swarm connects, and the containers that reach them.
///
/// For a data plane that leads virtual addresses to their backends in containers whose interfaces
/// another program has made.
struct HandmadeServices: Hashable, Sendable {
    /// A container whose sandbox is served.
    struct Client: Hashable, Sendable {
        /// The path of its network namespace.
        let namespace: String
        /// If two have the same virtual address, that of the first one counts.
        let networks: [DomainName]
    }

    /// By the names of their sandboxes.
    var clients: [String: Client] = [:]
    var backends: [DomainName: NetworkBackends] = [:]
}

extension ControlState {
    /// Keeps a board up to date with the services that were added by hand; nil ends that.
    mutating func follow(handmade board: Watched<HandmadeServices>?) {
        handmade = board
        showHandmade(registry.networks.keys)
    }

    /// Passes on which sandboxes there are, and derives the backends of some networks again.
    func showHandmade(_ networks: some Sequence<DomainName>) {
        guard let board = handmade else { return }
        var new = board.value
        new.clients = keeper.sandboxes.compactMapValues { hosted in
            let sandbox = hosted.sandbox
            let isOfSwarm = sandbox.networks.contains { gossip.tables.swarm.names[$0] != nil }
            if hosted.sockets == nil || isOfSwarm || sandbox.place.namespacePath.isEmpty {
                return nil
            }
            return .init(namespace: sandbox.place.namespacePath, networks: sandbox.networks)
        }
        for network in networks {
            let isOurs =
                registry.networks[network] != nil && gossip.tables.swarm.names[network] == nil
            new.backends[network] =
                isOurs
                ? NetworkBackends(in: network, of: registry, after: new.backends[network]) : nil
        }
        if new != board.value { board.publish(new) }
    }
}
