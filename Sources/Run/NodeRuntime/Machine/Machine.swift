package import Base
package import HTTPAPI
package import Names
package import Node
package import Overlay
package import SwarmCore
package import Tasks

/// What a node needs of the kernel, the name server and gossip; tests replace nothing else.
package protocol Machine: Sendable {
    // MARK: Entering and leaving a swarm

    /// Throws: `NodeFault` if something keeps this machine from taking part in a swarm.
    func check() async throws
    /// The address pools of a new swarm, and the subnet of the gateway bridge beside them.
    func chooseSubnets(bits: Int) async throws -> (pools: [CIDR], gateway: CIDR?)
    /// Stores a new gossip id, since a cloned machine has that of its original; it may block.
    func replaceGossipID() throws
    /// Removes the networks, secrets and gossip of a node that leaves; nil if it is unknown.
    func clear(_ node: NodeID?) async

    /// Whether new overlay networks are encrypted unless they say otherwise.
    var encryptsByDefault: Bool { get }

    /// Why this machine cannot encrypt the traffic of containers; nil if it can, or has none.
    func encryptionProblem() async -> Complaint?

    // MARK: The networks of the node that started last

    /// Begins with those of a new node; nothing is changed yet.
    func networks(of node: RunningNode) -> any TaskNetworks
    /// Passes on what changes outside, until it is cancelled.
    func watchNetworks() async
    /// Returns what does not work; nil if nothing was changed.
    func perform(_ job: NetworkUpkeep.Job) async throws -> [OverlayProblem]?
    /// Adds what managers have to know of the node's networking.
    func describe(_ description: inout NodeDescription)
    /// Whether the kernel has them.
    var hasNetworks: Bool { get }
    /// Why no container can be connected; nil if one can, or if that is not known yet.
    var networkFailure: Complaint? { get }
    var paths: PathMonitor? { get }

    // MARK: Health

    /// What is wrong with the name server and gossip.
    func nameProblems() async -> [Problem]
    /// `isThorough`: whether to read the routes now; otherwise they may be ten seconds old.
    func networkProblems(isThorough: Bool) async -> [Problem]
    /// The kernel, the tools, the firewall and these directories' disks; it may block.
    func readState(directories: [String], address: IPAddress?) -> MachineState
    /// Only the tools, these disks and the kernel's tables, which cost little; it may block.
    func readUsage(directories: [String]) -> MachineState
    /// The A queries that have failed since the last call; `names` replace those that are watched.
    func takeFailures(watching names: [DomainName]?) async -> FailedNames.Report
    /// Whether the configuration names the default upstreams, and how often any upstream has failed.
    func upstreamUse() async -> (isConfigured: Bool, failures: UInt64)
    /// The destinations of the machine's routes.
    func routedSubnets() async throws -> [CIDR]
    /// `overlay.gatewaySubnet`.
    var gatewaySubnet: CIDR? { get }
    /// The servers to which the resolver forwards queries.
    func upstreams() async -> UpstreamRoutes
    /// The members that are alive, by their addresses; nil unless the swarm's gossip runs.
    func gossipMembers() async -> [IPAddress: GossipNote]?

    // MARK: Names

    /// `dns.external` now and after each reload.
    func zoneSettings() -> any AsyncSequence<ZoneSettings?, Never>
    /// Gossip's members now and after each change, and whether this node hears none of them.
    func members() -> any AsyncSequence<([ZoneMember], isIsolated: Bool), Never>
    /// Serves the zone in place of any earlier one; nil stops that.
    ///
    /// Throws: `SystemError` if the address cannot be opened.
    func serve(_ zone: ZoneAnswers?) async throws
    /// Tells the other managers whether clients cannot reach the zone here.
    func announce(isZoneClosed: Bool)
    /// The resolvers of this node.
    func sandboxes() async throws -> [SandboxReport]
    /// Begins to watch their queries, until the result is dropped.
    ///
    /// Each call of it returns the new ones, and how many were lost.
    func queries(
        _ filter: QueryFilter
    ) async throws -> @Sendable () -> (entries: [QueryLogEntry], lost: Int)
    /// How one of them answers a query, or how one would on the network with this name.
    func explain(
        _ name: DomainName,
        _ type: RecordType,
        in sandbox: String
    ) async throws -> LocalExplanation?
}

/// What a node's own tables say of a query.
package struct LocalExplanation: Sendable {
    package let report: ExplainReport
    /// The endpoints of the sandbox's networks.
    package let endpoints: [Names.Endpoint]
    /// The servers to which the query is forwarded.
    package let upstreams: [Upstream]

    /// Takes the three parts.
    package init(report: ExplainReport, endpoints: [Names.Endpoint], upstreams: [Upstream]) {
        (self.report, self.endpoints, self.upstreams) = (report, endpoints, upstreams)
    }
}
