import Base

/// A local build that a service has had.
package struct KnownBuild: Hashable, Sendable {
    /// The `key` of its image's name.
    package var name = ""
    /// One for each architecture.
    package var builds: [ImageBuild] = []
    /// When the image was built; zero if that is not known.
    package var created = Timestamp.zero
    package var isRolledBack = false
    /// Whether its name has been deployed from a registry since.
    package var isEnded = false
    /// Whether it is from before a restore, and may have run after the backup.
    package var isKept = false

    /// A record without a name.
    package init() {}
}

/// What a swarm remembers of local builds, also after their services are removed.
package struct BuildTable: Hashable, Sendable {
    private static let (perNameMax, countMax) = (10, 2_000)

    /// In the order of their last deploys.
    package var known: [KnownBuild] = []
    /// The digests of the builds in use that no reachable node has.
    package var lost: [String] = []

    /// The table of a new swarm.
    package init() {}

    /// The builds of one name, the latest last.
    func history(of name: ImageName) -> [KnownBuild] {
        let key = name.key
        return known.filter { $0.name == key }
    }

    /// Whether both have known builds, and the first was made before the second.
    func isOlder(_ one: ContainerSpec?, than other: ContainerSpec?) -> Bool {
        let dates = [one, other].map { spec in known.last { $0.builds == spec?.builds }?.created }
        return dates[0] ?? .zero != .zero && dates[0] ?? .zero < dates[1] ?? .zero
    }

    fileprivate mutating func deploy(_ container: ContainerSpec) {
        let (name, builds) = (ImageName(container.image).key, container.builds)
        var new = KnownBuild()
        (new.name, new.builds) = (name, builds)
        new.created = known.first { $0.builds == builds }?.created ?? .zero
        known.removeAll { $0.name == name && $0.builds == builds }
        known.append(new)
        let own = known.indices.filter { known[$0].name == name }
        if own.count > Self.perNameMax { known.remove(at: own[0]) }
        if known.count > Self.countMax { known.removeFirst() }
    }

    fileprivate mutating func change(
        where matches: (KnownBuild) -> Bool,
        _ body: (inout KnownBuild) -> Void
    ) {
        for place in known.indices where matches(known[place]) { body(&known[place]) }
    }
}

extension ClusterState {
    /// Takes the table of a snapshot.
    package mutating func restore(_ table: BuildTable) { builds = table }

    /// Records what a service's new spec says about the name of its image.
    mutating func noteImage(of new: ServiceSpec, after old: ServiceSpec?, isRollback: Bool = false)
    {
        guard rulesVersion >= .volumes, let container = new.task.container,
            case let before = old?.task.container,
            container.image != before?.image || container.builds != before?.builds
        else { return }
        if isRollback {
            builds.change(where: { $0.builds == before?.builds }, { $0.isRolledBack = true })
        }
        if container.build != nil {
            builds.deploy(container)
        } else if !isRollback, !builds.known.isEmpty {
            let name = ImageName(container.image).key
            builds.change(where: { $0.name == name }, { $0.isEnded = true })
        }
    }

    /// Applies `Command.offerBuild`.
    mutating func offer(_ digest: String, created: Timestamp) {
        let offered = builds.known.filter { $0.builds.first?.digest == digest }.flatMap(\.builds)
            .map(\.digest)
        builds.change(where: { $0.builds.first?.digest == digest }, { $0.created = created })
        builds.lost.removeAll(where: offered.contains)
    }

    /// After a restore, nobody knows which builds have run since the backup.
    mutating func keepAllBuilds() { builds.change(where: { _ in true }, { $0.isKept = true }) }

    /// Why no task of a spec can start; nil unless all its builds are known to be lost.
    func lostBuild(of spec: TaskSpec) -> BuildStatus? {
        guard !builds.lost.isEmpty, let container = spec.container, let build = container.build,
            container.builds.allSatisfy({ builds.lost.contains($0.digest) })
        else { return nil }
        return .lost(build, name: container.image)
    }

    /// The builds of current and previous specs that no node has; each manager lists them.
    package var buildProblems: [ServiceProblem] {
        guard !builds.lost.isEmpty else { return [] }
        return allServices.compactMap { service in
            buildProblem(of: service).map {
                ServiceProblem(service: service.name, problem: Problem(.lostBuild, $0))
            }
        }
    }

    private func buildProblem(of service: Service) -> Complaint? {
        if service.isPendingDelete { return nil }
        if let lost = lostBuild(of: service.spec.task) {
            return "\(service.name) cannot start a task: \(lost)"
        }
        return service.previousSpec.flatMap { lostBuild(of: $0.task) }.map {
            "\(service.name) cannot be rolled back: \($0)"
        }
    }
}
