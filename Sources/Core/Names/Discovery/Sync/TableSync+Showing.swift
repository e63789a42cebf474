import Base
import Gossip

/// From the networks' tables to the peers and backends for the kernel.
extension TableSync {
    /// Whether a table may replace what the kernel had before the daemon's start.
    private func isWhole(_ table: Table) -> Bool {
        // A member that has joined since owes the table, however long its answer takes.
        let isPatient =
            run?.expectsOthers == true && (shown.patientUntil != nil || members.hasCompany)
        return table.progress == .complete || table.progress == .alone && !isPatient
    }

    /// Stops waiting for the nodes that have not joined since the start.
    ///
    /// A table that a member still owes stays unknown.
    mutating func losePatience() {
        shown.patientUntil = nil
        shown.kept = shown.kept.filter { id in
            tables[id].map { !$0.hasNames || !isWhole($0) } ?? false
        }
        turn.peers.formUnion(tables.keys)
        turn.hasAllBackends = true
    }

    /// Reports what this turn has changed.
    mutating func showDestinations(of registry: borrowing Registry) {
        let (peers, backends) = (changedPeers(), changedBackends(of: registry))
        if peers != nil || backends != nil { put(.destinations(peers, backends)) }
    }

    private mutating func changedPeers() -> Peers? {
        var (hasChanged, hasOtherNodes) = (false, false)
        for id in turn.peers.sorted() {
            let table = tables[id].flatMap { isWhole($0) ? $0 : nil }
            let nodes = table?.peers.nodes(absent: members.absent)
            if nodes != shown.nodes[id] { (shown.nodes[id], hasOtherNodes) = (nodes, true) }
            let list = table?.peers.list(besides: swarm.tunnel, absent: members.absent)
            if list == shown.peers["\(id)"] { continue }
            shown.peers["\(id)"] = list
            hasChanged = true
        }
        if hasOtherNodes { showHeard() }
        return hasChanged ? shown.peers : nil
    }

    /// After a restart, a node's entries belong to several runs, which gossip gives up one by one.
    private mutating func showHeard() {
        // Unordered: the result is a dictionary.
        let all = Dictionary(shown.nodes.values.joined().map { ($0.key, $0.value) }) { $0 && $1 }
        let heard = Set(all.filter(\.value).keys)
        if heard == shown.heard { return }
        shown.heard = heard
        put(.heard(heard))
    }

    private mutating func changedBackends(of registry: borrowing Registry) -> Backends? {
        guard let old = shown.backends else { return nil }
        var new = turn.hasAllBackends ? backends(after: old, of: registry) : old
        for network in turn.backends.union(turn.effect.networks).sorted()
        where !turn.hasAllBackends {
            derive(network, into: &new, after: old, registry)
        }
        if new == old { return nil }
        shown.backends = new
        return new
    }

    /// Derives the backends of all networks.
    mutating func backends(after old: Backends, of registry: borrowing Registry) -> Backends {
        var all: Backends = [:]
        for id in shown.kept.sorted() { all["\(id)"] = NetworkBackends(basis: .unknown) }
        for network in registry.networks.keys.sorted() {
            derive(network, into: &all, after: old, registry)
        }
        return all
    }

    private mutating func derive(
        _ network: DomainName,
        into all: inout Backends,
        after old: Backends,
        _ registry: borrowing Registry
    ) {
        guard let id = swarm.names[network] else { return }
        guard registry.networks[network] != nil else {
            shown.kept.remove(id)
            return all["\(id)"] = nil
        }
        let table = tables[id]
        if shown.kept.contains(id) {
            // The kernel's may lead to tasks of nodes that have not answered yet.
            guard let table, table.hasNames, isWhole(table) || shown.outdated.contains(id) else {
                return
            }
            shown.kept.remove(id)
        }
        var backends = NetworkBackends(in: network, of: registry, after: old["\(id)"])
        if table?.hasNames == false { backends.basis = .own }
        all["\(id)"] = backends
    }
}
