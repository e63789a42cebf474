import Agent
import Base
import DataPlane
import Gossip
import HTTPAPI
import LinuxSystem
import Manager
import Names
import Overlay
import SwarmCore

/// Connects this node's tasks: interfaces by the data plane, a resolver and names by the control
/// thread, and reports to the managers.
///
/// A task's sandbox is named like its container, and its endpoints end with the sandbox. Both are
/// stored like those of a command, so names are answered while the daemon starts, before the
/// container engine is asked.
struct TaskConnections: Sendable {
    /// The network of tasks that are on none.
    private static let loneNetwork = "bridge"
    private static let cgroupBytesMax = 65_536

    let loop: ControlLoop
    let backends: Board<Backends?>
    let plane: DataPlane
    let network: NodeNetwork
    let gossip: GossipControl
    let session: ManagerSession
    let folders: TaskFolders
    /// Where other nodes send this node's frames of overlay networks.
    let tunnel: IPAddress?
    let overlay: Board<Configuration.Overlay>

    /// What the agent calls for each task.
    var hooks: AgentHooks {
        AgentHooks(
            isOnHost: { task in assignment.isOnHost(task) },
            wire: { task, pid in try await wire(task, pid) },
            serve: { task, pid in try await serve(task, pid) },
            place: { task, node, more, owners in
                let files = assignment.files
                let all = try ContainerFile.all(of: task, on: node, from: files)
                return try folders.write((all + more).map(owners.onNode), for: task.id)
            },
            clear: { task in try folders.remove(task) },
            announce: { task in try await announce(task) },
            drain: { task in try await drain(task) },
            unwire: { task in try await unwire(task) },
            report: { reports in try await session.report(reports) }
        )
    }

    private var leftovers: TaskLeftovers {
        TaskLeftovers(loop: loop, plane: plane, folders: folders)
    }
    private var assignment: Assignment { session.orders.value.assignment ?? Assignment() }

    // MARK: Interfaces

    /// Returns the ports of this node alone that lead to the task.
    private func wire(_ task: SwarmTask, _ pid: Int32) async throws -> [PortConfig] {
        try await network.checkReady()
        let assignment = assignment
        if assignment.isOnHost(task) { return [] }
        var task = task
        task.status.ports = try await hostPorts(of: task)
        let (container, networks) = assignment.container(of: task, pid)
        try await plane.attach(container, to: networks)
        try await tellOthers(of: "\(container.id)", container.legs)
        return task.status.ports
    }

    /// The task's ports in host mode; for those without a number the node chooses one.
    private func hostPorts(of task: SwarmTask) async throws -> [PortConfig] {
        var ports: [PortConfig] = []
        for var port in task.template.value.endpoint.ports where port.mode == .host {
            if port.published == 0 {
                // An earlier attempt may have told managers of its choice.
                let known = task.status.ports.first {
                    $0.target == port.target && $0.transport == port.transport
                }
                port.published =
                    if let known { known.published } else { try await freePort(for: port) }
            }
            ports.append(port)
        }
        return ports
    }

    /// Chooses a port of the node that no program has.
    func freePort(for port: PortConfig) async throws -> UInt32 {
        UInt32(try await plane.freePort(port.onNode.transport).number)
    }

    /// Removes the task's interfaces.
    ///
    /// Its addresses refuse connections for a while, so other nodes keep their way to them.
    private func unwire(_ task: TaskID) async throws {
        await network.waitForAdoption()
        let id = TaskLeftovers.id(task)
        let legs = plane.tables.containers.first { $0.id == id }?.legs ?? []
        let pause = try await sandboxProcess(of: task)
        try await leftovers.remove(task)
        // It ignores SIGTERM, so that a stopping task keeps its network. An engine that shuts down
        // takes no more requests, and would wait ten seconds for it.
        if let pause { ProcessWatch.kill(pid: pause, running: PauseImage.path) }
        if legs.isEmpty { return }
        Task { [gossip] in
            try await Task.sleep(for: .milliseconds(AttachedContainer.lingerMilliseconds))
            for leg in legs {
                try await gossip.removeOwnPeer("\(id).\(leg.network)", on: "\(leg.network)")
            }
        }
    }

