import JSONWire

/// What does not carry over, in sentences for the user.
extension SavedSwarm {
    /// What Waggle would refuse or warn of, found by creating everything in a swarm in memory.
    func refusals() async throws -> [Consequence] {
        let trial = try TrialSwarm()
        var notes: [String] = []
        let creation = SwarmCreation(self, secrets: .standIn, send: trial.send) { report in
            if case .note(let text) = report { notes.append(text) }
        }
        let refused = try await creation.create()
        return notes.map { text in refused.first { $0.text == text } ?? .note(text) }
    }

    /// `shown`: the swarm as its API shows it.
    func losses(in shown: JSONValue) -> [Consequence] {
        var lost: [Consequence] = []
        var notes = missingNodes.map {
            "node \($0) is down and would keep running its old tasks; bring it back, or name it with --gone"
        }
        let spec = shown.fields(Docker.Swarm.self).spec
        if credentials == nil {
            let isLocked = spec.encryptionConfig.autoLockManagers
            notes.append(
                "\(isLocked ? "autolock, " : "")secrets and registry passwords are not saved without --key-file"
            )
        }
        if !spec.caConfig.externalCAs.isEmpty {
            lost.append(
                .loss(
                    "external-ca",
                    "the external CA is not carried over; the new swarm has its own root"
                )
            )
        }
        if spec.taskDefaults.logDriver.name != "" {
            notes.append(
                "the swarm's default log driver is not carried over; set it in daemon.json"
            )
        }
        for name in specs[.secrets].compactMap(SwarmSpecs.name)
        where credentials != nil && value(ofSecret: name) == nil {
            notes.append(
                "secret \(name): its value was not found; save again, or import with --secrets"
            )
        }
        for network in networks + [ingressNetwork] where network.isEncrypted {
            notes.append(
                "network \(network.name): Waggle encrypts by WireGuard; "
                    + "install wireguard-tools on every node, and open UDP port 4788"
            )
        }
        return notes.map(Consequence.note) + lost + services.flatMap(losses(of:))
    }

    private func losses(of service: Docker.ServiceSpec) -> [Consequence] {
        let name = service.name
        var notes: [String] = []
        for mount in service.mounts {
            let (source, target) = (mount.source ?? "", mount.target)
            if source == "" {
                notes.append("the anonymous volume at \(target) starts empty")
            } else if [".Node.ID", ".Service.ID"].contains(where: { source.contains($0) }) {
                notes.append(
                    "the source of \(target) depends on an id, which changes; it starts empty"
                )
            }
        }
        var all = notes.map { Consequence.loss(name, "service \(name): \($0)") }
        if service.mode.replicated != nil, past(of: name).tasks.isEmpty,
            service.mounts.contains(where: { $0.source != nil })
        {
            all.append(
                .note(
                    "service \(name): it has no task that tells which node has its data; start one, and save again"
                )
            )
        }
        if dataNodes(of: service).count > 1 {
            all.append(
                .note(
                    "service \(name): it has data on several nodes; if the move is given up, Docker may swap its tasks among them"
                )
            )
        }
        return all
    }

    /// The updates and jobs that a move would cut off.
    static func unfinished(_ services: [Docker.Service], _ tasks: [Docker.Task]) -> [Consequence] {
        services.compactMap { service in
            let name = service.spec.name
            let running = tasks.filter {
                $0.serviceID == service.id
                    && ["starting", "running"].contains($0.status.state)
            }
            if running.isEmpty { return nil }
            if service.jobStatus != nil {
                return .loss(name, "job \(name) is running, and would start again; let it finish")
            }
            guard
                running.contains(where: {
                    $0.spec.containerSpec.json != service.spec.taskTemplate.containerSpec.json
                }),
                ["updating", "paused", "rollback_started", "rollback_paused"].contains(
                    service.updateStatus.state
                )
            else { return nil }
            return .loss(
                name,
                "the update of \(name) has not finished, and its old tasks would be gone; finish it, or roll it back"
            )
        }
    }

    // MARK: Data

    /// The hostnames of the nodes on which a service that is not global has data.
    func dataNodes(of service: Docker.ServiceSpec) -> [String] {
        let history = past(of: service.name)
        if let homes = history.homes { return homes }
        guard service.mode.replicated != nil,
            service.mounts.contains(where: { $0.source != nil && !$0.readOnly })
        else { return [] }
        let ids = history.tasks.map(\.nodeID)
        return members.filter { ids.contains($0.id) }.compactMap(\.hostname).sorted()
    }

    /// The services that Docker has started on another node than in an earlier file.
    func tasksMoved(since old: SavedSwarm) -> [Consequence] {
        services.compactMap { service in
            let (name, now, before) = (
                service.name, dataNodes(of: service),
                old.dataNodes(of: service)
            )
            guard let left = before.first(where: { !now.contains($0) }),
                now.contains(where: { !before.contains($0) })
            else { return nil }
            return .loss(
                name,
                "service \(name) has left \(left) since the swarm was saved, and its data may be there"
            )
        }
    }

    func dataLeft(on gone: [String]) -> [Consequence] {
        services.compactMap { service in
            let name = service.name
            return dataNodes(of: service).first(where: gone.contains).map {
                .loss(name, "service \(name) has data on \($0), which is gone")
            }
        }
    }

    /// What the steps of a move need to know of each service: `grace`, `runs` and `data`.
    var facts: CutOverDriver.Facts {
        var facts: CutOverDriver.Facts = [:]
        for service in services {
            let (name, nodes) = (service.name, dataNodes(of: service))
            let grace = service.taskTemplate.containerSpec.stopGracePeriod
            facts["grace \(name)"] = "\(grace.map { $0 / 1_000_000_000 } ?? 10)"
            facts["runs \(name)"] = past(of: name).running.map { "\($0)" }
            if !nodes.isEmpty { facts["data \(name)"] = nodes.joined(separator: " ") }
        }
        return facts
    }
}
