import Agent
import Base
import DockerWire
import HTTPAPI
import LinuxSystem
import Names
import SwarmCore

extension PlainContainers {
    /// A place on a swarm's network that managers have granted to a container.
    struct Grant {
        let task: SwarmTask
        /// The container's name, which other containers resolve.
        let name: String
        let container: String
        let place: PlainContainer.Place
    }
}

/// Interfaces, resolver and names of containers outside of services.
extension TaskConnections {
    /// A holder's command line has each port that it publishes.
    private static let lineBytesMax = 1 << 20

    /// Connects the namespace of a holder, whose user's container has not started.
    func connect(_ grant: PlainContainers.Grant, _ pid: Int32) async throws {
        var task = grant.task
        // Its sandbox is found by this name's end, like those of all tasks.
        task.name = "\(grant.name).\(task.id)"
        var spec = ContainerSpec()
        spec.dns = DNSConfig()
        spec.dns?.nameservers = grant.place.servers
        for name in grant.place.sysctls { spec.sysctls[name] = "" }
        var template = task.template.value
        template.spec.runtime = .container(spec)
        template.endpoint.ports = grant.place.ports
        task.template = Shared(template)
        _ = try await hooks.wire(task, pid)
        try await hooks.serve(task, pid)
        try await announce(task, grant)
    }

    private func announce(_ task: SwarmTask, _ grant: PlainContainers.Grant) async throws {
        let networks = session.orders.value.assignment?.networks
        var requests: [EndpointRequest] = []
        for attachment in task.attachments {
            guard let network = networks?[attachment.network], let name = Self.name(of: network)
            else { continue }
            var endpoint = EndpointRequest(network: name, name: grant.name)
            endpoint.id = "\(task.id).\(network.id)"
            for address in attachment.addresses {
                switch address.address {
                case .v4(let own): endpoint.ip = own
                case .v6(let own): endpoint.ip6 = own
                }
            }
            endpoint.taskAliases = grant.place.aliases.filter {
                NameRule.isName($0) && $0 != grant.name
            }
            endpoint.containerID = grant.container
            endpoint.tie = .sandbox(task.displayName)
            requests.append(endpoint)
        }
        let endpoints = requests
        try await loop.change { state throws(ControlState.Failure) in
            _ = try state.add(endpoints)
        }
    }

    /// The pause process in whose namespace a task has its resolver.
    func sandboxProcess(of task: TaskID) async throws -> Int32? {
        try await loop.perform { state in
            state.registry.sandboxes.first { $0.key.hasSuffix(".\(task)") }?.value.place.processID
        }
    }

    /// The process that holds the namespace of a container outside of services, after a restart of
    /// the daemon.
    func holder(of task: TaskID) async throws -> (pid: Int32, ports: [PortConfig])? {
        let pid = try await sandboxProcess(of: task)
        // The numbers of processes are used again, but not for this program.
        guard let pid,
            let line = try? TextFile.read(path: "/proc/\(pid)/cmdline", bytesMax: Self.lineBytesMax)
        else { return nil }
        let words = line.split(separator: "\0").map { String($0) }
        guard words.first == PauseImage.path else { return nil }
        return (pid, words.dropFirst().compactMap { PortConfig(argument: $0) })
    }
}
