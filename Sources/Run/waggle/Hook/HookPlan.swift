package import Base
import HTTPAPI
package import Names

/// The requests to the daemon when a container starts: a pure function of the container's state,
/// bundle, annotations and addresses and of the networks' subnets.
package struct HookPlan: Hashable, Sendable {
    /// Inputs other than the annotations.
    package struct Circumstances: Sendable {
        package var state: OCIState
        /// Nil if the bundle has no `config.json`.
        package var bundle: OCIBundle?
        /// Addresses of the container's interfaces in order, without loopback and link-local ones.
        package var addresses: [IPAddress]
        /// Subnets of the networks that this node is attached to.
        package var blocks: [String: [CIDR]]
        /// Files that the host itself uses; they do not get the hostname of a container that
        /// mounts them.
        package var hostFiles: Set<String>

        package init(
            state: OCIState,
            bundle: OCIBundle?,
            addresses: [IPAddress],
            blocks: [String: [CIDR]] = [:],
            hostFiles: Set<String> = []
        ) {
            self.state = state
            self.bundle = bundle
            self.addresses = addresses
            self.blocks = blocks
            self.hostFiles = hostFiles
        }
    }

    /// The reason for a missing plan, as `why; what to do`.
    package struct Failure: Error, Hashable, Sendable {
        package let why: String
        package let advice: String
    }

    package let sandbox: SandboxRequest
    /// Endpoints that end with the sandbox.
    package private(set) var endpoints: [EndpointRequest]

    /// Digits of a container id that engines show, enough to tell containers apart.
    private static let shortDigits = 12

    /// The name of a container's sandbox.
    ///
    /// Throws: `Failure` if the id is no valid sandbox name.
    package static func sandboxName(
        _ state: OCIState,
        annotations: [String: String]
    ) throws(Failure) -> String {
        if let name = annotations[HookWishes.prefix + "sandbox"], NameRule.isName(name) {
            return name
        }
        // Engines generate ids of 64 digits, too long for a DNS label.
        if state.id.utf8.count == 64, NameRule.isContainerID(state.id) {
            return String(state.id.prefix(shortDigits))
        }
        guard NameRule.isName(state.id) else {
            throw Failure(
                why: "the container's id is not a valid name (\(NameRule.nameWanted))",
                advice: "give it one with the annotation \(HookWishes.prefix)sandbox"
            )
        }
        return state.id
    }

    /// `name` is the sandbox's name.
    package init(
        _ wishes: HookWishes,
        name: String,
        _ circumstances: Circumstances
    ) throws(Failure) {
        let state = circumstances.state
        let hostname = circumstances.bundle?.hostname.flatMap { NameRule.isName($0) ? $0 : nil }
        var endpoints: [EndpointRequest] = []
        let finder = AddressFinder(wishes, circumstances)
        if !wishes.ports.isEmpty, wishes.service == nil {
            throw Failure(
                why: "\(HookWishes.prefix)ports needs a service",
                advice: "name it with \(HookWishes.prefix)service"
            )
        }
        for network in wishes.networks {
            guard let found = try finder.addresses(in: network) else { continue }
            var endpoint = EndpointRequest(network: network, name: wishes.name ?? name)
            (endpoint.ip, endpoint.ip6) = found
            // podman creates the interfaces of a container with a user namespace after its hooks
            // have run.
            endpoint.findsAddress = found == (nil, nil)
            endpoint.taskAliases = Self.aliases(wishes, of: endpoint.name, hostname)
            if NameRule.isContainerID(state.id) { endpoint.containerID = state.id.lowercased() }
            endpoint.service = wishes.service
            endpoint.serviceID = wishes.serviceID
            endpoint.aliases = wishes.serviceAliases
            endpoint.ports = wishes.ports
            (endpoint.vip, endpoint.vip6) = finder.virtualAddresses(in: network)
            endpoint.tie = .sandbox(name)
            endpoints.append(endpoint)
        }
        var sandbox = SandboxRequest(
            name: name,
            place: .pid(state.pid ?? 0),
            networks: wishes.networks
        )
        sandbox.upstreams = wishes.upstreams
        sandbox.isInternal = wishes.isInternal
        // If the annotations list ports without 53, no program in the container needs port 53.
        sandbox.redirect =
            wishes.redirect ?? (wishes.ports.isEmpty || wishes.ports.contains { $0.port == 53 })
        sandbox.files = try Self.files(wishes, circumstances, hostname, endpoints)
        self.sandbox = sandbox
        self.endpoints = endpoints
    }

    /// The plan of a container in a namespace that another sandbox already serves; its endpoints
    /// end with its process.
    package func beside(_ pid: Int) -> HookPlan {
        var plan = self
        for index in plan.endpoints.indices { plan.endpoints[index].tie = .pid(pid) }
        return plan
    }

    /// The names after the first one, in lookup order, without duplicates.
    private static func aliases(
        _ wishes: HookWishes,
        of name: String,
        _ hostname: String?
    ) -> [String] {
        var aliases = wishes.aliases.filter { $0 != name }
        if let hostname, hostname != name, !aliases.contains(hostname) { aliases.append(hostname) }
        return aliases
    }

    private static func files(
        _ wishes: HookWishes,
        _ circumstances: Circumstances,
        _ hostname: String?,
        _ endpoints: [EndpointRequest]
    ) throws(Failure) -> Sandbox.ContainerFiles {
        var files = Sandbox.ContainerFiles()
        guard let bundle = circumstances.bundle else { return files }
        if !wishes.keepsResolvConf {
            switch bundle.file("/etc/resolv.conf") {
            case .at(let path, let root): (files.resolvConf, files.root) = (path, root)
            case .hidden(let mount):
                throw Failure(
                    why: "its /etc/resolv.conf is behind the mount at \(mount)",
                    advice: "mount a file of its own there, or set the annotation "
                        + "\(HookWishes.prefix)resolv-conf to keep"
                )
            case nil: break
            }
        }
        guard let hostname else { return files }
        func own(_ path: String) -> String? {
            bundle.mountedFile(path).flatMap { circumstances.hostFiles.contains($0) ? nil : $0 }
        }
        files.hosts = own("/etc/hosts")
        files.hostnameFile = own("/etc/hostname")
        files.hostname = hostname
        var addresses: [IPAddress] = []
        for endpoint in endpoints {
            let own = [endpoint.ip.map { IPAddress.v4($0) }, endpoint.ip6.map { .v6($0) }]
            for case let address? in own where !addresses.contains(address) {
                addresses.append(address)
            }
        }
        files.addresses = addresses
        return files
    }
}

