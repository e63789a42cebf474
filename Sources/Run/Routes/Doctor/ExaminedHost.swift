package import Names

/// What the doctor reads of a node beside its part in the swarm.
package protocol ExaminedHost: Sendable {
    /// The servers to which the resolver forwards queries.
    func upstreams() async -> UpstreamRoutes
}
