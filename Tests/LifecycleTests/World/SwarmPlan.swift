/// The size of a simulated swarm, and for how long it meets faults.
struct SwarmPlan: Hashable, Sendable {
    var nodes = 5
    /// The number of nodes that are managers at first; a single manager is none of the nodes.
    var managers = 1
    var services = 3
    /// The tasks of each service.
    var replicas: UInt64 = 4
    /// Virtual seconds with faults; then the swarm has to recover.
    var seconds: UInt64 = 120
    /// The average time between two faults.
    var faultMilliseconds: UInt64 = 5_000
    /// Whether all managers begin with an earlier build, which knows older rules.
    var isUpgrade = false
    /// Whether an operator does every `SwarmOperation` at random; it needs several managers.
    var hasOperators = false
    /// Whether one machine after the other has a full disk.
    var hasFullDisks = false
    /// Whether an operator does every `VolumeOperation` at random; it needs several managers.
    var hasVolumes = false
    /// What the operator does with volumes instead.
    var story: DataStory?
    /// The same for every `BuildOperation`.
    var hasBuilds = false
    /// Whether clocks are set at random, and the dates of certificates count.
    var hasWrongClocks = false
    var defect: SwarmDefect?
    var seed: UInt64 = 1

    /// The faults that a swarm with this number of managers can meet.
    static func faults(managers: Int) -> [SwarmFault] {
        SwarmFault.allCases.filter {
            switch $0 {
            case .manager: managers == 1
            case .disk, .role: managers > 1
            default: true
            }
        }
    }
}

/// What happens to a simulated swarm from outside.
enum SwarmFault: String, Hashable, Sendable, CaseIterable {
    /// The node and all others do not reach each other.
    case cut
    /// The node's messages do not arrive; those for it do.
    case mute
    /// The connections of the node are reset.
    case reset
    /// The node's daemon is killed; its containers live on.
    case kill
    /// The machine loses its power.
    case crash
    /// A user removes the node by force while it is away, and lets it join again.
    case remove
    /// The only manager's daemon is killed.
    case manager
    /// A user changes a service.
    case update
    /// The disk of a manager is slow.
    case disk
    /// A user promotes or demotes a node.
    case role
}

/// A mistake that the daemons of a run make, so that its checks can be tested.
enum SwarmDefect {
    /// A recovered manager gives new ones the identity of the log before its recovery.
    case staleIdentity
    /// `docker swarm leave` succeeds during a join, which goes on.
    case joinAfterLeave
    /// A node starts a task whatever its volumes' marks say.
    case uncheckedStart
    /// Volumes and folders are not pinned by default, as in 0.4.0.
    case failoverByDefault
    /// A move does not compare the checksums.
    case uncheckedCopy
    /// A move does not ask whether its source has changed after the copy.
    case unconfirmedSource
    /// A take-over takes all folders for equal.
    case uncomparedFolder
    /// A deploy takes a service that waits for one that runs.
    case hopefulDeploy
    /// `docker compose ps` takes a running task for a paused one.
    case pausedInCompose
    /// The doctor does.
    case pausedInDoctor
    /// The leader does not see what a service depends on.
    case unorderedStart
    /// `waggle project start` takes each service for named.
    case unnamedStart
    /// `down --volumes` ignores the Compose file.
    case unreadFile
    /// `docker service scale` is never refused.
    case uncheckedScale
    /// A deploy does not tag the manager's build.
    case unheldBuild
    /// `--force` takes any build.
    case editAsDeploy
    /// The choice of an image ignores what the service has.
    case unrecordedOrigin
    /// The swarm's time jumps with the clocks.
    case jumpingTime
    /// A certificate that is not valid yet counts as new.
    case noNegativeAge
    /// The old root is retired once all new certificates are issued.
    case unconfirmedRoot
    /// The leader drops a call to a ready node that has no session yet.
    case droppedEarlyCall
    /// A node keeps a problem whose cause has ended.
    case endlessProblem
    /// A node tells its problems only at the start of a session.
    case problemsOnlyInHello
}
