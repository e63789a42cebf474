import NodeRuntime
import Tasks
import Agent
import Base
import Configuration
import Containers
import DataPlane
import DockerWire
import LinuxSystem
import Logging
import Names
import Node
import NodeStore
import Overlay
import SwarmCore
import Synchronization
import Waiting

/// This machine: its kernel, its gossip and its names.
final class LinuxMachine: Machine {
    /// What the networks of a node share with the daemon.
    struct Environment: Sendable {
        let loop: ControlLoop
        let gossip: GossipControl
        let overlay: Watched<Configuration.Overlay>
        let external: Watched<Configuration.External?>
        let settings: NodeSettings
        let logger: Logger

        var engine: EngineLink { settings.engine }
        var folder: SwarmFolder { settings.folder }
    }

    let environment: Environment
    /// Keys of the configuration that a swarm decides about itself.
    private let conflicts: [String]
    /// Those of the node that started last.
    private let newest = Mutex<MemberNetworks?>(nil)

    init(_ environment: Environment, conflicts: [String]) {
        self.environment = environment
        self.conflicts = conflicts
    }

    var networks: MemberNetworks? { newest.withLock { $0 } }

    var hasNetworks: Bool { networks?.tasks.readiness.value.isReady == true }
    var networkFailure: Complaint? { networks?.tasks.problem }
    var paths: PathMonitor? { networks?.paths }

    func replaceGossipID() throws {
        try GossipFiles(directory: environment.folder.stateDirectory).replaceID()
    }

    func check() async throws {
        if !conflicts.isEmpty {
            let keys = conflicts.joined(separator: ", ")
            throw NodeFault(
                .conflict,
                "a swarm manages these settings; remove from the configuration: \(keys)"
            )
        }
        let engine = await environment.engine.look()
        if engine.isInSwarm, let why = engine.problem { throw NodeFault(.conflict, complaint: why) }
    }

    func chooseSubnets(bits: Int) async throws -> (pools: [CIDR], gateway: CIDR?) {
        let routes = try await routedSubnets()
        var choice = await environment.engine.gatewayChoice(within: .seconds(1))
        choice.configured = environment.overlay.value.gatewaySubnet
        // The gateway bridge takes a subnet that the networks must not get.
        let gateway =
            environment.settings.engineSocket != nil ? choice.subnet(besides: routes) : nil
        let taken = routes + choice.engineSubnets + [gateway].compactMap { $0 }
        let servers = await upstreams().defaults.map(\.address.address) + SandboxFiles.hostServers()
        // No network of the site lies around a bridge of the engine.
        let own = try NetworkInterfaces.addresses().map(\.address).filter { address in
            !choice.engineSubnets.contains { $0.contains(address) }
        }
        let pools = AddressPools.pools(
            besides: taken,
            near: own + servers,
            adding: IPAMState.projectPool,
            subnetBits: bits
        )
        return (pools, gateway)
    }

    func networks(of node: RunningNode) -> any TaskNetworks {
        let networks = MemberNetworks(node, environment)
        newest.withLock { $0 = networks }
        return networks.tasks
    }

    func watchNetworks() async { await networks?.run() }

    func perform(_ job: NetworkUpkeep.Job) async throws -> [OverlayProblem]? {
        try await networks?.perform(job)
    }

    func describe(_ description: inout NodeDescription) {
        networks?.describe(&description)
        description.encryptsByDefault = encryptsByDefault
    }

    var encryptsByDefault: Bool { environment.overlay.value.isEncrypted }

    func encryptionProblem() async -> Complaint? {
        if let networks { return networks.encryption.problem.map { "\($0)" } }
        return environment.settings.engineSocket == nil
            ? nil : await onThread { WireGuard.problem() }
    }

    func clear(_ node: NodeID?) async {
        if let tasks = newest.withLock({ $0.take() })?.tasks {
            do throws(OverlayProblem) {
                try await tasks.plane.removeAll()
            } catch {
                environment.logger.warning(
                    "cannot remove all of the swarm's networks",
                    metadata: ["why": "\(error)"]
                )
            }
            do {
                try tasks.folders.removeAll()
                try tasks.gates.names.removeAll(but: [])
            } catch {
                environment.logger.warning(
                    "cannot remove all of the swarm's secrets",
                    metadata: ["why": "\(error)"]
                )
            }
        }
        try? environment.loop.later { $0.follow(engineServers: [], search: []) }
        // The configured gossip goes on if the node never took part in the swarm's.
        if node != nil || environment.gossip.service == nil { await environment.gossip.leave() }
    }
}
