import Base

/// A project's stored releases, and the one that it runs now.
package struct ProjectHistory: Sendable {
    private typealias Label = ProjectRelease.Label

    private static let countMax = 5
    /// Below the limit of a secret.
    private static let partBytes = 400_000

    /// The oldest first; without those from before a take-over.
    package let releases: [ProjectRelease]
    /// By name.
    package let services: [Service]
    private let project: String
    private let state: ClusterState

    /// Reads it from the state.
    package init(of project: String, in state: ClusterState) {
        let services = state.services(ofProject: project).sorted { $0.name < $1.name }
        (self.project, self.state, self.services) = (project, state, services)
        let places = Set(services.map(\.spec.annotations.place))
        releases = state.releases.filter {
            $0.head.project == project && (places.isEmpty || places.contains($0.place))
        }
    }

    /// Where a rollback leads without a number.
    package var lastWorking: ProjectRelease? { releases.last(where: \.hasWorked) }

    /// The date of the last change of a service.
    package var deployedAt: Timestamp {
        state.calendar.date(
            at: services.map { $0.history?.writtenAt ?? $0.meta.updatedAt }.max() ?? .zero
        )
    }

    /// Whether all services run with their specs, or have done so for a minute.
    ///
    /// A job counts by the services that wait for it.
    package func works(at time: Timestamp) -> Bool {
        let isResumed = services.contains {
            $0.history?.resumedAt ?? .zero > $0.history?.writtenAt ?? .zero
        }
        return state.rollouts(ofStack: project, isStartEnough: isResumed, at: time).allSatisfy {
            service,
            rollout in
            let isOptional =
                service.spec.annotations.labels[ServiceLabel.projectProfiles] ?? "" != ""
            if service.spec.mode?.isJob == true || isOptional && rollout.hasEnded { return true }
            if state.isBroken(service, at: time) { return false }
            if service.updateStatus?.state == .rollbackCompleted, service.previousSpec == nil {
                return false
            }
            return ![.failed, .waiting].contains(rollout.phase) || service.isStopped
                || state.hasProven(service, at: time)
        }
    }

    /// The commands that store the current release, and delete those that are too many.
    ///
    /// `data`: the encoded specs of `services`. `kept`: a release that a rollback is about to need.
    package func commands(
        toStore data: [UInt8],
        keeping kept: Int? = nil,
        _ ids: inout IDGenerator,
        at time: Timestamp
    ) -> [Command] {
        if services.isEmpty { return [] }
        let works = works(at: time)
        if let last = releases.last, last.data == data {
            var spec = last.head.spec.withoutData
            spec.annotations.labels[Label.worked] = "true"
            return works && !last.hasWorked
                ? [.updateSecret(last.head.id, last.head.meta.version, spec)] : []
        }
        let needed = [kept, works ? nil : lastWorking?.number]
        let spare = releases.filter { !needed.contains($0.number) }
        let dropped = spare.prefix(max(0, releases.count + 1 - Self.countMax)).map(\.number)
        return creations(of: data, works: works, &ids)
            + removals(keeping: releases.filter { !dropped.contains($0.number) })
    }

    /// Deletes what a take-over has made useless, and the parts of an interrupted write.
    var removalsOfLeftovers: [Command] { removals(keeping: releases) }

    /// Deletes the whole history.
    package var removals: [Command] { removals(keeping: []) }

    private func removals(keeping kept: [ProjectRelease]) -> [Command] {
        let ids = Set(kept.flatMap(\.parts).map(\.id))
        return state.allSecrets.filter { $0.project == project && !ids.contains($0.id) }.map {
            .removeSecret($0.id)
        }
    }

    /// The first part comes last, since it completes the release.
    private func creations(of data: [UInt8], works: Bool, _ ids: inout IDGenerator) -> [Command] {
        var parts: [(id: SecretID, spec: SecretSpec)] = []
        for start in stride(from: 0, to: data.count, by: Self.partBytes) {
            var (id, spec): (SecretID, SecretSpec) = (ids.next(), SecretSpec())
            spec.annotations = Annotations(
                name: "release-\(id)",
                labels: [Label.hidden: "project", Label.project: project]
            )
            spec.data = Array(data[start...].prefix(Self.partBytes))
            parts.append((id, spec))
        }
        var labels = needs
        labels[Label.number] = ["\((releases.last?.number ?? 0) + 1)"]
        labels[Label.worked] = ["\(works)"]
        labels[Label.deployed] = ["\(deployedAt.nanoseconds)"]
        labels[Label.place] = services.prefix(1).map(\.spec.annotations.place)
        labels[Label.parts] = parts.dropFirst().map { "\($0.id)" }
        for (key, lines) in labels.sorted(by: { $0.key < $1.key }) where !lines.isEmpty {
            parts[0].spec.annotations.labels[key] = lines.joined(separator: "\n")
        }
        return parts.reversed().map { .createSecret($0.id, $0.spec) }
    }

    private var needs: [String: [String]] {
        let commands = services.filter { state.runsOnce($0) }.map(\.name)
        let specs = services.filter { !commands.contains($0.name) }.map(\.spec)
        let images = specs.compactMap { spec in
            spec.task.container.map { container in
                let isPrivate = spec.accessWithoutLogin ?? .open != .open
                let builds = container.builds + (isPrivate ? spec.annotations.pulledBuilds : [])
                return ([container.image] + builds.map(\.description)).joined(separator: ",")
            }
        }
        return [
            Label.commands: commands, Label.images: Set(images).sorted(),
            Label.files: Set(specs.flatMap { $0.task.container?.configs.map(\.id) ?? [] }).sorted(),
            Label.volumes: Set(services.flatMap(\.volumeSources)).sorted(),
        ]
    }
}

extension Annotations {
    fileprivate var place: String { "\(labels[ServiceLabel.projectNode] ?? "") \(projectFolder)" }
}

extension ClusterState {
    /// `docker stack rm` removes the networks last, so that ends the history of a project without services.
    package func commands(toRemove network: Network) -> [Command] {
        let history = ProjectHistory(of: network.spec.annotations.stack, in: self)
        return [.removeNetwork(network.id)] + (history.services.isEmpty ? history.removals : [])
    }

    /// Whether it is a job without a schedule, or a command that has ended by itself.
    func runsOnce(_ service: Service) -> Bool {
        if service.spec.mode?.isJob == true {
            return service.spec.annotations.labels[ServiceLabel.schedule] == nil
        }
        return !service.isStopped && EndedCommand(service, in: self)?.isOnlyInterrupted == false
    }
}
