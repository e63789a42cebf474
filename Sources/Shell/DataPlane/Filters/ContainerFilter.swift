import Base
import LinuxSystem
import Overlay
import Synchronization

/// The packet filter of one container, or of the mesh.
///
/// Its socket stays open, because opening and closing take longer than most changes. Its lock is
/// held only for some messages, never for a program or a search among connections.
final class ContainerFilter: Sendable {
    private struct State {
        var tables: WatchedTables
        /// Nil before the first load and after the removal.
        var rules: (role: FilterRole, template: FilterTemplate)?
        var route: AnswerRoute?
        var neighbour: RouterNeighbour?
        var balance = Balance()
        /// What the map `callers` has; the containers of a network share the storage of its table.
        var callers: [Callers] = []
        /// The numbers of backends that have a rule.
        var draws: Set<Int> = []
        /// Whether `Steering` has seen the maps since anything else may have changed them.
        var isRead = false
        /// Whether the set `traces` covers all flows.
        var isTraced = false
    }

    /// The number of the container's namespace.
    let namespace: UInt64
    private let maps: BalanceMaps
    private let state: Mutex<State>

    /// For the calling thread's namespace.
    init(table: String) throws(SystemError) {
        let tables = try WatchedTables()
        namespace = tables.namespace
        maps = BalanceMaps(table: table)
        state = Mutex(State(tables: tables))
    }

    // MARK: Rules

    /// Routes answers to each of the `meshes` if the kernel does not let the filter choose.
    func load(
        _ role: FilterRole,
        _ template: FilterTemplate,
        _ route: AnswerRoute?,
        meshes: Set<IPv4Address>
    ) throws {
        if state.withLock({ $0.route?.meshes == nil }) {
            do { return try load(role, template, route) } catch let refusal as NetlinkRefusal
                where route != nil
                && (refusal.isUnsupported || refusal.isMissing || refusal.error.isNotPermitted)
            {
                // If the refusal has another cause, it comes again.
            }
        }
        var routed = route
        routed?.meshes = meshes
        try load(role, template, routed)
    }

    /// Follows nodes that have joined or left, if answers are routed to each.
    func follow(_ meshes: Set<IPv4Address>) {
        guard state.withLock({ $0.route?.meshes != nil }) else { return }
        state.withLock { $0.route?.meshes = meshes }
        keepRoute()
    }

    private func load(_ role: FilterRole, _ template: FilterTemplate, _ route: AnswerRoute?) throws
    {
        // First, so that no connection gets in without a way back.
        try route?.keep()
        try state.withLock { state in
            (state.rules, state.route, state.isRead) = ((role, template), route, false)
            state.callers = try readCallers(state)
            try replace(&state, with: try readMaps(state).balance)
        }
    }

    func remove() {
        state.withLock { state in
            (state.rules, state.route) = (nil, nil)
            state.neighbour = nil
            // Whoever else removed the table has done the same.
            _ = try? state.tables.socket.changeFilter { $0.deleteTable(maps.table) }
        }
    }

    /// Whether another program has been there, or something has failed, so that `read` is due.
    func isOutdated() -> Bool {
        state.withLock { state in
            if case .router? = state.rules?.role {
                // It has no maps for `Steering`. After a failure, the next check finds the same.
                if (try? state.tables.check()) == .lostRules {
                    try? replace(&state, with: Balance())
                }
                return false
            }
            if (try? state.tables.check()) != .nothing { state.isRead = false }
            return !state.isRead
        }
    }

    /// Fails while the interface is down or gone; its return is another event.
    func keepRoute() {
        try? state.withLock { $0.route }?.keep()
        try? state.withLock { $0.neighbour }?.keep()
    }

    /// From now on, `keepRoute` also restores this entry.
    func keep(_ neighbour: RouterNeighbour?) throws(NetlinkRefusal) {
        state.withLock { $0.neighbour = neighbour }
        try neighbour?.keep()
    }

    /// The connections that were refused because a service had no backend.
    var refusals: Int {
        (try? state.withLock { $0.tables.socket }.packets(in: "refuse", of: maps.table)) ?? 0
    }

    /// Replaces rules and elements in one transaction; open connections go on.
    private func replace(_ state: inout State, with balance: Balance) throws(NetlinkRefusal) {
        guard let (role, template) = state.rules else { return }
        let (table, all) = (maps.table, BalanceChange(from: Balance(), to: balance))
        let leg = role.meshLeg
        let callers = Self.merged(state.callers)
        var task: IPv4Address?
        if case .router(_, let router, _) = role { task = router.leg.address.address }
        let rewrites = state.route?.meshes == nil
        var names = leg == nil ? [] : NetlinkMessages.replyTables(table, rewrites: rewrites)
        names.append((2, table))
        try state.tables.replace(names) { batch in
            template.put(address: task, in: &batch)
            maps.put(all, draws: Set(all.counts), in: &batch)
            callerMap.add(callers.map { ($0.key, $1.key) }, &batch)
            guard let leg else { return }
            batch.keepReplyPath(device: leg.interface, table: table, rewrites: rewrites)
            FilterMap(table: table, name: "open").add(keys: leg.ports.keys.map(\.key), &batch)
            for (port, target) in leg.ports.sorted(by: { $0.key < $1.key }) {
                let transport = port.transport.number
                batch.addRedirect(
                    transport,
                    port.number,
                    to: target,
                    at: task?.key,
                    chain: "ports",
                    table: table
                )
            }
        }
        (state.balance, state.draws) = (balance, Set(all.counts + [0]))
        state.isTraced = false
    }

