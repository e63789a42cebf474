import NodeStore
import NodeRuntime
import Agent
import Transfers
import Base
import ClusterPort
import DataPlane
import HTTPAPI
import LinuxSystem
import Names
import Node
import Overlay
import SwarmCore
import Waiting

/// This node's part in `waggle doctor`: it reads its machine, and probes other nodes.
///
/// The node first listens and says `Ready`. The manager's `Order` then reaches all nodes at once, so
/// each can also tell whose probes have arrived.
struct NodeExaminer: Sendable {
    struct Ready: Codable {
        let unixSeconds: Int64
        let encrypts: Bool
        let publishedPort: UInt16?
    }

    struct Order: Codable {
        /// This node's place among all.
        let number: Int
        let peers: [ExaminedPeer]
        /// Where the others probe this node; nil from an older manager.
        let own: ExaminedPeer?
    }

    /// A node that listens, and waits for its order.
    struct Session: Sendable {
        let ready: Ready
        let examine: @Sendable (Order) async -> Examination?
    }

    let swarm: NodeRuntime

    // MARK: The machine

    func machine() async -> MachineState {
        let checks = MachineChecks(swarm: swarm)
        async let upstreams = checks.upstreams()
        let engine = await swarm.engine.examine()
        let directories =
            [swarm.settings.folder.stateDirectory] + [engine.directory].compactMap { $0 }
        var machine = await onThread {
            swarm.machine.readState(directories: directories, address: swarm.member?.tunnel)
        }
        machine.version = WaggleVersion.text
        machine.usesWireGuardGo = swarm.paths?.plane.usesWireGuardGo == true ? true : nil
        machine.upstreams = await upstreams
        machine.unreadServices = Array(swarm.checks.unreadServices.prefix(20))
        machine.known += checks.engineFindings(
            pools: engine.problem == nil ? await swarm.engine.addressPools() : nil
        )
        await checks.explainDisks(of: &machine)

        let noted = checks.note(machine)
        if engine.isBusy, swarm.parts?.agent?.status.isHung != true {
            machine.isEngineBusy = true
        } else if !engine.isBusy, let found = engine.problem.map({ Problem(.noEngine, $0).finding })
        {
            (machine.engineProblem, machine.engineFix) = (found.problem, found.fix)
        }
        // The doctor names a stopped engine or a missing tool instead of its effects.
        let hasTools = machine.hasIPRoute && machine.nftables != nil
        let explained: [Finding.Check] =
            (machine.engineProblem == nil ? [] : [.engine])
            + (hasTools ? [] : [.subnets, .firewall]) + [.kernel]
        let problems = await swarm.problems(isThorough: true)
        machine.known += problems.filter { !explained.contains($0.check) && !noted.contains($0) }
            .map(\.finding)
        machine.lacksAddress = problems.contains { $0.kind == .lostAddress }
        return machine
    }

    // MARK: Other nodes

    /// Answers a manager's call.
    func serve(_ call: IncomingCall) async throws {
        let session = begin()
        try await call.send(session.ready.callBytes)
        let order = try Order(callBytes: try await call.receive())
        try await call.send(await session.examine(order).callBytes)
    }

    /// Begins to listen for the probes of others.
    func begin() -> Session {
        let (paths, port) = (swarm.paths, swarm.manager?.port)
        // In this order, so that a ready node has all that the probes expect.
        let (probes, wasReady) = (PeerProbes(paths), readyMember)
        let taken = paths?.plane.takenPorts.map(\.subject) ?? []
        let open = swarm.member?.host.map { probes.tables.openPorts(at: $0) } ?? []
        let ready = Ready(
            unixSeconds: Clock.unixSeconds(),
            encrypts: probes.tables.usedNetworks.contains(where: \.isEncrypted),
            publishedPort: open.first { !taken.contains(.port($0)) }?.number
        )
        return Session(ready: ready) { order in
            async let machine = machine()
            var (examination, standing) = (Examination(), ProbeStanding())
            standing.obstacle = await obstacle(at: order.own, wasReady) ?? probes.obstacle
            examination.peers = await probes.run(order)
            let own = examination.peers.removeValue(forKey: order.number)
            if own?.publishedPort == .open { standing.publishedPort = ready.publishedPort }
            if standing.obstacle == nil {
                standing.obstacle = await obstacle(at: order.own, readyMember) ?? probes.obstacle
            }
            if let port, port === swarm.manager?.port,
                let wanted = order.own?.managerAddress.flatMap({ SocketEndpoint($0) })
            {
                standing.isManagerListening =
                    port.endpoint == wanted
                    || port.endpoint.address.isUnspecified && port.endpoint.port == wanted.port
            }
            (examination.machine, examination.standing) = (await machine, standing)
            return examination
        }
    }

    /// Nil while the node's networks are being prepared.
    private var readyMember: Member? {
        if swarm.paths?.plane.isPreparingMesh == true { return nil }
        return swarm.machine.hasNetworks || swarm.parts?.agent == nil ? swarm.member : nil
    }

    private func obstacle(at place: ExaminedPeer?, _ member: Member?) async -> String? {
        guard let member,
            await swarm.machine.gossipMembers() != nil
        else { return "it is still starting" }
        guard let place else { return nil }
        let isThere =
            IPAddress(place.address) == member.host
            && (IPAddress(place.dataPathAddress) ?? member.tunnel) == member.tunnel
        return isThere ? nil : "the swarm knows it by another address"
    }
}
