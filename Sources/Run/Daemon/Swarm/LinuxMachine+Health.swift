import NodeRuntime
import Overlay
import Tasks
import Base
import Configuration
import DataPlane
import Names
import Node
import NodeStore
import Waiting

extension LinuxMachine {
    func nameProblems() async -> [NodeProblem] {
        (try? await environment.loop.perform { Reports.problems($0) }) ?? []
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

    var gatewaySubnet: CIDR? { environment.overlay.value.gatewaySubnet }

    func readState(directories: [String], address: IPAddress?) -> MachineState {
        MachineReader.read(directories: directories, address: address)
    }

    func gossipMembers() async -> [IPAddress: GossipNote]? {
        await environment.gossip.service?.notes()
    }

    func upstreams() async -> UpstreamRoutes {
        (try? await environment.loop.perform { $0.publication.routes })
            ?? UpstreamRoutes(defaults: [])
    }
}