    /// Tells other nodes that the container's addresses are on this node.
    private func tellOthers(of container: String, _ legs: [ContainerLeg]) async throws {
        guard let tunnel else { return }
        for leg in legs {
            let peer = PeerRecord(
                address: leg.address.address,
                prefixBits: UInt8(leg.address.prefixBits),
                hardwareAddress: leg.hardware.bytes,
                tunnelAddress: tunnel
            )
            try await gossip.setOwnPeer(
                "\(container).\(leg.network)",
                on: "\(leg.network)",
                peer
            )
        }
    }

    /// Lets published ports answer on this node, as managers assign it.
    func joinMesh() async throws -> [OverlayProblem]? {
        let (mesh, addresses) = (assignment.routingMesh, overlay.value.publish)
        let tables = plane.tables
        if mesh == tables.mesh, addresses == tables.publishedAt { return nil }
        let problems = await plane.setMesh(mesh, publishedAt: addresses)
        guard let mesh, let tunnel else { return problems }
        let leg = ContainerLeg(network: mesh.network.id, address: mesh.address)
        // Containers answer to this address. The key has to differ from those of other nodes.
        try await tellOthers(of: "mesh.\(tunnel)", [leg])
        return problems
    }

    /// Tells the data plane whether a machine that is no router may become one.
    func limitForwarding() async -> [OverlayProblem]? {
        let isLimited = overlay.value.limitsForwarding
        if isLimited == plane.tables.limitsForwarding { return nil }
        return await plane.change { $0.limitsForwarding = isLimited }
    }

    /// Tells the data plane of the containers that run, once it has the gateway bridge.
    ///
    /// They keep their interfaces; those of all others are removed.
    func begin() async throws {
        let orders = session.orders.value
        _ = await limitForwarding()
        if case .v4(let address) = tunnel, let port = orders.swarm?.vxlanPort {
            try await plane.setTunnel(address: address, port: UInt16(clamping: port))
        }
        let assignment = assignment
        var networks: [OverlayNetwork] = []
        var containers: [AttachedContainer] = []
        for var task in assignment.allTasks where task.isLive && !assignment.isOnHost(task) {
            guard let pid = try await process(of: &task) else { continue }
            let (container, own) = assignment.container(of: task, pid)
            try await tellOthers(of: "\(container.id)", container.legs)
            containers.append(container)
            networks += own.filter { new in !networks.contains { $0.id == new.id } }
        }
        _ = try await joinMesh()
        let (board, isFresh) = (backends, containers.isEmpty)
        try await loop.perform { $0.follow(backends: board, isFresh: isFresh) }
        let problems = await plane.replace(networks: networks, containers: containers)
        if let problem = problems.first(where: { $0.subject == .gateway }) { throw problem }
    }

    /// Finds a task's process; managers do not know the ports of a container outside of services.
    private func process(of task: inout SwarmTask) async throws -> Int32? {
        if task.isAttachment {
            guard let holder = try await holder(of: task.id) else { return nil }
            task.status.ports = holder.ports
            return holder.pid
        }
        return task.status.container.flatMap { Self.isThere($0) ? $0.pid : nil }
    }

    /// Whether the process is still that container's: the numbers of processes are used again.
    private static func isThere(_ container: ContainerStatus) -> Bool {
        let path = "/proc/\(container.pid)/cgroup"
        let groups = try? TextFile.read(path: path, bytesMax: cgroupBytesMax)
        return container.pid > 0 && container.id != "" && groups?.contains(container.id) == true
    }

    // MARK: Names

