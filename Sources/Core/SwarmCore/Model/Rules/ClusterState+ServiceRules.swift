/// Validates service specs against the rest of the cluster state, with SwarmKit's messages.
extension ClusterState {
    /// `old`: the service to update; nil for a new one.
    func check(_ spec: ServiceSpec, of old: Service?) throws(Rejection) {
        var violations = Violations()
        NameRule.check(spec.annotations.name, &violations)
        PlacementStrategy.check(spec.annotations.labels, &violations)
        spec.task.check(&violations)
        checkMode(spec, &violations)
        spec.update?.check("spec.update", &violations)
        spec.rollback?.check("spec.rollback", &violations)
        checkEndpoint(spec, &violations)
        checkNetworks(spec, old, &violations)
        checkReferences(spec, &violations)
        checkPorts(spec, of: old?.id, &violations)
        if let old { checkUpdate(spec, of: old, &violations) }
        if spec.hasIngressPort, ingressForServices == nil {
            violations.add(
                "spec.endpoint.ports",
                "service needs ingress network, but no ingress network is present",
                .failedPrecondition
            )
        }
        try violations.check()
    }

    private var ingressForServices: NetworkID? {
        ingress.flatMap { networks[$0]?.value.isPendingDelete ?? true ? nil : $0 }
    }

    private func checkMode(_ spec: ServiceSpec, _ violations: inout Violations) {
        switch spec.mode {
        case .replicated(let replicas) where replicas > UInt64(Int64.max):
            violations.add(
                "spec.mode.replicas",
                "Number of replicas must be non-negative"
            )
        case .replicatedJob(let concurrent, let total):
            if concurrent > UInt64(Int64.max) {
                violations.add(
                    "spec.mode.max_concurrent",
                    "Maximum concurrent jobs must not be negative"
                )
            }
            if total > UInt64(Int64.max) {
                violations.add(
                    "spec.mode.total_completions",
                    "Total completed jobs must not be negative"
                )
            }
        default: break
        }
        if spec.mode?.isJob ?? false, spec.update != nil {
            violations.add("spec.update", "update config is not allowed for jobs")
        }
    }

    private func checkEndpoint(_ spec: ServiceSpec, _ violations: inout Violations) {
        var published: Set<IPAMState.PortKey> = []
        for (place, port) in spec.ports.enumerated() {
            let field = "spec.endpoint.ports[\(place)]"
            if !(1...65535).contains(port.target) || port.published > 65535 {
                violations.add(field, "EndpointSpec: ports are numbers from 1 to 65535")
            }
            if port.mode == .ingress, spec.endpointMode == .dnsrr {
                violations.add(
                    field,
                    "EndpointSpec: port published with ingress mode can't be used with dnsrr mode"
                )
            }
            if port.published > 0, !published.insert(port.key).inserted {
                violations.add(field, "EndpointSpec: duplicate published ports provided")
            }
        }
    }

    /// A service may keep a network that is being removed, but not attach to one.
    private func checkNetworks(
        _ spec: ServiceSpec,
        _ old: Service?,
        _ violations: inout Violations
    ) {
        let kept = Set(old?.spec.attachments.compactMap(\.network) ?? [])
        for (place, config) in spec.attachments.enumerated() {
            let field = "spec.task.networks[\(place)].target"
            guard let id = config.network, let network = networks[id]?.value,
                !network.isPendingDelete || kept.contains(id)
            else {
                violations.add(field, "network \(config.target) not found")
                continue
            }
            if network.spec.isIngress {
                violations.add(
                    field,
                    "Service cannot be explicitly attached to the ingress network \"\(network.name)\""
                )
            }
        }
    }

    private func checkReferences(_ spec: ServiceSpec, _ violations: inout Violations) {
        guard let container = spec.task.container else { return }
        let secrets = container.secrets.filter { reference in
            reference.name != "" && reference.id != "" && reference.file?.name != ""
                && SecretID(reference.id).flatMap { secret($0) }?.spec.annotations.name
                    != reference.name
        }.map(\.name)
        if !secrets.isEmpty {
            violations.add(
                "spec.task.container.secrets",
                "\(secrets.count == 1 ? "secret" : "secrets") not found: "
                    + secrets.joined(separator: ", ")
            )
        }
        let configs = container.configs.filter { reference in
            reference.name != "" && reference.id != ""
                && ConfigID(reference.id).flatMap { config($0) }?.spec.annotations.name
                    != reference.name
        }.map(\.name)
        if !configs.isEmpty {
            violations.add(
                "spec.task.container.configs",
                "\(configs.count == 1 ? "config" : "configs") not found: "
                    + configs.joined(separator: ", ")
            )
        }
    }

    /// An ingress port is open on every node, so no other service may publish it.
    ///
    /// Several services may publish the same port in host mode.
    private func checkPorts(
        _ spec: ServiceSpec,
        of id: ServiceID?,
        _ violations: inout Violations
    ) {
        for (place, port) in spec.ports.enumerated() where port.published > 0 {
            for (key, mode) in publishedPorts.from(Pair(port.key, .first)) {
                if key.first != port.key { break }
                if key.second == id || (mode == .host && port.mode == .host) { continue }
                let other = services[key.second]?.value.name ?? ""
                violations.add(
                    "spec.endpoint.ports[\(place)].published_port",
                    "port '\(port.published)' is already in use by service '\(other)' (\(key.second)) as "
                        + (mode == .ingress ? "an ingress port" : "a host-published port")
                )
                break
            }
        }
    }

    private func checkUpdate(
        _ spec: ServiceSpec,
        of old: Service,
        _ violations: inout Violations
    ) {
        if spec.annotations.name != old.name {
            violations.add(
                "spec.annotations.name",
                "renaming services is not supported",
                .unimplemented
            )
        }
        if !(spec.mode?.isSameKind(as: old.spec.mode) ?? (old.spec.mode == nil)) {
            violations.add("spec.mode", "service mode change is not allowed", .unimplemented)
        }
        if spec.task.networks.isEmpty, old.spec.task.networks.isEmpty,
            spec.networks != old.spec.networks
        {
            violations.add(
                "spec.networks",
                "changing network in service is not supported",
                .unimplemented
            )
        }
    }
}
