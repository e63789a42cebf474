import Base

/// Allocates subnets, VXLAN ids, virtual addresses, ports, and addresses of tasks and nodes on the
/// leader.
///
/// The leader chooses and apply checks, so builds may differ in how they choose. The invariant
/// that no resource has two owners is enforced where commands are applied, on every replica. An
/// outdated proposal is rejected, and the next turn makes another.
///
/// A turn looks at unallocated objects, not at events, and marks its allocations in its own copy
/// of the IPAM state. An object that cannot be allocated gets a reason. Owners of `FormerAddresses`
/// are served first, and others get these addresses last.
package struct Allocator: Sendable {
    private let state: ClusterState
    private let time: Timestamp
    private let commandsMax: Int
    private let former: FormerAddresses
    private var ipamState: IPAMState
    private var commands: [Command] = []
    /// The next time at which a turn can do more without a change of the state.
    private var due: Timestamp?
    /// Services allocated in this turn.
    private var services: SortedSet<ServiceID> = SortedSet()

    /// The template of the previous task: tasks of one service mostly follow each other.
    private var template: Shared<TaskTemplate>?
    private var wishes: [Wish] = []
    /// Why tasks of that template cannot be allocated; it applies to all of them.
    private var lack: Lack?

    private struct Wish: Sendable {
        let network: NetworkID
        let isOverlay: Bool
        let addresses: [String]
    }

    private init(
        _ state: ClusterState,
        _ former: FormerAddresses,
        _ time: Timestamp,
        _ commandsMax: Int
    ) {
        self.state = state
        self.former = former
        self.time = time
        self.commandsMax = commandsMax
        ipamState = state.ipamState
    }

    /// Returns commands that allocate as much as possible of what is missing, in the order to
    /// apply them; nothing gets its former addresses.
    package static func proposals(
        for state: ClusterState,
        at time: Timestamp,
        commandsMax: Int = 10_000
    ) -> [Command] {
        turn(for: state, at: time, commandsMax: commandsMax).commands
    }

    /// Like `proposals`, with the time at which more can be allocated without a change of the
    /// state.
    static func turn(
        for state: ClusterState,
        former: FormerAddresses = FormerAddresses(ClusterState()),
        at time: Timestamp,
        commandsMax: Int
    ) -> (commands: [Command], due: Timestamp?) {
        var allocator = Allocator(state, former, time, commandsMax)
        allocator.allocateNetworks()
        allocator.allocateServices()
        allocator.allocateHeirs()
        allocator.allocateNodes()
        allocator.allocateTasks()
        return (allocator.commands, allocator.due)
    }

    private var isFull: Bool { commands.count >= commandsMax }

    // MARK: Networks

    private mutating func allocateNetworks() {
        var waiting = state.unallocatedNetworks.map(\.key)
        // Every node waits for the ingress network.
        if let ingress = state.ingress, let place = waiting.firstIndex(of: ingress) {
            waiting.insert(waiting.remove(at: place), at: 0)
        }
        for id in waiting where !isFull {
            guard let network = state.network(id) else { continue }
            switch subnets(of: network) {
            case .success(let subnets):
                ipamState.take(
                    subnets,
                    for: id,
                    reserved: network.spec.reservedAddresses,
                    pools: state.cluster?.value.addressPools ?? []
                )
                commands.append(.allocateNetwork(id, subnets))
            case .failure(let shortage):
                explain(.network(id), shortage.reason, instead: network.reason)
            }
        }
    }

    private func subnets(of network: Network) -> Result<[Subnet], Lack> {
        guard network.spec.isOverlay else { return .success([]) }
        let configs = (network.spec.ipam?.configs ?? []).filter { $0.subnet != "" }
        var numbers = network.spec.wishedNumbers[...]
        var draft = ipamState
        var subnets: [Subnet] = []
        let hasV4 = configs.contains { CIDR(loose: $0.subnet).map { !$0.network.isV6 } ?? false }
        if !hasV4 {
            guard let cluster = state.cluster?.value,
                let block = draft.nextBlock(
                    of: cluster.addressPools,
                    isOfProject: network.spec.annotations.labels[ServiceLabel.projectNetwork]
                        != nil,
                    bits: cluster.subnetBits,
                    besides: network.spec.routedSubnets
                )
            else {
                return .failure(
                    lack(.noFreeSubnet, "no free subnet in the cluster's address pools")
                )
            }
            guard let subnet = draft.subnet(block, IPAMConfig(), number: numbers.popFirst()) else {
                return .failure(lack(.noFreeNetworkNumber, "no free VXLAN number"))
            }
            subnets.append(subnet)
            draft.take([subnet], for: network.id, reserved: [], pools: cluster.addressPools)
        }
        for config in configs {
            guard let block = CIDR(loose: config.subnet) else { continue }
            if let owner = draft.owner(overlapping: block) {
                let name = state.network(owner)?.name ?? owner.description
                return .failure(lack(.subnetTaken, "subnet \(block) overlaps with network \(name)"))
            }
            let number = numbers.popFirst()
            if let number, draft.numbers[number] != nil {
                return .failure(lack(.noFreeNetworkNumber, "VXLAN id \(number) is already in use"))
            }
            guard let subnet = draft.subnet(block, config, number: number) else {
                return .failure(lack(.noFreeNetworkNumber, "no free VXLAN number"))
            }
            subnets.append(subnet)
            draft.take([subnet], for: network.id, reserved: [], pools: [])
        }
        return .success(subnets)
    }

    // MARK: Services

    private mutating func allocateServices() {
        for hasClaim in [true, false] {
            for (id, _) in state.unallocatedServices where !isFull {
                guard let service = state.find(id),
                    (former.claim(ofService: service.value.name) != nil) == hasClaim
                else { continue }
                allocate(service.value)
            }
        }
    }

    private mutating func allocate(_ service: Service) {
        switch endpoint(of: service) {
        case .success(let endpoint):
            services.insert(service.id)
            commands.append(
                .allocateService(
                    service.id,
                    service.specVersion,
                    ports: endpoint.ports,
                    virtualIPs: endpoint.virtualIPs
                )
            )
        case .failure(let lack): explain(.service(service.id), lack.reason, instead: service.reason)
        }
    }

    private mutating func endpoint(of service: Service) -> Result<Endpoint, Lack> {
        var draft = ipamState
        var endpoint = Endpoint()
        switch ports(of: service, &draft) {
        case .success(let ports): endpoint.ports = ports
        case .failure(let lack): return .failure(lack)
        }
        for network in state.virtualNetworks(of: service) {
            if let kept = service.endpoint?.virtualIPs.first(where: { $0.network == network }) {
                endpoint.virtualIPs.append(kept)
                continue
            }
            let claim = former.claim(ofService: service.name)
            switch addresses(draft.pick(network, claim, among: former, at: time), in: network) {
            case .success(let addresses):
                guard let first = addresses.first else { continue }
                endpoint.virtualIPs.append(.init(network: network, address: first))
            case .failure(let lack): return .failure(lack)
            }
        }
        ipamState = draft
        return .success(endpoint)
    }

    /// Keeps the numbers that were chosen before for the same port of the spec.
    private func ports(
        of service: Service,
        _ draft: inout IPAMState
    ) -> Result<[PortConfig], Lack> {
        draft.release(service.endpoint?.ports ?? [], of: service.id)
        var ports = service.spec.ports
        let taken = ports.first { port in
            port.mode == .ingress && port.published > 0 && draft.ports[port.key] != nil
        }
        if let taken, let owner = draft.ports[taken.key] {
            let name = state.service(owner)?.name ?? owner.description
            let text =
                "port \(taken.published)/\(taken.transport) is already in use by service \(name)"
            return .failure(lack(.portTaken, text))
        }
        draft.take(ports.filter { $0.published > 0 }, for: service.id)
        for place in ports.indices
        where ports[place].mode == .ingress && ports[place].published == 0 {
            let port = ports[place]
            let before = service.endpoint?.ports.first { old in
                old.mode == .ingress && old.name == port.name && old.transport == port.transport
                    && old.target == port.target && draft.ports[old.key] == nil
            }
            guard let number = before?.published ?? draft.nextPort(port.transport) else {
                return .failure(lack(.noFreePort, "no free port in 30000-32767/\(port.transport)"))
            }
            ports[place].published = number
            draft.take([ports[place]], for: service.id)
        }
        return .success(ports)
    }

    // MARK: Nodes and tasks

    private mutating func allocateNodes() {
        for (id, _) in state.unattachedNodes where !isFull {
            guard let node = state.node(id) else { continue }
            let needed = state.neededNetworks(of: id)
            var places: [TaskAttachment] = []
            var shortage: Lack?
            for network in needed {
                if let kept = node.attachments.first(where: { $0.network == network }) {
                    places.append(kept)
                    continue
                }
                switch addresses(ipamState.pick(network, nil, among: former, at: time), in: network)
                {
                case .success(let addresses):
                    places.append(TaskAttachment(network: network, addresses: addresses))
                case .failure(let lack): shortage = lack
                }
            }
            if let shortage {
                explain(.node(node.id), shortage.reason, instead: node.reason)
            } else {
                commands.append(.attachNode(node.id, places))
            }
        }
    }

    private mutating func allocateHeirs() {
        for (id, _) in former.heirs where !isFull {
            guard let task = state.tasks[id], task.value.observed == .new else { continue }
            allocate(task, former.claim(of: task.value))
            // What this task lacks, the next one may have a claim on.
            lack = nil
        }
    }

    private mutating func allocateTasks() {
        let (tasks, heirs) = (state.tasks, former.heirs)
        tasks.visit(.new) { task in
            if isFull { return false }
            if heirs.isEmpty || !heirs.contains(task.id) { allocate(task, nil) }
            return true
        }
    }

    private mutating func allocate(_ task: Shared<SwarmTask>, _ claim: FormerAddresses.Claim?) {
        // A task that is to stop before it started needs no addresses.
        if task.value.desired >= .shutdown { return }
        if let service = task.value.service, state.unallocatedServices.contains(service),
            !services.contains(service)
        {
            let text = "its service waits for addresses or ports"
            let reason =
                state.find(service)?.value.reason ?? Reason(.serviceWaits, text, since: time)
            explain(.task(task.id), reason, instead: task.value.reason)
            return
        }
        if task.value.template !== template {
            template = task.value.template
            wishes = wishes(of: task.value.template)
            lack = nil
        }
        if lack == nil {
            switch takePlaces(claim) {
            case .success(let places): commands.append(.allocateTask(task.id, places))
            case .failure(let found): lack = found
            }
        }
        if let lack { explain(.task(task.id), lack.reason, instead: task.value.reason) }
    }

    private func wishes(of template: Shared<TaskTemplate>) -> [Wish] {
        state.wantedNetworks(of: template).map { network in
            Wish(
                network: network,
                isOverlay: state.isOverlay(network),
                addresses: template.value.networks.first { $0.network == network }?.addresses ?? []
            )
        }
    }

    /// Allocates on all networks of the current template, or on none.
    private mutating func takePlaces(
        _ claim: FormerAddresses.Claim?
    ) -> Result<[TaskAttachment], Lack> {
        var places: [TaskAttachment] = []
        places.reserveCapacity(wishes.count)
        for place in wishes.indices {
            let network = wishes[place].network
            guard wishes[place].isOverlay else {
                places.append(TaskAttachment(network: network, addresses: []))
                continue
            }
            let picked = ipamState.pick(
                network,
                claim,
                among: former,
                wished: wishes[place].addresses,
                at: time
            )
            if case .success(let addresses) = picked {
                places.append(TaskAttachment(network: network, addresses: addresses))
                continue
            }
            for place in places {
                _ = ipamState.pools.map.modify(place.network) { $0.untake(place.addresses) }
            }
            return addresses(picked, in: network).map { _ in [] }
        }
        return .success(places)
    }

    // MARK: Common functions

    /// Unwraps a pick, and turns a shortage into a reason.
    private mutating func addresses(
        _ picked: Result<[InterfaceAddress], PoolShortage>?,
        in network: NetworkID
    ) -> Result<[InterfaceAddress], Lack> {
        switch picked {
        case .success(let addresses): return .success(addresses)
        case .failure(let shortage):
            let name = state.network(network)?.name ?? network.description
            if let until = shortage.until { due = min(due ?? until, until) }
            return .failure(Lack(reason: shortage.reason(in: name, at: time)))
        case nil:
            guard let name = state.network(network)?.name else {
                return .failure(lack(.networkMissing, "network \(network) is gone"))
            }
            return .failure(lack(.networkWaits, "network \(name) has no addresses yet"))
        }
    }

    private func lack(_ code: Reason.Code, _ text: String) -> Lack {
        Lack(reason: Reason(code, text, since: time))
    }

    /// Sets the reason once, and renews its text after a while: the text about an exhausted
    /// network changes with each address, and very many tasks may wait for one.
    private mutating func explain(
        _ reference: ObjectReference,
        _ reason: Reason,
        instead old: Reason?
    ) {
        if let old, old.code == reason.code {
            if old.text == reason.text { return }
            if old.renewal > time {
                due = min(due ?? old.renewal, old.renewal)
                return
            }
        }
        commands.append(.explain(reference, reason))
    }

    private struct Lack: Error {
        let reason: Reason
    }
}

