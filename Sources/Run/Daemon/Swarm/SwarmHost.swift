import Tasks
import Agent
import Base
import Configuration
import DataPlane
import DockerWire
import Logging
import Node
import NodeStore
import Overlay
import Routes
import SwarmCore
import Synchronization
import Waiting

/// This machine as the host of a node: its kernel, its gossip and its names.
final class SwarmHost: NodeHost {
    /// What the networks of a node share with the daemon.
    struct Surroundings: Sendable {
        let loop: ControlLoop
        let gossip: GossipControl
        let engine: EngineLink
        let overlay: Watched<Configuration.Overlay>
        let external: Watched<Configuration.External?>
        let zone = ZoneService()
        let folder: SwarmFolder
        /// Where containers get their secrets and configs from.
        let runtimeDirectory: String
        let machine: DockerNode.Machine
        let socket: MountedSocket
        let devices: NodeDevices
        let logger: Logger
    }

    let around: Surroundings
    /// Keys of the configuration that a swarm decides about itself.
    private let conflicts: [String]
    private let runsTasks: Bool
    /// Those of the node that started last.
    private let newest = Mutex<MemberNetworks?>(nil)

    init(_ around: Surroundings, conflicts: [String], runsTasks: Bool) {
        self.around = around
        self.conflicts = conflicts
        self.runsTasks = runsTasks
    }

    var networks: MemberNetworks? { newest.withLock { $0 } }

    var taskSettings: TaskSettings {
        TaskSettings(
            runtimeDirectory: around.runtimeDirectory,
            socket: around.socket,
            devices: around.devices
        )
    }

    func check() async throws {
        if !conflicts.isEmpty {
            let keys = conflicts.joined(separator: ", ")
            throw NodeFault(
                .conflict,
                "a swarm manages these settings; remove from the configuration: \(keys)"
            )
        }
        let engine = await around.engine.look()
        if engine.isInSwarm { throw NodeFault(.conflict, engine.problem) }
    }

    func chooseSubnets(bits: Int) async throws -> (pools: [CIDR], gateway: CIDR?) {
        let routes = try await routedSubnets()
        var choice = await around.engine.gatewayChoice(within: .seconds(1))
        choice.configured = around.overlay.value.gatewaySubnet
        // The gateway bridge takes a subnet that the networks must not get.
        let gateway = runsTasks ? choice.subnet(besides: routes) : nil
        let taken = routes + choice.engineSubnets + [gateway].compactMap { $0 }
        return (AddressPools.pools(besides: taken, subnetBits: bits), gateway)
    }

    func networks(of node: RunningNode) -> any NodeNetworks {
        let networks = MemberNetworks(node, around)
        newest.withLock { $0 = networks }
        return networks
    }

    func clear(_ node: NodeID?) async {
        if let tasks = newest.withLock({ $0.take() })?.tasks {
            do throws(OverlayProblem) {
                try await tasks.plane.removeAll()
            } catch {
                around.logger.warning(
                    "cannot remove all of the swarm's networks",
                    metadata: ["why": "\(error)"]
                )
            }
            do {
                try tasks.folders.removeAll()
                try tasks.gates.names.removeAll(but: [])
            } catch {
                around.logger.warning(
                    "cannot remove all of the swarm's secrets",
                    metadata: ["why": "\(error)"]
                )
            }
        }
        try? around.loop.later { $0.follow(engineServers: []) }
        // The configured gossip goes on if the node never took part in the swarm's.
        if node != nil || around.gossip.service == nil { await around.gossip.leave() }
    }
}
