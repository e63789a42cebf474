import Base
import LinuxSystem
import Names
import SwarmCore

/// What the control thread keeps watching for endpoints and sandboxes that were added by hand.
struct EndpointUpkeep {
    var awaited = AwaitedAddresses<EndpointRequest>()
    var checks = CheckSchedule(probesMax: DescriptorShares(limit: Host.descriptorsMax).probeCount)
    var reviews = ReviewSchedule()
    /// The swarm's state; nil unless this node is a manager.
    var swarmState: @Sendable () -> ClusterState? = { nil }
    /// The digest of each sandbox's files when they were last rewritten.
    var digests: [String: Int] = [:]
}
