package import Base

/// Validates specs of networks, nodes, clusters, secrets and configs, with SwarmKit's messages.
extension ClusterState {
    /// Drivers that managers accept.
    ///
    /// They manage `overlay` themselves; nodes manage the others.
    static var networkDrivers: [String] { ["overlay", "bridge", "host", "ipvlan", "macvlan"] }
    static var certificateLifetimeMin: Duration { .seconds(3600) }
    static var secretBytesMax: Int { 512_000 }
    static var configBytesMax: Int { 1_024_000 }
    static var subnetBitsMax: Int { 29 }

    func check(_ spec: NetworkSpec) throws(Rejection) {
        var violations = Violations()
        NameRule.check(spec.annotations.name, &violations)
        if spec.isPredefined {
            violations.add(
                "spec.annotations.labels",
                "label com.docker.swarm.predefined is for internally created predefined networks "
                    + "and cannot be applied by users",
                .permissionDenied
            )
        }
        if spec.hasIPv6 {
            violations.add(
                "spec.ipv6_enabled",
                "IPv6 cannot be enabled in a Swarm scoped network"
            )
        }
        if spec.lacksIPv4 {
            violations.add(
                "spec.ipv4_enabled",
                "IPv4 cannot be disabled in a Swarm scoped network"
            )
        }
        if let driver = spec.driver, driver.name == "" {
            violations.add(
                "spec.driver_config",
                "driver name: if driver is specified name is required"
            )
        } else if spec.configFrom == nil, !Self.networkDrivers.contains(spec.driverName) {
            violations.add("spec.driver_config.name", "invalid driver specified")
        }
        if spec.isIngress { checkIngress(spec, &violations) }
        checkIPAM(spec, &violations)
        try violations.check()
    }

    private func checkIngress(_ spec: NetworkSpec, _ violations: inout Violations) {
        if spec.isAttachable {
            violations.add("spec.attachable", "ingress network cannot be attachable")
        }
        if !spec.isOverlay {
            violations.add(
                "spec.driver_config.name",
                "only overlay networks can be used as ingress networks"
            )
        }
        if let ingress {
            violations.add(
                "spec.ingress",
                "ingress network (\(ingress)) is already present",
                .alreadyExists
            )
        }
    }

    private func checkIPAM(_ spec: NetworkSpec, _ violations: inout Violations) {
        guard let ipam = spec.ipam else { return }
        if let driver = ipam.driver, driver.name == "" {
            violations.add(
                "spec.ipam.driver",
                "driver name: if driver is specified name is required"
            )
        } else if let driver = ipam.driver, driver.name != "default" {
            violations.add("spec.ipam.driver.name", "invalid IPAM specified")
        }
        for (place, config) in ipam.configs.enumerated()
        where config.subnet != "" || config != IPAMConfig() {
            let field = "spec.ipam.configs[\(place)]"
            guard let subnet = CIDR(loose: config.subnet) else {
                violations.add(
                    field + ".subnet",
                    "ipam configuration: invalid subnet \(config.subnet)"
                )
                continue
            }
            if config.range != "" {
                guard let range = CIDR(loose: config.range) else {
                    violations.add(
                        field + ".range",
                        "ipam configuration: invalid range \(config.range)"
                    )
                    continue
                }
                if !subnet.contains(range) {
                    violations.add(
                        field + ".range",
                        "ipam configuration: subnet \(config.subnet) does not contain range \(config.range)"
                    )
                }
            }
            if config.gateway != "" {
                guard let gateway = IPAddress(config.gateway) else {
                    violations.add(
                        field + ".gateway",
                        "ipam configuration: invalid gateway \(config.gateway)"
                    )
                    continue
                }
                if !subnet.contains(gateway) {
                    violations.add(
                        field + ".gateway",
                        "ipam configuration: subnet \(config.subnet) does not contain gateway \(config.gateway)"
                    )
                }
            }
            checkReserved(config, in: subnet, field, &violations)
            if spec.isOverlay, let owner = ipamState.owner(overlapping: subnet) {
                violations.add(
                    field + ".subnet",
                    "ipam configuration: subnet \(config.subnet) overlaps with network \(owner)"
                )
            }
        }
    }

    private func checkReserved(
        _ config: IPAMConfig,
        in subnet: CIDR,
        _ field: String,
        _ violations: inout Violations
    ) {
        for (name, text) in config.reserved.entries.map({ ($0.key, $0.value) }) {
            let field = field + ".reserved[\(name)]"
            guard let address = IPAddress(text) else {
                violations.add(field, "ipam configuration: invalid auxiliary address \(text)")
                continue
            }
            if !subnet.contains(address) {
                violations.add(
                    field,
                    "ipam configuration: subnet \(config.subnet) does not contain auxiliary address \(text)"
                )
            }
        }
    }

