import Tasks
import Agent
import Base
import DataPlane
import DockerWire
import Names
import Node
import NodeStore
import Overlay
import SwarmCore
import SimulatedNetworks
import Waiting

@testable import Daemon
@testable import Routes

/// A machine whose kernel is left alone: it only notes which networks each container would get.
final class TestHost: ServingHost, NodeNetworks {
    let environment: RouteEnvironment
    let problem: String? = nil
    let routed = Watched([CIDR]())
    let routes = Watched(UpstreamRoutes(defaults: []))
    let listed = Watched([NodeProblem]())
    private let simulated = SimulatedNetworks()

    init(_ environment: RouteEnvironment) { self.environment = environment }

    var taskSettings: TaskSettings {
        TaskSettings(
            runtimeDirectory: environment.stateDirectory,
            socket: environment.socket,
            devices: NodeDevices(allowed: [])
        )
    }
    var taskNetworks: any TaskNetworks { simulated }
    var connected: Watched<[TaskID: [String]]> { simulated.connected }
    var networkParts: RunningParts { RunningParts() }

    func networks(of node: RunningNode) -> any NodeNetworks { self }
    func check() {}
    func chooseSubnets(bits: Int) -> (pools: [CIDR], gateway: CIDR?) {
        (NewCluster.defaultPools, nil)
    }
    func clear(_ node: NodeID?) {}
    func run() {}
    func perform(_ job: NetworkUpkeep.Job) -> [OverlayProblem]? { nil }
    func release() {}
    func nameProblems() -> [NodeProblem] { listed.value }
    func networkProblems(isThorough: Bool) -> [NodeProblem] { [] }
    func routedSubnets() -> [CIDR] { routed.value }
    func gossipMembers() -> [IPAddress: GossipNote]? { [:] }

    func readMachine(directories: [String], address: IPAddress?) -> MachineState {
        var machine = MachineState()
        machine.nftables = "1.0.6"
        return machine
    }

    var gatewaySubnet: CIDR? { nil }
    func upstreams() -> UpstreamRoutes { routes.value }
}
