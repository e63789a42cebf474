/// An object before and after a change; nil where it did not exist or no longer exists.
package struct Change: Hashable, Sendable {
    package struct Step<Value: Hashable & Sendable>: Hashable, Sendable {
        package let old: Shared<Value>?
        package let new: Shared<Value>?
    }

    package enum Content: Hashable, Sendable {
        case cluster(Step<Cluster>)
        case node(Step<Node>)
        case service(Step<Service>)
        case task(Step<SwarmTask>)
        case network(Step<Network>)
        case secret(Step<Secret>)
        case config(Step<Config>)
        case home(Step<Home>)
        case volume(Shared<VolumeEvent>)
    }

    /// The log entry that made the change.
    ///
    /// All changes of one entry are adjacent.
    package let version: Version
    package let content: Content
}

/// The result of a command.
package enum Outcome: Hashable, Sendable {
    case applied(ArraySlice<Change>)
    /// The state is unchanged.
    case rejected(Rejection)

    package var rejection: Rejection? {
        guard case .rejected(let rejection) = self else { return nil }
        return rejection
    }
}

/// The result of a watch.
package enum WatchResult: Hashable, Sendable {
    /// All changes since the given version, and the version to continue from.
    case changes([Change], through: Version)
    /// The version is too old: read the whole state and watch from its version.
    case tooFarBehind
}
