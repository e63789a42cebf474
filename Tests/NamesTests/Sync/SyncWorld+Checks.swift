import Base
import Gossip
import Names
import Testing

/// What has to hold in the simulated swarm.
extension SyncWorld {
    /// How a machine's names, peers and backends differ from the live tasks; nil if they do not.
    ///
    /// `isExact`: whether the kernel must have forgotten the addresses of ended containers too.
    func difference(on machine: SyncMachine, isExact: Bool) -> String? {
        guard let daemon = machine.daemon, daemon.hasAdopted else { return "it has not started" }
        let tasks = Dictionary(grouping: machines.flatMap(\.tasks), by: \.network)
        let others = machines.filter { $0 !== machine }.map(\.ownPeers)
        for network in machine.networks {
            let (id, live) = (Self.ids[network], tasks[network] ?? [])
            let names = daemon.registry.allEndpoints(in: Self.names[network])
                .map { $0.condition == .active ? $0.id : "(\($0.id))" }
            if names != live.map(\.id).sorted() { return "\(id) has the names \(names)" }

            let wanted = Set(others.flatMap { $0[id].map { Array($0.values) } ?? [] })
            let peers = Set(machine.peers["\(id)"] ?? [])
            if isExact ? peers != wanted : !wanted.isSubset(of: peers) {
                let wrong = peers.symmetricDifference(wanted)
                return
                    "\(id) differs in the peers \(wrong.map { "\($0.address) at \($0.tunnelAddress)" })"
            }

            let backends = (machine.backends["\(id)"] ?? [:]).filter { !$0.value.isEmpty }
            let services = Dictionary(grouping: live.filter { $0.vip != nil }) {
                $0.vip ?? $0.address
            }
            if backends.mapValues(Set.init) != services.mapValues({ Set($0.map(\.address)) }) {
                return "\(id) has the backends \(backends)"
            }
            if ask("nosuch", on: machine, network) == .failure {
                return "\(id) fails unknown names"
            }
            if daemon.backends["\(id)"]?.basis != .table { return "\(id) is not ready" }
        }
        let nodes = Set(machines.filter { $0 !== machine }.map(\.address.address))
        if isExact, !nodes.isSubset(of: daemon.heard.keys) {
            return "it only hears \(daemon.heard.keys)"
        }
        return nil
    }

    enum Answer: Equatable {
        case addresses(Int), denial, failure
    }

    /// What a client on one network of a machine gets for a name.
    func ask(_ name: String, on machine: SyncMachine, _ network: Int) -> Answer {
        guard let daemon = machine.daemon else { return .failure }
        let sandbox = Sandbox(
            name: "s",
            place: .namespace(path: ""),
            networks: [Self.names[network]]
        )
        var key = NameKey(seed: daemon.registry.seed)
        key.load(SyncTask.name(name))
        let view = daemon.registry.view(of: sandbox, asking: [])
        switch view.verdict(key, type: .a, in: daemon.registry.tables) {
        case .answer(let handle): return .addresses(Int(handle.set.count))
        case .refuse: return .failure
        default: return .denial
        }
    }

    /// Waits until every machine is right, and records an issue if that takes longer.
    @discardableResult
    func expectRest(
        within milliseconds: Int,
        isExact: Bool = true,
        sourceLocation: SourceLocation = #_sourceLocation
    ) -> Bool {
        func problem() -> String? {
            machines.lazy.compactMap { machine in
                self.difference(on: machine, isExact: isExact).map { "n\(machine.place): \($0)" }
            }.first
        }
        let step = milliseconds > 5_000 ? 1_000 : 100
        for _ in 0..<milliseconds / step where problem() != nil { advance(milliseconds: step) }
        guard let problem = problem() else { return true }
        note("not at rest after \(milliseconds) ms")
        let end = transcript.suffix(40).joined(separator: "\n")
        Issue.record("seed \(seed): \(problem)\n\(end)", sourceLocation: sourceLocation)
        return false
    }

    /// Checks that an audit finds nothing to repair.
    func expectNoDrift(sourceLocation: SourceLocation = #_sourceLocation) {
        for machine in machines {
            machine.daemon?.handle(.audit, at: now)
            runControl(of: machine)
        }
        advance(milliseconds: 50)
        #expect(audits == machines.map { _ in 0 }, "seed \(seed)", sourceLocation: sourceLocation)
    }
}
