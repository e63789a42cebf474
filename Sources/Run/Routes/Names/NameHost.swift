package import Base
package import HTTPAPI
package import Names
package import Node

/// What the routes for names need of the node's name server and gossip.
package protocol NameHost: Sendable {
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
    /// How one of them answers a query.
    func explain(
        _ name: DomainName,
        _ type: RecordType,
        in sandbox: String
    ) async throws -> LocalExplanation?
}

/// What a node's own tables say of a query.
package struct LocalExplanation: Sendable {
    let report: ExplainReport
    /// The endpoints of the sandbox's networks.
    let endpoints: [Endpoint]
    /// The servers to which the query is forwarded.
    let upstreams: [Upstream]

    /// Takes the three parts.
    package init(report: ExplainReport, endpoints: [Endpoint], upstreams: [Upstream]) {
        (self.report, self.endpoints, self.upstreams) = (report, endpoints, upstreams)
    }
}
