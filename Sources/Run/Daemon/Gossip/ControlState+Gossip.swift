import Base
import HTTPAPI
import LinuxSystem
import Names

/// The control thread's part in the gossip cluster.
extension ControlState {
    /// Begins to announce this node's endpoints, and to take those of other nodes.
    mutating func begin(_ service: GossipService, _ board: Watched<Peers?>) {
        gossip.plane = .serving
        gossip.service = service
        gossip.problems = service.problems
        if service.hasTables {
            var tables = TableSync(service, board: board, logger: logger, at: Clock.now())
            tables.announceAll(of: registry, gossip.swarm)
            gossip.tableSync = tables
        }
        // Events that came before this are reported only once they are taken.
        followGossip()
    }

    /// Ends the exchange with a gossip cluster: the names of its other nodes leave the answers.
    mutating func endGossip() {
        gossip.tableSync?.endWaiting(nil)
        gossip.tableSync = nil
        gossip.service = nil
        gossip.plane = .off
        gossip.problems = []
        gossip.returning = ReturningNodes()
        let now = Clock.now()
        var effect = registry.degrade(
            registry.discovery.degradedOwners.sorted().map { ($0, false) }
        )
        for network in registry.networks.keys.sorted() {
            effect.merge(registry.settle(network, [], at: now).effect)
        }
        follow(effect)
    }

    /// Changes what the swarm adds to the gossip tables, and announces it.
    mutating func change(_ edit: (inout SwarmTables) -> Void) {
        let old = gossip.swarm.names
        edit(&gossip.swarm)
        let swarm = gossip.swarm
        gossip.tableSync?.follow(swarm, registry)
        let renamed = Set(old.keys).union(swarm.names.keys).filter { old[$0] != swarm.names[$0] }
        if renamed.isEmpty { return }
        balance(renamed)
        showHandmade(renamed)
    }

    /// Forgets the swarm's networks.
    mutating func forgetSwarm() {
        follow(registry.declare([:]))
        follow(registry.follow(swarm: []))
        change { $0 = SwarmTables() }
    }

    /// Takes the events of the gossip cluster.
    mutating func followGossip() {
        guard let service = gossip.service else { return }
        let events = service.follow()
        if events.hasNewMember { gossip.tableSync?.noteNewMember() }
        var effect = Effect()
        if !events.degradations.isEmpty {
            let changes = events.degradations
            effect.merge(
                registry.degrade(
                    service.isOfSwarm
                        ? gossip.returning.follow(changes, at: Clock.now()) : changes
                )
            )
        }
        if let news = gossip.tableSync?.takeNews(&registry) { effect.merge(news) }
        if effect.isVisible { follow(effect) } else { balance([]) }
        let problems = service.problems
        if events.isNews || gossip.problems != problems {
            gossip.problems = problems
            waiters.notify()
        }
    }

    /// Compares all names with the gossip cluster's tables.
    ///
    /// `done`: receives the number of differences; nil when the tables cannot be read.
    mutating func audit(done: @escaping @Sendable (Int?) -> Void) {
        if gossip.tableSync == nil {
            done(nil)
        } else {
            gossip.tableSync?.beginAudit(isComplete: true, done: done)
        }
    }
}
