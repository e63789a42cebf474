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
        let spec = shown["Spec"]
        if credentials == nil {
            let isLocked = spec?["EncryptionConfig"]?["AutoLockManagers"] == true
            notes.append(
                "\(isLocked ? "autolock, " : "")secrets and registry passwords are not saved without --key-file"
            )
        }
        if !(spec?["CAConfig"]?["ExternalCAs"]).list.isEmpty {
            lost.append(
                .loss(
                    "external-ca",
                    "the external CA is not carried over; the new swarm has its own root"
                )
            )
        }
        if spec?["TaskDefaults"]?["LogDriver"]?["Name"]?.stringValue ?? "" != "" {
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
        for network in specs[.networks] + [ingress ?? .null]
        where network["Options"]?["encrypted"] != nil {
            notes.append(
                "network \(SwarmSpecs.name(of: network) ?? ""): Waggle encrypts by WireGuard; "
                    + "install wireguard-tools on every node, and open UDP port 4788"
            )
        }
        return notes.map(Consequence.note) + lost + specs[.services].flatMap(losses(of:))
    }

    private func losses(of service: JSONValue) -> [Consequence] {
        let name = SwarmSpecs.name(of: service) ?? ""
        var notes: [String] = []
        for mount in service.mounts {
            let (source, target) = (
                mount["Source"]?.stringValue ?? "", mount["Target"]?.stringValue ?? ""
            )
            if source == "" {
                notes.append("the anonymous volume at \(target) starts empty")
            } else if [".Node.ID", ".Service.ID"].contains(where: { source.contains($0) }) {
                notes.append(
                    "the source of \(target) depends on an id, which changes; it starts empty"
                )
            }
        }
        var all = notes.map { Consequence.loss(name, "service \(name): \($0)") }
        if service["Mode"]?["Replicated"] != nil, (history?[name]?["Tasks"]).list.isEmpty,
            service.mounts.contains(where: { $0["Source"] != nil })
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
    static func unfinished(_ services: [JSONValue], _ tasks: [JSONValue]) -> [Consequence] {
        services.compactMap { service in
            let name = service["Spec"].flatMap(SwarmSpecs.name) ?? ""
            let running = tasks.filter {
                $0["ServiceID"] == service["ID"]
                    && ["starting", "running"].contains($0["Status"]?["State"])
            }
            if running.isEmpty { return nil }
            if service["JobStatus"] != nil {
                return .loss(name, "job \(name) is running, and would start again; let it finish")
            }
            guard
                running.contains(where: {
                    $0["Spec"]?["ContainerSpec"]
                        != service["Spec"]?["TaskTemplate"]?["ContainerSpec"]
                }),
                ["updating", "paused", "rollback_started", "rollback_paused"].contains(
                    service["UpdateStatus"]?["State"]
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
    func dataNodes(of service: JSONValue) -> [String] {
        let history = history?[SwarmSpecs.name(of: service) ?? ""]
        if let homes = history?["Homes"] { return homes.list.compactMap(\.stringValue) }
        guard service["Mode"]?["Replicated"] != nil,
            service.mounts.contains(where: { $0["Source"] != nil && $0["ReadOnly"] != true })
        else { return [] }
        let ids = (history?["Tasks"]).list.map { $0["NodeID"] }
        return nodes.filter { ids.contains($0["ID"]) }.compactMap { $0["Hostname"]?.stringValue }
            .sorted()
    }

    /// The services that Docker has started on another node than in an earlier file.
    func tasksMoved(since old: SavedSwarm) -> [Consequence] {
        specs[.services].compactMap { service in
            let (name, now, before) = (
                SwarmSpecs.name(of: service) ?? "", dataNodes(of: service),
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
        specs[.services].compactMap { service in
            let name = SwarmSpecs.name(of: service) ?? ""
            return dataNodes(of: service).first(where: gone.contains).map {
                .loss(name, "service \(name) has data on \($0), which is gone")
            }
        }
    }

    /// What the steps of a move need to know of each service: `grace`, `runs` and `data`.
    var facts: CutOverDriver.Facts {
        var facts: CutOverDriver.Facts = [:]
        for service in specs[.services] {
            let (name, nodes) = (SwarmSpecs.name(of: service) ?? "", dataNodes(of: service))
            let grace = service["TaskTemplate"]?["ContainerSpec"]?["StopGracePeriod"]?.intValue
            facts["grace \(name)"] = "\(grace.map { $0 / 1_000_000_000 } ?? 10)"
            facts["runs \(name)"] = history?[name]?["Running"].map { "\($0)" }
            if !nodes.isEmpty { facts["data \(name)"] = nodes.joined(separator: " ") }
        }
        return facts
    }
}
