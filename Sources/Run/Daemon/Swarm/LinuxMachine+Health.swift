import SwarmCore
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
    func nameProblems() async -> [Problem] {
        (try? await environment.loop.perform { Reports.problems($0) }) ?? []
    }

    func networkProblems(isThorough: Bool) async -> [Problem] {
        await networks?.problems(isThorough: isThorough) ?? []
    }

    func routedSubnets() async throws -> [CIDR] { try await DataPlane().routes() }

    var gatewaySubnet: CIDR? { environment.overlay.value.gatewaySubnet }

    func readState(directories: [String], address: IPAddress?) -> MachineState {
        var state = MachineReader.read(
            directories: directories,
            address: address,
            isRemapped: networks?.tasks.isRemapped.value ?? false
        )
        state.lacksWayOut = networks?.lacksWayOut
        return state
    }

    func gossipMembers() async -> [IPAddress: GossipNote]? {
        await environment.gossip.service?.notes()
    }

    func upstreams() async -> UpstreamRoutes {
        (try? await environment.loop.perform { $0.publication.routes })
            ?? UpstreamRoutes(defaults: [])
    }
}
