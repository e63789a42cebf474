import SwarmCore
import NodeRuntime
import Overlay
import Tasks
import Base
import Configuration
import DataPlane
import NameServer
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

    func readUsage(directories: [String]) -> MachineState {
        MachineReader.usage(directories: directories)
    }

    func takeFailures(watching names: [DomainName]?) async -> FailedNames.Report {
        (try? await environment.loop.perform { $0.server.takeFailures(watching: names) })
            ?? FailedNames.Report()
    }

    func upstreamUse() async -> (isConfigured: Bool, failures: UInt64) {
        (try? await environment.loop.perform { state in
            (
                state.configuration.dns.upstreams?.isEmpty == false,
                WorkerTotals(state.server.look()).upstreams.reduce(0) { $0 &+ $1.failures }
            )
        }) ?? (false, 0)
    }

    func gossipMembers() async -> [IPAddress: GossipNote]? {
        await environment.gossip.service?.notes()
    }

    func upstreams() async -> UpstreamRoutes {
        (try? await environment.loop.perform { $0.publication.routes })
            ?? UpstreamRoutes(defaults: [])
    }
}
