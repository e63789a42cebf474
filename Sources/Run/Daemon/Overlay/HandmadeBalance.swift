import Base
import Configuration
import DataPlane
import LinuxSystem
import Logging
import Names
import Node
import Overlay
import Waiting

/// Leads virtual addresses that were added by hand to their backends, while `overlay.balance` is
/// true.
///
/// Each sandbox's namespace gets a packet filter beside that of a swarm. It stays while the daemon
/// is down, and with it the connections. A file in the state directory has the namespaces' paths,
/// so that the next daemon finds the filters.
struct HandmadeBalance {
    private static let fileBytesMax = 1 << 26

    let settings: Watched<Configuration.Overlay>
    let loop: ControlLoop
    let file: String
    let logger: Logger
    private let plane = DataPlane(DataPlaneSettings(isForeign: true))

    init(
        _ settings: Watched<Configuration.Overlay>,
        loop: ControlLoop,
        stateDirectory: String,
        logger: Logger
    ) {
        self.settings = settings
        self.loop = loop
        file = "\(stateDirectory)/balanced"
        self.logger = logger
    }

    func run() async {
        let board = Watched(HandmadeServices())
        await withDiscardingTaskGroup { group in
            var isRunning = false
            for await setting in settings.values() {
                // Only a daemon that ends refuses this.
                try? await loop.perform { $0.follow(handmade: setting.balances ? board : nil) }
                if !setting.balances { board.publish(HandmadeServices()) }
                // The first value has all sandboxes, so filters of an earlier daemon stay.
                if !isRunning { group.addTask { await follow(board) } }
                isRunning = true
            }
            group.cancelAll()
        }
    }

    private func follow(_ board: Watched<HandmadeServices>) async {
        var places = storedPlaces()
        await remove(places.subtracting(board.value.places))
        var known = HandmadeServices()
        var problems: [String] = []
        var isWatching = false
        defer { plane.retire() }
        for await new in board.values() {
            if !isWatching, !new.places.isEmpty {
                isWatching = (try? plane.watchContainers()) != nil
            }
            // Stored first: a daemon that is killed must not leave an unknown filter.
            store(places.union(new.places), after: &places)
            let found = await balance(new, after: known)
            store(new.places, after: &places)
            for problem in found where !problems.contains(problem) {
                logger.warning("virtual addresses do not answer everywhere: \(problem)")
            }
            (known, problems) = (new, found)
        }
    }

    /// Returns what could not be done.
    private func balance(
        _ new: HandmadeServices,
        after old: HandmadeServices
    ) async -> [String] {
        var ids: [DomainName: OverlayID] = [:]
        for (number, network) in new.backends.keys.sorted().enumerated() {
            ids[network] = OverlayID("\(number)")
        }
        var containers: [AttachedContainer] = []
        var problems: [String] = []
        let clients = new.balanced.sorted { $0.key < $1.key }
        for (number, (name, client)) in clients.enumerated() {
            let networks = client.networks.compactMap { ids[$0] }
            if let container = Self.container(number, client.namespace, on: networks) {
                containers.append(container)
            } else {
                problems.append("sandbox \(name): \(client.namespace) has unusual characters")
            }
        }
        var services: [OverlayID: [IPv4Address: [IPv4Address]]] = [:]
        for (network, id) in ids { services[id] = new.backends[network]?.services }
        var found = await plane.change { [containers, services] tables in
            tables.containers = containers
            tables.services = services
        }
        let dead = NodeBackends.dead(from: old.backends(by: ids), to: new.backends(by: ids))
        if !dead.isEmpty { found += await plane.setServices(services, dead: dead) }
        return problems
            + found.map { problem in
                guard case .container(let id) = problem.subject, let number = Int("\(id)")
                else { return "\(problem)" }
                return "sandbox \(clients[number].key): \(problem.reason)"
            }
    }

    private static func container(
        _ number: Int,
        _ path: String,
        on networks: [OverlayID]
    ) -> AttachedContainer? {
        // Another program has given the container its addresses.
        guard let id = OverlayID("\(number)"), let namespace = NamespacePath(path),
            let any = InterfaceIP(IPv4Address(0), prefixBits: 32)
        else { return nil }
        let legs = networks.map { ContainerLeg(network: $0, address: any) }
        var container = AttachedContainer(id: id, namespace: namespace, legs: legs)
        container.isForeign = true
        return container
    }

    // MARK: Filters of an earlier daemon

    /// Removes filters: what the data plane has loaded, it can remove.
    private func remove(_ places: Set<String>) async {
        guard !places.isEmpty, let network = OverlayID("0") else { return }
        let containers = places.sorted().enumerated().compactMap { number, path in
            Self.container(number, path, on: [network])
        }
        // Namespaces that are gone have taken theirs along.
        _ = await plane.change { tables in
            tables.containers = containers
            tables.services = [:]
        }
        _ = await plane.change { $0.containers = [] }
    }

    private func storedPlaces() -> Set<String> {
        let text = try? TextFile.read(path: file, bytesMax: Self.fileBytesMax)
        return Set((text ?? "").split(separator: "\n").map { String($0) })
    }

    private func store(_ new: Set<String>, after old: inout Set<String>) {
        if new == old { return }
        old = new
        let lines = new.sorted().map { "\($0)\n" }.joined()
        do throws(SystemError) {
            try DurableFile.replace(file, with: Array(lines.utf8))
        } catch {
            logger.warning(
                "packet filters may outlive overlay.balance; make the state directory writable",
                metadata: ["error": "\(error)"]
            )
        }
    }
}

extension HandmadeServices {
    /// The clients that have a virtual address to reach.
    fileprivate var balanced: [String: Client] {
        clients.filter { _, client in
            client.networks.contains { backends[$0]?.services.isEmpty == false }
        }
    }

    fileprivate var places: Set<String> { Set(balanced.values.map(\.namespace)) }

    fileprivate func backends(by ids: [DomainName: OverlayID]) -> Backends {
        var named: Backends = [:]
        for (network, id) in ids { named["\(id)"] = backends[network] }
        return named
    }
}
