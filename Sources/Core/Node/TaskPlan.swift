import Base
package import Names
package import Overlay
package import SwarmCore

/// Everything that one task needs on its node: interfaces, a resolver and names.
///
/// The task's sandbox is named like its container, and its endpoints end with the sandbox.
package struct TaskPlan: Sendable {
    /// A container outside of services, whose task only has its addresses.
    package struct Standalone: Sendable {
        package var name: String
        package var container: String
        package var aliases: [String] = []
        /// Name servers for names outside of the swarm.
        package var servers: [String] = []
        /// The names of the sysctls that the user has set.
        package var sysctls: [String] = []
        package var ports: [PortConfig] = []

        package init(name: String, container: String) {
            self.name = name
            self.container = container
        }
    }

    /// The network of tasks that are on none.
    private static let loneNetwork = "bridge"

    private let task: SwarmTask
    private let assignment: Assignment
    private let standalone: Standalone?

    /// Returns nil for a task that uses the machine's own network.
    package init?(_ task: SwarmTask, in assignment: Assignment, standalone: Standalone? = nil) {
        if assignment.isOnHost(task) { return nil }
        self.task = task
        self.assignment = assignment
        self.standalone = standalone
    }

    /// The task of a sandbox that has its name from a plan.
    package static func task(ofSandbox name: String) -> TaskID? {
        name.lastIndex(of: ".").flatMap { TaskID(name[name.index(after: $0)...]) }
    }

    private var spec: TaskSpec { task.template.value.spec }
    private var sandboxName: String {
        standalone.map { "\($0.name).\(task.id)" } ?? task.displayName
    }

    // MARK: Interfaces

    /// The ports that lead to this task alone; the node chooses a number for those without one.
    package var hostPorts: [PortConfig] {
        (standalone?.ports ?? task.template.value.endpoint.ports).filter { $0.mode == .host }
            .map { port in
                // An earlier attempt may have told managers of its choice.
                let known = task.status.ports.first {
                    $0.target == port.target && $0.transport == port.transport
                }
                return port.published == 0 ? known ?? port : port
            }
    }

    package var networks: [OverlayNetwork] {
        task.attachments.compactMap {
            assignment.networks[$0.network].flatMap { OverlayNetwork($0) }
        }
    }

    /// The container in the namespace of a process; `ports`: its host ports with their numbers.
    package func container(pid: Int32, ports: [PortConfig]) -> AttachedContainer {
        let legs: [ContainerLeg] = task.attachments.flatMap { attachment -> [ContainerLeg] in
            guard assignment.networks[attachment.network] != nil,
                let network = OverlayID("\(attachment.network)")
            else { return [] }
            return attachment.addresses.compactMap { InterfaceIP($0) }
                .map { ContainerLeg(network: network, address: $0) }
        }
        var container = AttachedContainer(
            id: OverlayID(task.id),
            namespace: NamespacePath(pid: pid),
            legs: legs
        )
        container.meshPorts = assignment.meshPorts(of: task)
        container.sysctls = standalone?.sysctls ?? spec.container?.sysctls.entries.map(\.key) ?? []
        for port in ports where port.mode == .host {
            container.hostPorts[port.onNode] = UInt16(clamping: port.target)
        }
        return container
    }

    // MARK: Names

    /// The networks whose names the task resolves; published ports have no names.
    private var namedNetworks: [SwarmCore.Network] {
        task.attachments.compactMap { assignment.networks[$0.network] }.filter {
            !$0.spec.isIngress
        }
    }

    /// The ids of those networks in gossip, by their names.
    package var networkIDs: [String: String] {
        var ids: [String: String] = [:]
        for network in namedNetworks {
            if let name = network.domain { ids[name] = "\(network.id)" }
        }
        return ids
    }

    /// The resolver in the namespace of a process.
    package func sandbox(pid: Int32) -> SandboxRequest {
        let named = namedNetworks
        let domains = named.compactMap(\.domain)
        var request = SandboxRequest(
            name: sandboxName,
            place: .pid(Int(pid)),
            networks: domains.isEmpty ? [Self.loneNetwork] : domains
        )
        request.isInternal = !named.isEmpty && named.allSatisfy { $0.spec.isInternal }
        let servers = standalone?.servers ?? spec.container?.dns?.nameservers ?? []
        request.upstreams = servers.compactMap { IPAddress($0) }.map { server in
            UpstreamChoice(
                SocketEndpoint(address: server, port: 53),
                fromSandbox: !server.isLoopback
            )
        }
        return request
    }

    /// The task's names on each of its networks: its service's, `web.1` and `web.1.TASK`.
    package var endpoints: [EndpointRequest] {
        task.attachments.compactMap { attachment in
            guard let network = assignment.networks[attachment.network], let domain = network.domain
            else { return nil }
            var endpoint = EndpointRequest(network: domain, name: standalone?.name ?? sandboxName)
            endpoint.id = "\(task.id).\(network.id)"
            endpoint.tie = .sandbox(sandboxName)
            for address in attachment.addresses {
                switch address.address {
                case .v4(let own): endpoint.ip = own
                case .v6(let own): endpoint.ip6 = own
                }
            }
            let container = standalone?.container ?? task.status.container?.id ?? ""
            if NameRule.isContainerID(container) { endpoint.containerID = container }
            if let standalone {
                endpoint.taskAliases = standalone.aliases.filter {
                    NameRule.isName($0) && $0 != standalone.name
                }
            } else {
                addService(to: &endpoint, on: network.id)
            }
            return endpoint
        }
    }

    private func addService(to endpoint: inout EndpointRequest, on network: SwarmCore.NetworkID) {
        let service = task.template.value.serviceAnnotations.name
        if task.slot > 0 { endpoint.taskAliases = ["\(service).\(task.slot)"] }
        let aliases = spec.networks.first { $0.target == "\(network)" }?.aliases ?? []
        endpoint.aliases = aliases.filter { NameRule.isName($0) && $0 != service }
        guard NameRule.isName(service) else { return }
        endpoint.service = service
        endpoint.serviceID = task.service.map { "\($0)" }
        let virtual = task.service.flatMap { assignment.services[$0] }?.virtualIPs ?? []
        for own in virtual where own.network == network {
            if case .v4(let address) = own.address.address { endpoint.vip = address }
        }
    }
}

extension SwarmCore.Network {
    /// The name under which containers find its services; its id if its name is no DNS name.
    var domain: String? { [name, "\(id)"].first { NameRule.isName($0) } }
}