    func check(_ spec: NodeSpec, of old: Node?) throws(Rejection) {
        var violations = Violations()
        if spec.annotations.name != "" { NameRule.check(spec.annotations.name, &violations) }
        if let old, old.spec.membership == .accepted, spec.membership == .pending {
            violations.add(
                "spec.membership",
                "membership cannot be changed from accepted to pending"
            )
        }
        try violations.check()
        // Consensus decides how many managers may leave. This check keeps the last one.
        guard let old, old.spec.desiredRole == .manager, spec.desiredRole == .worker else { return }
        let others = nodes.contains { _, node in
            node.value.id != old.id && node.value.spec.desiredRole == .manager
        }
        if !others {
            throw Rejection(
                .failedPrecondition,
                "attempting to demote the last manager of the swarm",
                field: "spec.desired_role"
            )
        }
    }

    func check(_ spec: ClusterSpec) throws(Rejection) {
        var violations = Violations()
        if spec.annotations.name != "default" {
            violations.add("spec.annotations.name", "modification of cluster name is not allowed")
        }
        PlacementStrategy.check(spec.annotations.labels, &violations)
        if let lifetime = spec.certificateLifetime, lifetime < Self.certificateLifetimeMin {
            violations.add(
                "spec.ca_config.node_cert_expiry",
                "minimum certificate expiry time is: 1h0m0s"
            )
        }
        if let period = spec.heartbeatPeriod, period < .zero {
            violations.add(
                "spec.dispatcher.heartbeat_period",
                "heartbeat time period cannot be a negative duration"
            )
        }
        try violations.check()
    }

    /// Validates the settings that a cluster gets at creation and keeps.
    func check(_ new: NewCluster) throws(Rejection) {
        var violations = Violations()
        if new.subnetBits > Self.subnetBitsMax {
            violations.add("subnet_size", "subnet size \(new.subnetBits) is above 29")
        }
        for (place, pool) in new.addressPools.enumerated() {
            let field = "default_address_pool[\(place)]"
            if pool.network.isV6 {
                violations.add(field, "address pool \(pool) is not IPv4")
            } else if pool.prefixBits > new.subnetBits {
                violations.add(
                    field,
                    "address pool \(pool) is smaller than a subnet of \(new.subnetBits) bits"
                )
            }
            let other = new.addressPools[..<place].first { $0.contains(pool) || pool.contains($0) }
            if let other { violations.add(field, "address pools \(other) and \(pool) overlap") }
        }
        let hasOneID = new.predefined.host != nil && new.predefined.host == new.predefined.bridge
        for (id, name) in new.predefined.named
        where hasOneID || networks[id] != nil || network(named: name) != nil {
            violations.add("networks", "network \(name) already exists", .alreadyExists)
        }
        try violations.check()
    }

    package func check(_ spec: SecretSpec) throws(Rejection) {
        var violations = Violations()
        NameRule.checkSecret(spec.annotations.name, &violations)
        if spec.driver != nil {
            if spec.driver?.name == "" {
                violations.add(
                    "spec.driver",
                    "driver name: if driver is specified name is required"
                )
            }
            if !spec.data.isEmpty {
                violations.add(
                    "spec.data",
                    "secret data must be empty when driver is specified"
                )
            }
        } else if spec.data.isEmpty || spec.data.count >= Self.secretBytesMax {
            violations.add(
                "spec.data",
                "secret data must be larger than 0 and less than 512000 bytes"
            )
        }
        try violations.check()
    }

    package func check(_ spec: ConfigSpec) throws(Rejection) {
        var violations = Violations()
        NameRule.checkSecret(spec.annotations.name, &violations)
        if spec.data.isEmpty || spec.data.count >= Self.configBytesMax {
            violations.add(
                "spec.data",
                "config data must be larger than 0 and less than 1024000 bytes"
            )
        }
        try violations.check()
    }
}

extension CIDR {
    /// Also accepts a block written as an address inside it, such as `10.0.0.1/24`.
    package init?(loose text: String) {
        let parts = text.split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count == 2, let address = IPAddress(parts[0]),
            !parts[1].isEmpty, parts[1].utf8.allSatisfy({ (48...57).contains($0) }),
            let bits = Int(parts[1])
        else { return nil }
        self.init(around: address, prefixBits: bits)
    }
}
