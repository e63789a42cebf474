import Base
import LinuxSystem
import Overlay
import Synchronization

/// The packet filters that balance the containers' connections.
///
/// Each has a socket that stays open, because opening and closing take longer than most changes.
/// The generation of a filter tells whether another program has changed it.
final class ContainerFilters: Sendable {
    private struct Filter {
        let socket: NetlinkSocket
        /// The number of the container's namespace.
        let namespace: UInt64
        var generation: UInt32
        var balance: Balance
        /// Whether connections may wait for backends that have left since `forget`.
        var hasLostBackends = true
    }

    private let table: String
    private let templates: FilterTemplates
    private let filters = Mutex<[NamespacePath: Filter]>([:])

    /// Whether backends have changed since the current run began, which must not undo that.
    let isOvertaken = Atomic(false)

    init(_ settings: DataPlaneSettings) {
        table = settings.filterTable
        templates = FilterTemplates(table: table)
    }

    /// Removes the rules of all containers but these.
    ///
    /// A namespace with an open socket would stay, and so would its interfaces.
    func keep(_ containers: [AttachedContainer]) {
        let current = Set(containers.map(\.namespaceNumber))
        let paths = containers.map { ($0.namespace, $0.namespaceNumber) }
        let numbers = Dictionary(paths) { _, last in last }
        let others = filters.withLock { filters in
            let others = filters.filter { path, filter in
                // A container that has ended keeps its rules under its former path.
                !current.contains(filter.namespace)
                    || numbers[path, default: filter.namespace] != filter.namespace
            }
            for path in others.keys { filters[path] = nil }
            return others
        }
        for filter in others.values {
            // Whoever else removed the table has done the same.
            _ = try? filter.socket.changeFilter { $0.deleteTable(table) }
        }
    }

    /// What each container has, without those whose filter another program changed.
    ///
    /// `isLooking`: whether to ask the kernel; a change of an outdated filter fails anyway.
    func balances(isLooking: Bool) -> [NamespacePath: Balance] {
        filters.withLock { filters in
            if isLooking {
                filters = filters.filter { _, filter in
                    (try? filter.socket.filterGeneration()) == filter.generation
                }
            }
            return filters.mapValues(\.balance)
        }
    }

    /// Notes that this daemon has loaded one other table there, which has left ours as it is.
    func noteOwnChange(in path: NamespacePath) {
        filters.withLock { filters in
            guard let filter = filters[path], let now = try? filter.socket.filterGeneration(),
                now == filter.generation &+ 1
            else { return }
            filters[path]?.generation = now
        }
    }

    /// Replaces the rules and elements; runs in the container's namespace.
    ///
    /// Returns why it failed.
    func load(_ balance: Balance, in path: NamespacePath) -> String? {
        let program = HelperProgram.nft(balance.text(in: table))
        do {
            let socket = try NetlinkSocket()
            // First, so that no connection gets in without a way back.
            if case .container(let leg?) = balance.role {
                try socket.keepReplyPath(device: leg.interface, table: table)
            }
            if balance.services.isEmpty, balance.ports.isEmpty {
                // Each new container gets its rules without elements first.
                try templates.load(program.input, by: socket) { _ = try program.run() }
            } else {
                try program.run()
            }
            let filter = Filter(
                socket: socket,
                namespace: try FileIdentity(path: "/proc/thread-self/ns/net").inode,
                generation: try socket.filterGeneration(),
                balance: balance
            )
            filters.withLock { $0[path] = filter }
            return nil
        } catch let failure as Program.Failure {
            return program.complaint(failure)
        } catch let refusal as NetlinkRefusal where refusal.isUnsupported {
            return "\(refusal); publish the ports with mode=host, or see 'waggle doctor'"
        } catch {
            return "\(error)"
        }
    }

    /// Changes the elements that differ; false if the filter is not as this process left it.
    ///
    /// `isOfRun`: a change that an overtaken run has planned is left to the next run.
    func change(
        _ change: BalanceChange,
        to new: Balance,
        in path: NamespacePath,
        isOfRun: Bool = true
    ) -> Bool {
        filters.withLock { filters in
            if isOfRun, isOvertaken.load(ordering: .sequentiallyConsistent) { return true }
            // The next run and a change beside the last one may both get here.
            if filters[path]?.balance == new { return true }
            guard let filter = filters.removeValue(forKey: path) else { return false }
            do throws(NetlinkRefusal) {
                let next = try filter.socket.changeFilter(at: filter.generation) { batch in
                    change.services.put(in: &batch, of: table)
                    change.ports.put(in: &batch, of: table)
                }
                filters[path] = Filter(
                    socket: filter.socket,
                    namespace: filter.namespace,
                    generation: next,
                    balance: new,
                    hasLostBackends: filter.hasLostBackends
                        || !change.services.removedBackends.isEmpty
                        || !change.ports.removedBackends.isEmpty
                )
                return true
            } catch {
                return false
            }
        }
    }

    /// Forgets the container's connections to dead backends, and to others that have left if these
    /// have not answered or are reached by UDP; returns why it failed.
    func forget(_ dead: Set<IPv4Address>, in path: NamespacePath) -> String? {
        let filter = filters.withLock { filters in
            defer { filters[path]?.hasLostBackends = false }
            return filters[path]
        }
        guard let filter, filter.hasLostBackends || !dead.isEmpty else { return nil }
        do throws(NetlinkRefusal) {
            try filter.socket.forgetConnections { connection in
                let mayMove =
                    !connection.isAnswered || connection.transport == NodePort.Transport.udp.number
                return dead.contains(connection.backend)
                    || mayMove && filter.balance.hasLost(connection)
            }
            return nil
        } catch {
            return error.description
        }
    }
}
