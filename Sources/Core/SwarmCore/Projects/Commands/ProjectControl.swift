/// What a manager does and answers for a `ProjectRequest` about services.
package struct ProjectControl: Sendable {
    /// To be applied in one entry, before the answer.
    package private(set) var commands: [Command] = []
    package private(set) var status = ProjectStatus()
    /// The services that stop only to start again.
    private(set) var restarting: [ServiceID] = []
    private let request: ProjectRequest
    private let state: ClusterState
    /// The project's services, by name.
    private let all: [Service]

    /// `node`: the manager that was asked.
    package init(
        _ request: ProjectRequest,
        in state: ClusterState,
        on node: NodeID,
        at time: Timestamp
    ) {
        self.request = request
        self.state = state
        all = state.services(inStack: request.project).map(\.value).sorted { $0.name < $1.name }
        if let refusal = refusal(on: node) {
            status.obstacles = [refusal]
            return
        }
        switch request.phase {
        case .find: find()
        case .stop: stop(at: time)
        case .start: commands = chosen.flatMap(start)
        case .remove: remove()
        case .survey, .delete, .restore: break
        }
    }

    private func refusal(on node: NodeID) -> String? {
        let project = request.project
        let owners = all.map(\.spec.annotations).filter(\.isProject)
        if project == "" || all.isEmpty && ![.down, .rollback].contains(request.verb) {
            return
                "the project \(project) is not deployed; run 'waggle deploy', or see 'docker compose ls'"
        }
        if owners.isEmpty, !all.isEmpty {
            return
                "\(project) is a stack of 'docker stack deploy'; use 'docker service scale' or 'docker stack rm \(project)'"
        }
        if let folder = request.folder, let other = owners.first,
            !owners.contains(where: { $0.projectNode == node && $0.projectFolder == folder })
        {
            return
                "\(project) was deployed from \(other.projectFolder) on \(state.hostname(of: other.projectNode ?? .none)); if you mean that project, add '-p \(project)'"
        }
        let known = all.map(\.spec.annotations.composeName)
        if let unknown = request.services.first(where: { !known.contains($0) }) {
            return
                "\(project) has no deployed service \(unknown); it has \(known.joined(separator: ", "))"
        }
        return all.contains(where: state.isTakenOver)
            ? "\(project) is being taken over; try again after that" : nil
    }

    private func isNamed(_ service: Service) -> Bool {
        request.services.contains(service.spec.annotations.composeName)
    }

    /// As in Compose, a start includes dependencies, and a restart the services with `restart: true` under `depends_on`.
    private var chosen: [Service] {
        if request.services.isEmpty { return all }
        var names = Set(all.filter(isNamed).map(\.name))
        var open = all.filter(isNamed)
        while let service = open.popLast() {
            let needs = request.verb == .start ? service.spec.annotations.dependencies : []
            open += all.filter { other in
                let follows =
                    request.verb == .restart
                    && other.spec.annotations.restartsWith.contains(service.name)
                return (follows || needs.contains(other.name)) && names.insert(other.name).inserted
            }
        }
        return all.filter { names.contains($0.name) }
    }

    /// Those that were removed, and still have tasks.
    private var leaving: [Service] {
        state.members(ofStack: request.project).map(\.value).filter(\.isPendingDelete)
    }

    private mutating func find() {
        if all.isEmpty { status.notes.append("the project \(request.project) has no services") }
        for service in chosen where request.verb == .start || request.verb == .restart {
            let name = service.spec.annotations.composeName
            if service.spec.mode == .replicated(replicas: 0), isNamed(service) {
                status.obstacles.append(
                    "\(name) has no replicas; run 'waggle deploy --scale \(name)=1 \(name)'"
                )
            }
            if let ended = staysEnded(service) {
                if ended.hasSucceeded { continue }
                status.notes.append(
                    "\(name) has failed or was stopped, and starts only if you name it: 'waggle project start -p \(request.project) \(name)'"
                )
                continue
            }
            status.services.append(Deploy.Service(service.spec))
        }
    }

    private mutating func stop(at time: Timestamp) {
        let services = chosen
        commands = services.filter { !$0.isStopped }.map { .setStopped($0.id, true) }
        if request.verb == .restart {
            restarting = services.filter { staysEnded($0) == nil }.map(\.id)
        }
        for service in (request.services.isEmpty ? leaving : []) + services {
            let tasks = state.tasks(of: service.id).map {
                (isLive: $0.isLive, failure: state.stopFailure(of: $0, service, at: time))
            }
            let failures = Set(tasks.compactMap(\.failure)).sorted()
            let isWaiting =
                !service.isStopped && !service.isPendingDelete
                || tasks.contains { $0.isLive && $0.failure == nil }
            status.obstacles += failures
            status.isWaiting = status.isWaiting || isWaiting
            status.progress[service.spec.annotations.composeName] =
                isWaiting || !failures.isEmpty ? "stopping" : "stopped"
        }
    }

    /// Nil unless the service's command has ended, and this request does not repeat it.
    private func staysEnded(_ service: Service) -> EndedCommand? {
        guard !isNamed(service), let ended = EndedCommand(service, in: state) else { return nil }
        return ended.isOnlyInterrupted ? nil : ended
    }

    private func start(_ service: Service) -> [Command] {
        let resume = Command.setStopped(service.id, false)
        guard service.spec.mode?.isJob == true else {
            let ended = staysEnded(service) == nil ? EndedCommand(service, in: state)?.tasks : nil
            return [resume] + state.commands(toRepeat: ended ?? [], of: service)
        }
        guard isNamed(service),
            state.isAtRest(service) || EndedCommand(service, in: state)?.isLost == true,
            service.spec.annotations.labels[ServiceLabel.schedule] == nil
        else { return [resume] }
        var run = service.jobStatus ?? JobStatus()
        run.iteration = Version(max(state.applied, run.iteration).raw + 1)
        return [resume, .setJobStatus(service.id, run)]
    }

    private mutating func remove() {
        commands = all.map { .removeService($0.id) }
        for service in all { status.progress[service.spec.annotations.composeName] = "removed" }
        for network in state.allNetworks
        where network.spec.annotations.stack == request.project && !network.isPendingDelete {
            let service = state.services(on: network.id).first {
                !$0.isPendingDelete && $0.spec.annotations.stack != request.project
            }
            let container = state.tasks(on: network.id).first {
                $0.isAttachment && $0.desired <= .running
            }
            if let user = service?.name
                ?? container.map({ "a container on \(state.hostname(of: $0.node ?? .none))" })
            {
                status.notes.append("the network \(network.name) stays, since \(user) uses it")
            } else {
                commands.append(.removeNetwork(network.id))
            }
        }
        status.isWaiting = !commands.isEmpty || !leaving.isEmpty
    }
}