    // MARK: Backends

    /// What the maps have; rules that are lost are restored first.
    func read() throws -> Balance? {
        try state.withLock { state in
            if state.rules == nil { return nil }
            let hasRules = try state.tables.check() != .lostRules
            let (shown, isWhole) = try readMaps(state)
            if hasRules, isWhole {
                state.balance = shown
                state.callers = try readCallers(state)
            } else {
                try replace(&state, with: state.balance)
            }
            state.isRead = true
            return state.balance
        }
    }

    private func readMaps(
        _ state: State
    ) throws(NetlinkRefusal) -> (balance: Balance, isWhole: Bool) {
        var (balance, isWhole) = (Balance(networks: [[:]]), false)
        if case .mesh? = state.rules?.role {
            (balance.ports, isWhole) = try maps.read(state.tables.socket)
        } else {
            (balance.networks[0], isWhole) = try maps.read(state.tables.socket)
        }
        return (balance, isWhole)
    }

    /// False if the maps have to be read first.
    func change(_ change: BalanceChange, to new: Balance) throws -> Bool {
        try state.withLock { state in
            guard state.isRead else { return false }
            state.isRead = false
            if !change.isEmpty {
                let draws = Set(
                    change.counts.filter { [known = state.draws] in !known.contains($0) }
                )
                let isDone = try state.tables.change(isPlain: draws.isEmpty) {
                    maps.put(change, draws: draws, in: &$0)
                }
                guard isDone else { return false }
                state.draws.formUnion(draws)
            }
            (state.balance, state.isRead) = (new, true)
            return true
        }
    }

    // MARK: Callers

    private var callerMap: FilterMap { FilterMap(table: maps.table, name: "callers") }

    private static func merged(_ all: [Callers]) -> Callers {
        all.dropFirst().reduce(all.first ?? [:]) { $0.merging($1) { first, _ in first } }
    }

    private func readCallers(_ state: State) throws(NetlinkRefusal) -> [Callers] {
        guard case .task? = state.rules?.role else { return [] }
        var shown: Callers = [:]
        for (key, value) in try callerMap.elements(state.tables.socket) ?? [] {
            if let address = IPv4Address(key: key) { shown[address] = IPv4Address(key: value) }
        }
        return [shown]
    }

    /// False if the maps have to be read first.
    func setCallers(_ all: [Callers]) throws -> Bool {
        try state.withLock { state in
            guard case .task? = state.rules?.role, all != state.callers else { return true }
            let (old, new) = (Self.merged(state.callers), Self.merged(all))
            let removed = old.filter { new[$0.key] != $0.value }.map(\.key.key)
            let added = new.filter { old[$0.key] != $0.value }.map { ($0.key, $1.key) }
            if !removed.isEmpty || !added.isEmpty {
                let isDone = try state.tables.change(isPlain: true) { batch in
                    callerMap.remove(removed, &batch)
                    callerMap.add(added, &batch)
                }
                guard isDone else { return false }
            }
            state.callers = all
            return true
        }
    }

    // MARK: Flows

    /// Forgets outdated flows, if there may be any.
    func sweep(_ sweep: Sweep) throws {
        let used = FilterMap(table: maps.table, name: "traces")
        let socket = try state.withLock { state -> NetlinkSocket? in
            if state.rules == nil { return nil }
            let found = try used.present(sweep.traces.map(\.key), state.tables.socket)
            if found.isEmpty, state.isTraced, !sweep.hasNewPorts { return nil }
            let ended = found.filter { sweep.ended.contains(IPv4Address($0[...].bigEndian)) }
            // Before the search, which finds the flows to a new owner of the address.
            if !ended.isEmpty {
                _ = try state.tables.change(isPlain: true) { used.remove(ended, &$0) }
            }
            state.isTraced = true
            return state.tables.socket
        }
        guard let socket else { return }
        var isTraced = false
        defer { if !isTraced { state.withLock { $0.isTraced = false } } }
        var traces: Set<IPv4Address> = []
        if try socket.hasConnections() {
            // The maps may change while the kernel searches.
            lazy var balance = state.withLock { $0.balance }
            try socket.another().forgetConnections { connection in
                let flow = Flow(connection)
                if sweep.isOutdated(flow, in: balance) { return true }
                traces.formUnion(flow.traces(in: balance))
                return false
            }
        }
        isTraced = try state.withLock { state in
            let keys = traces.map(\.key)
            let new = Set(keys).subtracting(try used.present(keys, socket))
            return try new.isEmpty
                || state.tables.change(isPlain: false) { used.add(keys: Array(new), &$0) }
        }
    }
}

extension Flow {
    fileprivate init(_ connection: TrackedConnection) {
        self.init(
            to: connection.destination,
            NodePort.Transport(number: connection.transport).map { NodePort($0, connection.port) },
            backend: connection.backend,
            isAnswered: connection.isAnswered
        )
    }
}
