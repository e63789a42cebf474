import Overlay
import Tasks
import Base
import Configuration
import DataPlane
import Names
import Node
import NodeStore
import Routes
import Waiting

extension SwarmHost: ServingHost {
    var environment: RouteEnvironment {
        RouteEnvironment(
            engine: around.engine,
            socket: around.socket,
            machine: around.machine,
            stateDirectory: around.folder.stateDirectory,
            logger: around.logger,
            zone: around.zone
        )
    }

    var networkParts: RunningParts {
        var parts = RunningParts()
        parts.paths = networks?.paths
        parts.hasNetworks = networks?.tasks.readiness.value.isReady == true
        return parts
    }

    func nameProblems() async -> [NodeProblem] {
        (try? await around.loop.perform { Reports.problems($0) } + around.zone.problems) ?? []
    }

    func networkProblems(isThorough: Bool) async -> [NodeProblem] {
        guard let networks else { return [] }
        let rules = networks.plane.warnings.map(networks.named) + networks.tasks.relay.problems
        return await networks.clashes(isThorough: isThorough).map {
            NodeProblem(.subnets, networks.named($0))
        }
            + [networks.missingFeature].compactMap { $0.map { NodeProblem(.kernel, $0.text) } }
            + rules.map { NodeProblem(.firewall, $0) }
            + networks.plane.takenPorts.prefix(20).map(Self.portProblem)
            + networks.paths.problems.map { NodeProblem(.vxlan, $0) }
            + networks.tasks.gates.problems.map { NodeProblem(.node, $0) }
    }

    func routedSubnets() async throws -> [CIDR] { try await DataPlane().routes() }

    private static func portProblem(_ problem: OverlayProblem) -> NodeProblem {
        let number: UInt16 = if case .port(let port) = problem.subject { port.number } else { 0 }
        return NodeProblem(.mesh, "\(problem)", port: number)
    }

    var gatewaySubnet: CIDR? { around.overlay.value.gatewaySubnet }

    func readMachine(directories: [String], address: IPAddress?) -> MachineState {
        MachineReader.read(directories: directories, address: address)
    }

    func gossipMembers() async -> [IPAddress: GossipNote]? { await around.gossip.service?.notes() }

    func upstreams() async -> UpstreamRoutes {
        (try? await around.loop.perform { $0.publication.routes }) ?? UpstreamRoutes(defaults: [])
    }
}

extension SwarmService<SwarmHost> {
    /// Nil unless the node takes part in a swarm.
    var networks: MemberNetworks? { driver.status.parts == nil ? nil : host.networks }
}
