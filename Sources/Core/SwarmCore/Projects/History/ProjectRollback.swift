import Base

/// What takes a project back to a stored release.
///
/// It runs no job or ended command again, and gives services their current registry logins.
package struct ProjectRollback: Sendable {
    /// To be applied in their order; none if the status has an obstacle.
    package private(set) var commands: [Command] = []
    /// The services to wait for, and what the user has to know or agree to.
    package private(set) var status = ProjectStatus()
    private let state: ClusterState
    private let current: [Service]

    /// The release that a request means, or why there is none.
    package static func target(
        of request: ProjectRequest,
        in history: ProjectHistory
    ) -> Result<ProjectRelease, Rejection> {
        let list = "see 'waggle project history -p \(request.project)'"
        let found =
            request.release == nil
            ? history.lastWorking : history.releases.first { $0.number == request.release }
        let why =
            request.release.map { "has no release \($0); \(list)" }
            ?? (history.releases.isEmpty
                ? "has no earlier release"
                : "has no earlier release in which all services ran; \(list), and name one")
        return found.map { .success($0) }
            ?? .failure(Rejection(.notFound, "the project \(request.project) \(why)"))
    }

    /// `specs`: those of the release, with the current content of their secrets.
    package init(
        to release: ProjectRelease,
        _ specs: [ServiceSpec],
        in state: ClusterState,
        _ ids: inout IDGenerator
    ) {
        self.state = state
        current = state.services(ofProject: release.head.project ?? "").sorted { $0.name < $1.name }
        status.release = release.number
        let names = specs.map(\.annotations.name)
        // First, since an old name may need their ports.
        for service in current where !names.contains(service.name) && !isDone(service) {
            commands.append(.removeService(service.id))
            status.progress[service.spec.annotations.composeName] = "removed; its volumes stay"
        }
        let restored = specs.filter { !stays($0, of: release) }.map(withLogin)
        let running = restored.map(\.annotations.name).filter {
            state.service(named: $0)?.isStopped != true
        }
        var ends: [Command] = []
        for spec in restored {
            guard let id = write(spec, &ids) else { continue }
            let skipped = spec.annotations.dependencies.filter { !running.contains($0) }
            ends.append(.finishDeploy(id, restarts: false))
            if !skipped.isEmpty { ends.append(.skipOrder(id, skipped)) }
        }
        commands += ends
        status.services = restored.filter { running.contains($0.annotations.name) }.map(
            Deploy.Service.init
        )
        noteEnded(
            among: specs.filter { !restored.map(\.annotations.name).contains($0.annotations.name) }
        )
        status.obstacles += rejections()
        if !status.obstacles.isEmpty { commands = [] }
    }

    /// The status before anything is changed.
    package var preview: ProjectStatus {
        var preview = status
        preview.progress = [:]
        let number = status.release ?? 0
        preview.notes.insert(
            commands.isEmpty
                ? "the project has release \(number) already"
                : "going back to release \(number); the next deploy returns to the Compose file",
            at: 0
        )
        return preview
    }

    private func isDone(_ service: Service) -> Bool {
        state.runsOnce(service)
            && (service.spec.mode?.isJob == true
                || EndedCommand(service, in: state)?.hasSucceeded == true)
    }

    /// A server that a broken release has ended is no command, so it goes back.
    private func stays(_ spec: ServiceSpec, of release: ProjectRelease) -> Bool {
        if release.commands.contains(spec.annotations.name) { return true }
        guard let service = state.service(named: spec.annotations.name), state.runsOnce(service)
        else { return false }
        return service.spec.makesSameTasks(as: withLogin(spec))
            || spec.annotations.labels[ServiceLabel.projectProfiles] ?? "" != ""
    }

    private func withLogin(_ stored: ServiceSpec) -> ServiceSpec {
        guard var container = stored.task.container else { return stored }
        let holders = state.service(named: stored.annotations.name).map { [$0] } ?? current
        container.registryAuth =
            holders.compactMap { $0.spec.task.container?.login(for: container.image) }.first
        var spec = stored
        spec.task.runtime = .container(container)
        return spec
    }

    /// Returns the id of the service, unless it is as it should be.
    private mutating func write(_ spec: ServiceSpec, _ ids: inout IDGenerator) -> ServiceID? {
        let (name, old) = (
            spec.annotations.composeName, state.service(named: spec.annotations.name)
        )
        let isSettled = [nil, .updating, .completed].contains(old?.updateStatus?.state)
        if old?.spec == spec, isSettled { return nil }
        if let why = state.lostBuild(of: spec.task).map({ "\($0)" })
            ?? old.flatMap(spec.scalingRefusal(after:))
        {
            status.obstacles.append("service \(name): \(why)")
        }
        guard let old else {
            let id: ServiceID = ids.next()
            commands.append(.createService(id, spec))
            return id
        }
        commands.append(.updateService(old.id, old.meta.version, spec))
        if !old.writtenVolumes.isEmpty, spec.mayHaveOlderImage(than: old.spec) {
            status.risks =
                (status.risks ?? []) + [
                    "\(name) gets an older image, but keeps the data in \(old.writtenVolumes.joined(separator: ", "))"
                ]
        }
        return old.id
    }

    private mutating func noteEnded(among specs: [ServiceSpec]) {
        for spec in specs where spec.mode?.isJob != true {
            guard let service = state.service(named: spec.annotations.name),
                EndedCommand(service, in: state)?.hasSucceeded == false
            else { continue }
            let (name, project) = (spec.annotations.composeName, spec.annotations.stack)
            status.notes.append(
                "\(name) has ended, and starts only if you name it: 'waggle project start -p \(project) \(name)'"
            )
        }
    }

    /// A real write would stop halfway.
    private func rejections() -> [String] {
        var store = ClusterStore(state)
        let stamp = Stamp(version: Version(state.applied.raw + 1), time: state.newestTime)
        let outcomes = (try? store.apply(commands, at: stamp)) ?? []
        return zip(commands, outcomes).compactMap { command, outcome in
            switch command {
            case .createService(_, let spec), .updateService(_, _, let spec):
                outcome.rejection.map { "service \(spec.annotations.composeName): \($0.message)" }
            default: nil
            }
        }
    }
}

extension ServiceSpec {
    fileprivate func mayHaveOlderImage(than other: ServiceSpec) -> Bool {
        let (own, theirs) = (task.container, other.task.container)
        guard own?.image != theirs?.image || own?.builds != theirs?.builds else { return false }
        guard let date = annotations.labels[ServiceLabel.projectImageDate],
            let otherDate = other.annotations.labels[ServiceLabel.projectImageDate]
        else { return true }
        return date <= otherDate
    }
}
