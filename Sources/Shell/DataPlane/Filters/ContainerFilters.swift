import Base
import LinuxSystem
import Overlay
import Synchronization

/// The packet filters of all containers, with the threads that sweep and watch them.
final class ContainerFilters: Sendable {
    private struct Entry {
        let filter: ContainerFilter
        var role: Result<FilterRole, Complaint>
    }

    private final class Events: Sendable {
        let poller: Poller

        init() throws(SystemError) { poller = try Poller() }
    }

    /// Between two looks at routes, so that a task that keeps changing them costs little.
    private static let pauseMilliseconds: UInt64 = 100

    private let table: String
    private let templates: FilterTemplates
    private let entries = Mutex<[NamespacePath: Entry]>([:])
    private let meshes = Mutex<Set<IPv4Address>>([])
    private let sweeps = Mutex<[NamespacePath: Sweep]>([:])
    private let failures = Mutex<[OverlayProblem]>([])
    private let sweeper = Lane(name: "waggle-sweep")
    /// Has the events of each `AnswerRoute`, with the number of its namespace as the token.
    private let routes = try? Events()

    init(_ settings: DataPlaneSettings) {
        table = settings.filterTable
        templates = FilterTemplates(table: table)
    }

    /// The rules that each container has.
    var roles: [NamespacePath: FilterRole] {
        entries.withLock { $0 }.compactMapValues { try? $0.role.get() }
    }

    /// Nil before the first attempt to load its rules.
    func filter(in path: NamespacePath) throws(Complaint) -> ContainerFilter? {
        let entry = entries.withLock { $0[path] }
        _ = try entry?.role.get()
        return entry?.filter
    }

    /// Removes the rules of all containers but these.
    ///
    /// A namespace with an open socket would stay, and so would its interfaces.
    func keep(_ containers: [AttachedContainer]) {
        let current = Set(containers.map(\.namespaceNumber))
        let paths = containers.map { ($0.namespace, $0.namespaceNumber) }
        let numbers = Dictionary(paths) { _, last in last }
        let others = entries.withLock { entries in
            let others = entries.mapValues(\.filter).filter { path, filter in
                // A container that has ended keeps its rules under its former path.
                !current.contains(filter.namespace)
                    || numbers[path, default: filter.namespace] != filter.namespace
            }
            for path in others.keys { entries[path] = nil }
            return others
        }
        for filter in others.values { filter.remove() }
    }

    /// Takes the addresses of all nodes' meshes.
    func follow(meshes new: Set<IPv4Address>) {
        if meshes.withLock({ exchange(&$0, with: new) }) == new { return }
        for entry in entries.withLock({ $0 }).values { entry.filter.follow(new) }
    }

    /// Replaces the rules; runs in the container's namespace, and returns why it failed.
    func load(_ role: FilterRole, in path: NamespacePath) -> Complaint? {
        var filter = entries.withLock { $0[path]?.filter }
        var reason: Complaint?
        do {
            filter = try filter ?? ContainerFilter(table: table)
            var route: AnswerRoute?
            if let leg = role.meshLeg { route = try AnswerRoute(leg) }
            try filter?.load(
                role,
                try templates.template(of: role.text),
                route,
                meshes: meshes.withLock { $0 }
            )
            var neighbour: RouterNeighbour?
            if case .task(_, let router?) = role { neighbour = try RouterNeighbour(router) }
            try filter?.keep(neighbour)
            if let events = route?.events ?? neighbour?.events, let filter {
                try routes?.poller.add(events.raw, token: filter.namespace, for: .read)
            }
        } catch let failure as Program.Failure {
            reason = HelperProgram.nft("").complaint(failure)
        } catch {
            reason = "\(error)"
        }
        let outcome: Result = reason.map { .failure($0) } ?? .success(role)
        entries.withLock { $0[path] = filter.map { Entry(filter: $0, role: outcome) } }
        return reason
    }

    /// The containers whose maps or rules another program may have changed.
    func outdated() -> [OverlayPlace] {
        entries.withLock { $0 }.filter { $0.value.filter.isOutdated() }.map { .container($0.key) }
    }

    /// Restores the routes for answers in the namespaces with these numbers, or in all.
    func keepRoutes(in namespaces: [UInt64]? = nil) {
        for entry in entries.withLock({ $0 }).values
        where namespaces?.contains(entry.filter.namespace) != false {
            entry.filter.keepRoute()
        }
    }

    /// Keeps the routes, and calls `look` once in each period, until that returns false.
    func watch(_ look: () -> Bool) {
        var events: [Poller.Event] = []
        repeat {
            let due = Clock.now().advanced(milliseconds: WatchedTables.period)
            while Clock.now() < due {
                let hasWaited = (try? routes?.poller.wait(until: due, into: &events)) != nil
                if hasWaited, events.isEmpty { continue }
                keepRoutes(in: events.map(\.token))
                // A rate limit on this thread alone; new events wait in their sockets.
                Clock.sleep(milliseconds: Self.pauseMilliseconds)
            }
        } while look()
    }

    // MARK: Sweeps

    /// Why the last sweeps have failed.
    var sweepProblems: [OverlayProblem] { failures.withLock { $0 } }

    func order(_ sweep: Sweep, in path: NamespacePath) {
        sweeps.withLock { $0[path, default: Sweep()].merge(sweep) }
    }

    /// Begins the sweeps that are ordered; one that fails stays so.
    func startSweeps() {
        if !sweeps.withLock({ $0.isEmpty }) { sweeper.start { [self] in sweepAll() } }
    }

    /// Returns when the sweeps that are ordered have been tried.
    func finishSweeps() async { _ = await sweeper.run { [self] in sweepAll() } }

    private func sweepAll() -> [OverlayProblem] {
        var problems: [OverlayProblem] = []
        for path in sweeps.withLock({ Array($0.keys) }) {
            guard let sweep = sweeps.withLock({ $0.removeValue(forKey: path) }) else { continue }
            do { try filter(in: path)?.sweep(sweep) } catch {
                order(sweep, in: path)
                problems = [
                    OverlayProblem(.firewall, "cannot forget outdated connections: \(error)")
                ]
            }
        }
        failures.withLock { $0 = problems }
        return problems
    }
}