    private func serve(_ task: SwarmTask, _ pid: Int32) async throws {
        let assignment = assignment
        if assignment.isOnHost(task) { return }
        // Published ports have no names.
        let networks = task.attachments.compactMap { assignment.networks[$0.network] }
            .filter { !$0.spec.isIngress }
        let names = networks.compactMap { Self.name(of: $0) }
        var request = SandboxRequest(
            name: task.displayName,
            place: .pid(Int(pid)),
            networks: names.isEmpty ? [Self.loneNetwork] : names
        )
        request.isInternal = !networks.isEmpty && networks.allSatisfy { $0.spec.isInternal }
        let servers = task.template.value.spec.container?.dns?.nameservers ?? []
        request.upstreams = servers.compactMap { text in
            IPAddress(text).map { server in
                UpstreamChoice(
                    SocketEndpoint(address: server, port: 53),
                    fromSandbox: !server.isLoopback
                )
            }
        }
        // The first sandbox announces a network, which has its own id in gossip.
        for network in networks {
            if let name = Self.name(of: network) { try await gossip.name([name: "\(network.id)"]) }
        }
        let sandbox = request
        try await loop.change { state throws(ControlState.Failure) in
            if let old = state.registry.sandboxes[sandbox.name] {
                if old.place.processID == pid { return }
                try state.commit(.removeSandbox(sandbox.name))
            }
            try state.add(sandbox)
        }
    }

    /// Adds the task to its service's name, and gives it its own: `web.1` and `web.1.TASK`.
    private func announce(_ task: SwarmTask) async throws {
        let assignment = assignment
        if assignment.isOnHost(task) { return }
        let service = task.template.value.serviceAnnotations.name
        let wishes = task.template.value.spec.networks
        var requests: [EndpointRequest] = []
        for attachment in task.attachments {
            guard let network = assignment.networks[attachment.network],
                let networkName = Self.name(of: network)
            else { continue }
            var endpoint = EndpointRequest(network: networkName, name: task.displayName)
            endpoint.id = "\(task.id).\(network.id)"
            for address in attachment.addresses {
                switch address.address {
                case .v4(let own): endpoint.ip = own
                case .v6(let own): endpoint.ip6 = own
                }
            }
            if task.slot > 0 { endpoint.taskAliases = ["\(service).\(task.slot)"] }
            if NameRule.isName(service) {
                endpoint.service = service
                endpoint.serviceID = task.service.map { "\($0)" }
                let virtual = task.service.flatMap { assignment.services[$0] }?.virtualIPs ?? []
                for own in virtual where own.network == network.id {
                    if case .v4(let address) = own.address.address { endpoint.vip = address }
                }
            }
            let aliases = wishes.first { $0.target == "\(network.id)" }?.aliases ?? []
            endpoint.aliases = aliases.filter { NameRule.isName($0) && $0 != service }
            if let container = task.status.container?.id, NameRule.isContainerID(container) {
                endpoint.containerID = container
            }
            endpoint.tie = .sandbox(task.displayName)
            requests.append(endpoint)
        }
        let endpoints = requests
        try await loop.change { state throws(ControlState.Failure) in
            let present = endpoints.compactMap(\.id).filter { state.registry.endpoints[$0] != nil }
            for id in present { try state.commit(.removeEndpoint(id)) }
            if !endpoints.isEmpty { _ = try state.add(endpoints) }
        }
    }

    /// Takes the task out of answers while others of its service are there.
    private func drain(_ task: TaskID) async throws {
        try await loop.change { state throws(ControlState.Failure) in
            for id in state.registry.endpoints.ids where id.hasPrefix("\(task).") {
                if state.registry.endpoints[id]?.drained == false {
                    try state.commit(.drainEndpoint(id))
                }
            }
        }
    }

    /// The network's name, under which containers find its services; its id if that is no name.
    static func name(of network: Network) -> String? {
        [network.name, "\(network.id)"].first { NameRule.isName($0) }
    }
}
