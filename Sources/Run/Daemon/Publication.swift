import Base
import NameServer
import Names

/// The views that the name server answers from, and what they are made of beside the registry.
struct Publication {
    /// The upstreams for names that are not local.
    var routes = UpstreamRoutes(defaults: [])
    /// This machine's addresses, as far as a listener needs them.
    var machineAddresses: [IPAddress] = []
    private var views: [PublishedView?] = []
    /// The subnets of networks on which the current views are based.
    private var subnets: [DomainName: [CIDR]] = [:]
    /// Groups of upstreams, shared by sandboxes.
    private var directory = UpstreamDirectory()

    /// Publishes the effect of a change.
    ///
    /// Views name networks by place, so only those of new sandboxes and of sandboxes that changed
    /// are made anew.
    mutating func publish(
        _ effect: Effect,
        of registry: borrowing Registry,
        _ keeper: borrowing SandboxKeeper,
        to server: NameServer
    ) {
        if effect.everyView {
            for sandbox in registry.sandboxes.values { refresh(sandbox, registry, keeper) }
        } else {
            for sandbox in effect.openedSandboxes { refresh(sandbox, registry, keeper) }
            refreshServers(on: effect.networks, registry, keeper)
        }
        server.publish(views, registry.tables)
    }

    /// Publishes new views of some sandboxes.
    mutating func publish(
        viewsOf names: [String],
        of registry: borrowing Registry,
        _ keeper: borrowing SandboxKeeper,
        to server: NameServer
    ) {
        for name in names {
            if let sandbox = registry.sandboxes[name] { refresh(sandbox, registry, keeper) }
        }
        server.publish(views, registry.tables)
    }

    /// Forgets the view at a slot.
    mutating func remove(slot: Int) {
        if slot < views.count { views[slot] = nil }
    }

    /// Rebuilds views whose upstreams depend on subnets: these decide whether a sandbox's own
    /// upstreams are used, and from which namespace.
    private mutating func refreshServers(
        on networks: Set<DomainName>,
        _ registry: borrowing Registry,
        _ keeper: borrowing SandboxKeeper
    ) {
        var moved: Set<DomainName> = []
        for network in networks.sorted() {
            let fresh = registry.networks[network]?.subnets ?? []
            if subnets[network] ?? [] == fresh { continue }
            subnets[network] = fresh.isEmpty ? nil : fresh
            moved.insert(network)
        }
        if moved.isEmpty { return }
        for sandbox in registry.sandboxes.values
        where (sandbox.isInternal || sandbox.hasOwnRoutes || !sandbox.upstreams.isEmpty)
            && sandbox.networks.contains(where: { moved.contains($0) })
        {
            refresh(sandbox, registry, keeper)
        }
    }

    private mutating func refresh(
        _ sandbox: Sandbox,
        _ registry: borrowing Registry,
        _ keeper: borrowing SandboxKeeper
    ) {
        guard let slot = keeper.sandboxes[sandbox.name]?.slot else { return }
        while views.count <= slot { views.append(nil) }
        views[slot] = PublishedView(view: view(of: sandbox, registry, keeper), slot: slot)
    }

    /// The view that a sandbox has now.
    mutating func view(
        of sandbox: Sandbox,
        _ registry: borrowing Registry,
        _ keeper: borrowing SandboxKeeper
    ) -> View {
        if directory.wantsSweep {
            directory.keep(Set(views.flatMap { $0?.groups ?? [] }))
        }
        return registry.view(
            of: sandbox,
            routes: routes,
            found: keeper.sandboxes[sandbox.name]?.found ?? FoundSettings(),
            machine: machineAddresses,
            directory: &directory
        )
    }
}
