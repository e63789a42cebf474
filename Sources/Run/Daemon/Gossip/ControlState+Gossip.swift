import Node
import Base
import Gossip
import GossipNode
import HTTPAPI
import LinuxSystem
import Logging
import Names

/// The control thread's part in the gossip cluster: it drives the engine `TableSync`.
extension ControlState {
    /// So many changes leave megabytes of free memory, which is given back after a pause of this length.
    private static let burstChanges = 4096
    private static let burstMilliseconds: UInt64 = 1000

    /// Begins to announce this node's endpoints, and to take those of other nodes.
    mutating func begin(_ service: GossipService) {
        gossip.service = service
        gossip.problems = service.problems
        if service.isOfSwarm { HandmadeOverlays.restoreOverlays(&self) }
        if let run = service.run { tell(.began(run)) }
        tell(.lockedOut(gossip.status.isLockedOut))
        // Events that came before this are reported only once they are taken.
        followGossip()
    }

    /// Ends the exchange with a gossip cluster: the names of its other nodes leave the answers.
    mutating func endGossip() {
        gossip.service = nil

        gossip.problems = []

        tell(.ended)
    }

    mutating func show(_ status: GossipLifecycle.Status) {
        for problem in status.problems where !gossip.status.problems.contains(problem) {
            logger.warning("\(problem)")
        }
        gossip.status = status
        tell(.lockedOut(status.isLockedOut))
        waiters.notify()
    }

    /// Changes what the swarm adds to the gossip tables, and announces it.
    mutating func change(_ edit: (inout SwarmTables) -> Void) {
        var swarm = gossip.tables.swarm
        let old = swarm.names
        edit(&swarm)
        tell(.swarm(swarm))
        if old != swarm.names { showHandmade(Set(old.keys).union(swarm.names.keys)) }
    }

    /// Passes each change of the peers and the backends on, in order.
    ///
    /// `kept`: the networks in which the kernel has backends from before the daemon's start.
    mutating func followBackends(
        kept: [String],
        heard: @escaping (Set<IPAddress>) -> Void,
        destinations: @escaping (Peers?, Backends?) -> Void
    ) {
        (gossip.readers.heard, gossip.readers.destinations) = (heard, destinations)
        tell(.balance(kept: Set(kept.map { NetworkID($0) })))
    }

    /// Forgets the swarm's networks.
    mutating func forgetSwarm() {
        follow(registry.declare([:]))
        follow(registry.follow(swarm: []))
        change { $0 = SwarmTables() }
        // A change that is stored later cannot fail.
        try? save(registry.discovery.overlays.keys.map { .setOverlay($0, id: nil) }, .eventual)
    }

    /// Takes the events of the gossip cluster.
    mutating func followGossip() {
        guard let service = gossip.service else { return }
        let members = service.follow()
        let hasMembers = !members.news.isEmpty || members.isLost
        if hasMembers {
            tell(.members(members.news, isLost: members.isLost))
            gossip.readers.members()
        }
        let tables = service.node.takeTableNews()
        tell(.news(tables.news, isLost: tables.isLost))
        gossip.burst.changes += tables.news.count
        if !tables.news.isEmpty, gossip.burst.changes >= Self.burstChanges {
            gossip.burst.endsAt = Clock.now().advanced(milliseconds: Self.burstMilliseconds)
        }
        let problems = service.problems
        if hasMembers || gossip.problems != problems {
            gossip.problems = problems
            waiters.notify()
        }
    }

    /// Compares all names with the gossip cluster's tables.
    ///
    /// `done`: receives the number of differences; nil when the tables cannot be read.
    mutating func audit(done: @escaping @Sendable (Int?) -> Void) {
        gossip.readers.audits.append(done)
        tell(.audit)
    }

    mutating func tell(_ input: TableSync.Input) {
        gossip.tables.handle(input, &registry, at: Clock.now())
        runTables()
    }

    mutating func wakeGossip(at now: Moment) {
        if gossip.service?.isOverdue == true { followGossip() }
        gossip.tables.wake(&registry, at: now)
        runTables()
        if let end = gossip.burst.endsAt, end <= now {
            gossip.burst = (0, nil)
            Heap.giveBack()
        }
    }

    private mutating func runTables() {
        while let output = gossip.tables.next() {
            switch output {
            case .tables(let inputs): gossip.service?.node.change(inputs)
            case .names(let effect): publish(effect)
            case .heard(let nodes): gossip.readers.heard(nodes)
            case .destinations(let peers, let backends):
                gossip.readers.destinations(peers, backends)
            case .audited(let differences): gossip.readers.endAudits(differences)
            case .save: gossip.service?.save()
            case .replaceIdentity: gossip.readers.replaceIdentity()
            case .warning(let text, let details):
                logger.warning("\(text)", metadata: details.mapValues { .string($0) })
            }
        }
        gossip.releaseQueries(of: server)
    }
}

extension GossipState.Readers {
    mutating func endAudits(_ differences: Int?) {
        for waiter in audits { waiter(differences) }
        audits = []
    }
}
