/// The only functions that write objects and their indexes, one for each kind. Tasks have their
/// own file.
extension ClusterState {
    mutating func write(_ new: Service?, over old: Shared<Service>?, _ stamp: Stamp) {
        let box = new.map { Shared($0) }
        changes.append(Change(version: stamp.version, content: .service(.init(old: old, new: box))))
        if let old = old?.value { unlist(old) }
        if let new {
            services[new.id] = box
            stackServices[Pair(new.spec.annotations.stack, new.id)] = box
            list(new)
        } else if let old {
            services.removeValue(for: old.value.id)
        }
    }

    private mutating func unlist(_ service: Service) {
        let id = service.id
        if serviceNames[service.name.folded] == id {
            serviceNames.removeValue(for: service.name.folded)
        }
        for network in wantedNetworks(of: service.template) {
            networkServices.remove(Pair(network, id))
        }
        for secret in service.spec.secretIDs { secretServices.remove(Pair(secret, id)) }
        for config in service.spec.configIDs { configServices.remove(Pair(config, id)) }
        for port in service.publishedPorts { publishedPorts.removeValue(for: Pair(port.key, id)) }
        unallocatedServices.remove(id)
        stackServices[Pair(service.spec.annotations.stack, id)] = nil
        if service.isPendingDelete { leavingServices.remove(id) }
        if service.template.value.hasMounts { serviceMounts[id] = nil }
        if service.hasIngressPort { publishers[id] = nil }
        (serviceVolumes[id], serviceBuilds[id]) = (nil, nil)
    }

    private mutating func list(_ service: Service) {
        let id = service.id
        for network in wantedNetworks(of: service.template) {
            networkServices.insert(Pair(network, id))
        }
        for secret in service.spec.secretIDs { secretServices.insert(Pair(secret, id)) }
        for config in service.spec.configIDs { configServices.insert(Pair(config, id)) }
        if service.template.value.hasMounts { serviceMounts[id] = LocalMounts(service.spec) }
        let sources = service.volumeSources
        if !sources.isEmpty { serviceVolumes[id] = sources }
        serviceBuilds[id] = ServiceBuilds(of: service)
        // Its last tasks still answer while they stop.
        if service.hasIngressPort { publishers[id] = ServiceAddresses(of: service) }
        // A service that is being removed frees its name and its ports for other services.
        if service.isPendingDelete {
            leavingServices.insert(id)
            return
        }
        serviceNames[service.name.folded] = id
        for port in service.publishedPorts { publishedPorts[Pair(port.key, id)] = port.mode }
        if !isAllocated(service) { unallocatedServices.insert(id) }
    }

    mutating func write(_ new: Network?, over old: Shared<Network>?, _ stamp: Stamp) {
        let mesh = allocatedIngress
        defer {
            // Every node needs an address on the ingress network.
            if allocatedIngress != mesh { for (id, _) in nodes { checkPlaces(of: id) } }
        }
        let box = new.map { Shared($0) }
        changes.append(Change(version: stamp.version, content: .network(.init(old: old, new: box))))
        if let old = old?.value {
            if networkNames[old.name.folded] == old.id {
                networkNames.removeValue(for: old.name.folded)
            }
            unallocatedNetworks.remove(old.id)
            if ingress == old.id { ingress = nil }
            if new == nil { networks.removeValue(for: old.id) }
        }
        guard let new else { return }
        networks[new.id] = box
        if new.spec.isIngress { ingress = new.id }
        if new.isPendingDelete { return }
        networkNames[new.name.folded] = new.id
        if !new.isAllocated { unallocatedNetworks.insert(new.id) }
    }

    mutating func write(_ new: Node?, over old: Shared<Node>?, _ stamp: Stamp) {
        let box = new.map { Shared($0) }
        changes.append(Change(version: stamp.version, content: .node(.init(old: old, new: box))))
        if let old = old?.value {
            if old.hostname != "" { hostnames.remove(Pair(old.hostname.folded, old.id)) }
            if new == nil {
                nodes.removeValue(for: old.id)
                unattachedNodes.remove(old.id)
            }
        }
        guard let new else { return }
        nodes[new.id] = box
        if new.hostname != "" { hostnames.insert(Pair(new.hostname.folded, new.id)) }
        if old?.value.attachments != new.attachments { checkPlaces(of: new.id) }
    }

    mutating func write(_ new: Secret?, over old: Shared<Secret>?, _ stamp: Stamp) {
        let box = new.map { Shared($0) }
        changes.append(Change(version: stamp.version, content: .secret(.init(old: old, new: box))))
        if let old = old?.value {
            secretNames.removeValue(for: old.spec.annotations.name.folded)
            secrets.removeValue(for: old.id)
        }
        guard let new else { return }
        secretNames[new.spec.annotations.name.folded] = new.id
        secrets[new.id] = box
    }

    mutating func write(_ new: Config?, over old: Shared<Config>?, _ stamp: Stamp) {
        let box = new.map { Shared($0) }
        changes.append(Change(version: stamp.version, content: .config(.init(old: old, new: box))))
        if let old = old?.value {
            configNames.removeValue(for: old.spec.annotations.name.folded)
            configs.removeValue(for: old.id)
        }
        guard let new else { return }
        configNames[new.spec.annotations.name.folded] = new.id
        configs[new.id] = box
    }

    mutating func write(_ new: Cluster, _ stamp: Stamp) {
        let box = Shared(new)
        changes.append(
            Change(version: stamp.version, content: .cluster(.init(old: cluster, new: box)))
        )
        cluster = box
    }
}

extension ServiceSpec {
    var secretIDs: [SecretID] { task.container?.secrets.compactMap { SecretID($0.id) } ?? [] }
    var configIDs: [ConfigID] { task.container?.configs.compactMap { ConfigID($0.id) } ?? [] }
}

extension Service {
    /// Whether every node answers a port of the service.
    fileprivate var hasIngressPort: Bool {
        endpoint?.ports.contains { $0.mode == .ingress } ?? false
    }

    /// The ports of the spec and the allocated ones, without those that are still to be chosen.
    var publishedPorts: [PortConfig] {
        spec.ports.filter { $0.published > 0 } + (endpoint?.ports ?? []).filter { $0.published > 0 }
    }
}

extension PortConfig {
    var key: IPAMState.PortKey { .init(transport: transport, port: published) }
}