extension IPAMState {
    /// Returns nil if the network has no pools.
    mutating func pick(
        _ network: NetworkID,
        _ claim: FormerAddresses.Claim?,
        among former: FormerAddresses,
        wished: [String] = [],
        at time: Timestamp
    ) -> Result<[InterfaceAddress], PoolShortage>? {
        let own = claim.map { ($0.addresses(in: network), $0.releasedAt) }
        let claimed = former.claimed.isEmpty ? [:] : former.claimed[network] ?? [:]
        return pools.map.modify(network) {
            $0.pick(wished: wished, former: own, besides: claimed, at: time)
        }
    }

    /// Combines a block with its gateway and VXLAN number; nil if no number is left.
    func subnet(_ block: CIDR, _ config: IPAMConfig, number: UInt32?) -> Subnet? {
        guard let number = number ?? nextNumber() else { return nil }
        let range = CIDR(loose: config.range)
        let reserved = config.reserved.entries.compactMap { IPAddress($0.value) }
        let gateway = IPAddress(config.gateway) ?? block.firstHost(except: reserved)
        return Subnet(block: block, range: range, gateway: gateway, number: number)
    }
}

extension NetworkSpec {
    /// VXLAN numbers that the user chose, in the order of the subnets.
    var wishedNumbers: [UInt32] {
        let list = driver?.options["com.docker.network.driver.overlay.vxlanid_list"] ?? ""
        return list.split(separator: ",").compactMap { UInt32($0) }
    }
}

extension CIDR {
    /// The first address after the block's base address that is not reserved, or the base address
    /// if the block has no other.
    func firstHost(except reserved: [IPAddress]) -> IPAddress {
        // One more candidate than there are reserved addresses.
        let hosts = (1...UInt32(clamping: reserved.count + 1)).map { host(at: $0) }
        return hosts.first { contains($0) && !reserved.contains($0) } ?? network
    }

    private func host(at offset: UInt32) -> IPAddress {
        switch network {
        case .v4(let base): .v4(IPv4Address(base.value &+ offset))
        case .v6(let base): .v6(IPv6Address(high: base.high, low: base.low &+ UInt64(offset)))
        }
    }
}