/// Finds a container's addresses in each of its networks.
private struct AddressFinder {
    private let wishes: HookWishes
    private let circumstances: HookPlan.Circumstances

    init(_ wishes: HookWishes, _ circumstances: HookPlan.Circumstances) {
        self.wishes = wishes
        self.circumstances = circumstances
    }

    /// Addresses in a network: those from the annotations, otherwise those of the interfaces, or
    /// none if the interfaces do not exist yet.
    ///
    /// Nil if the annotations request no name either, as for a container that only resolves other
    /// names.
    func addresses(
        in network: String
    ) throws(HookPlan.Failure) -> (ip: IPv4Address?, ip6: IPv6Address?)? {
        if !wishes.addresses.isEmpty {
            let named = Self.of(wishes.addresses, network, wishes.networks.count)
            if named != (nil, nil) { return named }
            let key = HookWishes.prefix + "ip"
            throw HookPlan.Failure(
                why: "\(key) has no address for network \(network)",
                advice: "add \(network)=ADDR to it"
            )
        }
        let all = circumstances.addresses
        let v4 = try pick(all.filter { if case .v4 = $0 { true } else { false } }, network)
        let v6 = try pick(all.filter { if case .v6 = $0 { true } else { false } }, network)
        if v4 == nil, v6 == nil, !wantsName { return nil }
        var found: (ip: IPv4Address?, ip6: IPv6Address?) = (nil, nil)
        if case .v4(let address)? = v4 { found.ip = address }
        if case .v6(let address)? = v6 { found.ip6 = address }
        return found
    }

    func virtualAddresses(in network: String) -> (IPv4Address?, IPv6Address?) {
        Self.of(wishes.virtualAddresses, network, wishes.networks.count)
    }

    private var wantsName: Bool {
        wishes.name != nil || wishes.service != nil || !wishes.aliases.isEmpty
    }

    private func pick(
        _ candidates: [IPAddress],
        _ network: String
    ) throws(HookPlan.Failure) -> IPAddress? {
        do throws(ContainerAddress.Ambiguous) {
            return try ContainerAddress.pick(
                candidates,
                blocks: circumstances.blocks[network] ?? []
            )
        } catch {
            let list = error.candidates.map { "\($0)" }.joined(separator: ", ")
            throw HookPlan.Failure(
                why: "the container has several addresses (\(list)), and the subnets of network "
                    + "\(network) do not match exactly one of them",
                advice: "set the annotation \(HookWishes.prefix)ip to \(network)=ADDR"
            )
        }
    }

    /// The addresses assigned to this network; one without a network name belongs to the only
    /// network.
    private static func of(
        _ assigned: [HookWishes.Assigned<IPAddress>],
        _ network: String,
        _ networkCount: Int
    ) -> (IPv4Address?, IPv6Address?) {
        var found: (IPv4Address?, IPv6Address?) = (nil, nil)
        for one in assigned
        where one.network == network || one.network == nil && networkCount == 1 {
            switch one.value {
            case .v4(let address): found.0 = found.0 ?? address
            case .v6(let address): found.1 = found.1 ?? address
            }
        }
        return found
    }
}
