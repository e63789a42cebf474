package import Base
package import HTTPAPI
package import Names
package import Node
package import NodeRuntime
package import Overlay
package import SwarmCore
package import Tasks
package import Waiting

/// A machine whose kernel is left alone, and which has no name server and no gossip.
package struct SimulatedMachine: Machine {
    /// What a test lets the node find.
    package let routed = Watched([CIDR]())
    package let routes = Watched(UpstreamRoutes(defaults: []))
    package let listed = Watched([Problem]())

    package let hasNetworks = false
    package let networkFailure: Complaint? = nil
    package let paths: PathMonitor? = nil
    package let gatewaySubnet: CIDR? = nil
    private let simulated = SimulatedNetworks()

    /// Begins without a problem.
    package init() {}

    /// The names of the networks that each container would get.
    package var connected: Watched<[TaskID: [String]]> { simulated.connected }

    package func check() {}
    package func chooseSubnets(bits: Int) -> (pools: [CIDR], gateway: CIDR?) {
        (NewCluster.defaultPools, nil)
    }
    package func replaceGossipID() {}
    package func clear(_ node: NodeID?) {}

    package func networks(of node: RunningNode) -> any TaskNetworks { simulated }
    package func watchNetworks() {}
    package func perform(_ job: NetworkUpkeep.Job) -> [OverlayProblem]? { nil }
    package func describe(_ description: inout NodeDescription) {}

    package var encryptsByDefault: Bool { false }
    package func encryptionProblem() -> Complaint? { nil }
    package func nameProblems() -> [Problem] { listed.value }
    package func networkProblems(isThorough: Bool) -> [Problem] { [] }
    package func routedSubnets() -> [CIDR] { routed.value }
    package func upstreams() -> UpstreamRoutes { routes.value }
    package func gossipMembers() -> [IPAddress: GossipNote]? { [:] }
    package func takeFailures(watching names: [DomainName]?) -> FailedNames.Report {
        FailedNames.Report()
    }
    package func upstreamUse() -> (isConfigured: Bool, failures: UInt64) { (true, 0) }
    package func readUsage(directories: [String]) -> MachineState {
        readState(directories: directories, address: nil)
    }
    package func readState(directories: [String], address: IPAddress?) -> MachineState {
        var state = MachineState()
        state.nftables = "1.0.6"
        return state
    }

    package func zoneSettings() -> any AsyncSequence<ZoneSettings?, Never> {
        AsyncStream { $0.finish() }
    }
    package func members() -> any AsyncSequence<([ZoneMember], isIsolated: Bool), Never> {
        AsyncStream { $0.finish() }
    }
    package func serve(_ zone: ZoneAnswers?) {}
    package func announce(isZoneClosed: Bool) {}
    package func sandboxes() -> [SandboxReport] { [] }
    package func queries(
        _ filter: QueryFilter
    ) -> @Sendable () -> (entries: [QueryLogEntry], lost: Int) { { ([], 0) } }
    package func explain(
        _ name: DomainName,
        _ type: RecordType,
        in sandbox: String
    ) -> LocalExplanation? { nil }
}
