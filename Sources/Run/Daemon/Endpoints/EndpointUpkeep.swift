import Base
import Names

/// What the control thread keeps watching for endpoints and sandboxes that were added by hand.
struct EndpointUpkeep {
    var awaited = AwaitedAddresses<EndpointRequest>()
    var checks = CheckSchedule()
    var reviews = ReviewSchedule()
    /// The digest of each sandbox's files when they were last rewritten.
    var digests: [String: Int] = [:]
}
