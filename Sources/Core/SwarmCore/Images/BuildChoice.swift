/// The image that a manager's engine has under a name.
package struct ManagerImage: Hashable, Sendable {
    /// What the engine knows of where the image came from.
    package enum Origin: Hashable, Sendable {
        case missing
        /// The engine is connected, and has not answered.
        case silent
        /// It was built, loaded or retagged here.
        case built
        /// It was pulled from its repository, or pushed there.
        case registry
        /// It came from its repository, but may have been saved and loaded since.
        case traced
        case unknown
    }

    package var origin: Origin
    /// One for each architecture; it may be empty for an image from a registry.
    package var builds: [ImageBuild]
    package var created: Timestamp
    /// What the registry has under the name, if it was asked with the service's credentials.
    package var registryDigest: String?
    /// The builds of the image with the digest that a project's service names.
    package var pulledBuilds: [ImageBuild] = []
    /// The names that the engine has for it.
    package var tags: [String] = []

    /// Takes what the engine has said.
    package init(_ origin: Origin, _ builds: [ImageBuild] = [], created: Timestamp = .zero) {
        (self.origin, self.builds, self.created) = (origin, builds, created)
    }
}

/// Decides which image a service gets; `outcome` is the table of all cases.
package struct BuildChoice: Sendable {
    /// What the request does.
    package enum Occasion: Hashable, Sendable {
        /// A create, a stack's deploy, another image, or an update that changes nothing.
        case deploy
        /// An edit that replaces the tasks anyway, such as `--force`.
        case replacement
        /// An edit that replaces no task, such as scaling.
        case edit
    }

    /// The values of the label `waggle.image`.
    package enum Policy: String, Sendable { case local, pull }

    /// The decision.
    package enum Outcome: Hashable, Sendable {
        /// Nodes pull this reference.
        case pull(String)
        /// The service keeps or gets a build that the swarm knows.
        case keep([ImageBuild])
        /// It gets the manager's build.
        case take([ImageBuild])
        case refuse(isPassing: Bool)
    }

    private let occasion: Occasion
    private let policy: Policy?
    private let wanted: ContainerSpec
    private let name: ImageName
    private let own: ManagerImage
    private let state: ClusterState
    /// The service, if it has had an image of this name so far.
    private let old: Service?
    private let history: [KnownBuild]
    /// The builds in the request's label, unless they are those of another name.
    private let labelled: [ImageBuild]

    /// `wanted`: as the request has it.
    package init(
        _ occasion: Occasion,
        _ policy: Policy?,
        for wanted: ContainerSpec,
        after old: Service?,
        own: ManagerImage,
        in state: ClusterState
    ) {
        (self.occasion, self.policy, self.wanted, self.own, self.state) = (
            occasion, policy, wanted, own, state
        )
        let name = ImageName(wanted.image)
        self.name = name
        self.old = old?.spec.task.container.map { ImageName($0.image).key } == name.key ? old : nil
        history = state.builds.history(of: name)
        let isRenamed = old != nil && self.old == nil
        labelled = isRenamed || state.isOfOtherName(wanted.builds, than: name) ? [] : wanted.builds
    }

    /// What `choice` says, unless that is a build from before the registry's image.
    package var outcome: Outcome {
        switch choice {
        case .keep(let builds) where isSuperseded(builds),
            .take(let builds) where isSuperseded(builds):
            pull(keeping: puller?.digest)
        case let other: other
        }
    }

    /// The first case that fits decides.
    private var choice: Outcome {
        let recorded = recorded
        switch (occasion, policy, own.origin) {
        case (.edit, _, _): return unchanged
        case (_, .pull, _): return .pull(wanted.image)
        case (_, nil, _) where name.digest != nil: return .pull(wanted.image)
        case (_, nil, .silent) where old != nil && current.isEmpty: return pull
        case (_, _, .silent): return .refuse(isPassing: true)
        case (.replacement, _, .missing): return unchanged
        case (_, _, .missing) where !recorded.isEmpty: return .keep(recorded)
        case (_, .local, .missing): return .refuse(isPassing: false)
        case (_, nil, .missing): return pull
        case (_, nil, .traced) where own.builds == recorded: return .take(recorded)
        // An image that was pulled before the local build was made is no push of it.
        case (_, nil, .registry), (_, nil, .traced): return isOlder ? .keep(recorded) : pull
        case (_, nil, .unknown) where current.isEmpty && isPulled: return pull
        case (.replacement, _, _) where isOlder || isRolledBack: return unchanged
        default: return .take(own.builds)
        }
    }

    // MARK: What the swarm has recorded

    private var current: [ImageBuild] { old?.spec.task.container?.builds ?? [] }
    private var unchanged: Outcome { current.isEmpty ? .pull(wanted.image) : .keep(current) }

    /// A request without a digest may only mean that `docker` could not ask the registry.
    private var pull: Outcome { pull(keeping: old == nil ? nil : puller?.digest) }

    private func pull(keeping digest: String?) -> Outcome {
        guard let known = digest else { return .pull(wanted.image) }
        return .pull("\(name.tagged)@\(own.registryDigest ?? known)")
    }

    /// The service if it has a digest of this name; for a new one, such a service of its stack.
    private var puller: (service: Service, digest: String)? {
        let stack = wanted.labels["com.docker.stack.namespace"]
        let siblings = {
            users.filter { $0.spec.annotations.stack == stack && !$0.isPendingDelete }
        }
        for service in old.map({ [$0] })
            ?? (name.digest == nil && recorded.isEmpty ? siblings() : [])
        {
            if let digest = service.spec.task.container.flatMap({ ImageName($0.image).digest }) {
                return (service, digest)
            }
        }
        return nil
    }

    /// Whether a build existed before the service took a registry's digest.
    private func isSuperseded(_ builds: [ImageBuild]) -> Bool {
        guard policy == nil, let service = puller?.service else { return false }
        let known = history.last { $0.builds == builds }
        let tasks = state.tasks(of: service.id).filter {
            $0.template.value.spec.container?.image == service.spec.task.container?.image
        }
        let since =
            service.history?.imageSince ?? tasks.map(\.meta.createdAt).min()
            ?? service.meta.updatedAt
        let created = builds == own.builds ? own.created : known?.created ?? .zero
        return known?.isEnded == true || created <= state.calendar.date(at: since)
    }

    /// The services with an image of this name.
    private var users: [Service] {
        let key = name.key
        return state.allServices.filter {
            $0.spec.task.container.map { ImageName($0.image).key } == key
        }
    }

    /// The service's own build, or else the name's latest one; empty if the name is not local.
    private var recorded: [ImageBuild] {
        if !current.isEmpty { return current }
        if let last = history.last {
            return last.isEnded || last.isRolledBack ? labelled : last.builds
        }
        return labelled
    }

    /// Whether nodes have got the name from a registry; a deploy before the first build is no sign of that.
    private var isPulled: Bool {
        (old.map { [$0] } ?? (recorded.isEmpty ? users : [])).contains { service in
            guard let container = service.spec.task.container, container.build == nil else {
                return false
            }
            let tasks = state.tasks(of: service.id).filter(\.hasRun)
            return ImageName(container.image).digest != nil
                || tasks.contains { state.calendar.date(at: $0.meta.createdAt) > own.created }
        }
    }

    private var isRolledBack: Bool {
        own.builds != current
            && (history.contains { $0.builds == own.builds && $0.isRolledBack }
                || old?.previousSpec?.task.container?.builds == own.builds && !current.isEmpty
                    && !isOlder)
    }

    private var isOlder: Bool {
        let kept = recorded
        guard !kept.isEmpty, own.builds.first != kept.first else { return false }
        guard let place = history.lastIndex(where: { $0.builds == kept }),
            history[place].created != .zero
        else {
            // An earlier version has deployed it, so only the time of that is known.
            let tasks = old.map { state.tasks(of: $0.id) }?.filter {
                $0.template.value.spec.container?.builds == kept
            }
            return own.created
                < state.calendar.date(
                    at: tasks?.map(\.meta.createdAt).min() ?? old?.meta.updatedAt ?? .zero
                )
        }
        // Reproducible builds all have one time.
        return own.created == history[place].created
            ? history[..<place].contains { $0.builds == own.builds }
            : own.created < history[place].created
    }

    // MARK: What the user is told

    /// The warnings for the outcome; for a refusal, its reason.
    package var notes: [String] {
        let (label, image) = (ServiceLabel.image, name.tagged)
        let silence =
            "this manager's engine does not answer, so it cannot tell whether \(image) is a local build"
        switch outcome {
        case .refuse(isPassing: true):
            return [silence + "; try again, use another manager, or add the label \(label)=pull"]
        case .refuse:
            return ["\(label)=local: this manager has no image \(image); build or load it here"]
        case .take(let builds):
            var all = [
                "using the local build \(builds[0].shortDigest) of \(image); nodes copy it from each other"
            ]
            if isRolledBack || isOlder {
                all.append(
                    "that build \(isRolledBack ? "was rolled back" : "is older than the last one of \(image)"); build again if you did not mean it"
                )
            }
            if policy == nil, history.contains(where: { $0.builds == builds && $0.isEnded }) {
                all.append(
                    "\(image) has been deployed from a registry since that build; build again if you did not mean it"
                )
            }
            if own.origin == .unknown, policy == nil, recorded.isEmpty {
                all.append(
                    "the engine does not know whether \(image) came from a registry; if it did, add the label \(label)=pull"
                )
            }
            return all
        case .keep(let builds): return notes(onKeeping: builds)
        case .pull where occasion == .edit: return []
        case .pull(let reference):
            return notes(onPulling: reference)
                + (own.origin == .silent && name.digest == nil
                    ? [silence + "; nodes go on pulling it"] : [])
        }
    }

    private func notes(onKeeping builds: [ImageBuild]) -> [String] {
        let kept = "keeping its local build \(builds[0].shortDigest)"
        guard let other = own.builds.first else {
            return occasion == .edit ? [] : ["this manager has no \(name.tagged); \(kept)"]
        }
        if other == builds.first { return [] }
        let kind = isRolledBack ? "a rolled-back" : isOlder ? "an older" : "another"
        let way =
            [.registry, .traced].contains(own.origin) && isOlder && policy == nil
            ? "add the label \(ServiceLabel.image)=pull"
            : "run 'docker service update --image \(name.tagged) \(old?.name ?? "SERVICE")' with no other change"
        return [
            "this manager has \(kind) build of \(name.tagged), \(other.shortDigest); the service is \(kept). To get the manager's, \(way)"
        ]
    }

    private func notes(onPulling reference: String) -> [String] {
        var all: [String] = []
        let isChanged = old?.spec.task.container?.image != reference || !current.isEmpty
        if isChanged, !recorded.isEmpty {
            all.append("\(name.tagged) is no longer local; nodes pull it from its registry")
        }
        if reference != wanted.image, own.registryDigest == nil {
            all.append(
                "the registry could not be asked, so the service keeps its digest of \(name.tagged)"
            )
        }
        if policy == nil, [.built, .unknown].contains(own.origin) {
            let doubt = name.digest == nil && own.origin == .unknown ? "may be" : "is"
            all.append(
                "this manager's own \(name.tagged) \(doubt) another image than the registry's, which the tasks get; push it, or add the label \(ServiceLabel.image)=local"
            )
        }
        return all
    }
}

extension ClusterState {
    /// Whether the swarm knows some builds, and not by this name.
    fileprivate func isOfOtherName(_ wanted: [ImageBuild], than name: ImageName) -> Bool {
        guard let build = wanted.first else { return false }
        let containers = allServices.flatMap { [$0.spec, $0.previousSpec] }.compactMap {
            $0?.task.container
        }
        let names =
            builds.known.filter { $0.builds.contains(build) }.map(\.name)
            + containers.filter { $0.build == build }.map { ImageName($0.image).key }
        return !names.isEmpty && !names.contains(name.key)
    }
}
