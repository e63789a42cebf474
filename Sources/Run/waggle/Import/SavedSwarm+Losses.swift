package import JSONWire

/// What does not carry over, in sentences for the user.
extension SavedSwarm {
    /// What Waggle would refuse or warn of, found by creating everything in a swarm in memory.
    func refusals() async throws -> [String] {
        let trial = try TrialSwarm()
        var notes: [String] = []
        let creation = SwarmCreation(self, secrets: .standIn, send: trial.send) { report in
            if case .note(let text) = report { notes.append(text) }
        }
        // The notes have each refusal.
        _ = try await creation.create()
        return notes
    }

    /// `shown`: the swarm as its API shows it.
    package func losses(in shown: JSONValue) -> [String] {
        var notes = missingNodes.map {
            "node \($0) is down and would keep running its old tasks; bring it back, or run 'docker node rm \($0)'"
        }
        let spec = shown["Spec"]
        if credentials == nil {
            let isLocked = spec?["EncryptionConfig"]?["AutoLockManagers"] == true
            notes.append(
                "\(isLocked ? "autolock, " : "")secrets and registry passwords are not saved without --key-file"
            )
        }
        if !(spec?["CAConfig"]?["ExternalCAs"]).list.isEmpty {
            notes.append("the external CA is not carried over; the new swarm has its own root")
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
        return notes + specs[.services].flatMap(losses(of:))
    }

    private func losses(of service: JSONValue) -> [String] {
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
        if service["Mode"]?["Replicated"] != nil, (history?[name]?["Tasks"]).list.isEmpty,
            service.mounts.contains(where: { $0["Source"] != nil })
        {
            notes.append(
                "it has no task that tells which node has its data; start one, and save again"
            )
        }
        return notes.map { "service \(name): \($0)" }
    }

    /// Commands that keep single tasks with their data if the user goes back to Docker's swarm.
    var pinningCommands: [String] {
        specs[.services].compactMap { service in
            let name = SwarmSpecs.name(of: service) ?? ""
            let tasks = (history?[name]?["Tasks"]).list
            guard tasks.count == 1, tasks[0]["State"] == nil, nodes.count > 1,
                (service["TaskTemplate"]?["Placement"]?["Constraints"]).list.isEmpty,
                service.mounts.contains(where: { $0["Source"] != nil && $0["ReadOnly"] != true }),
                let node = tasks[0]["NodeID"]?.stringValue
            else { return nil }
            return "docker service update --constraint-add node.id==\(node) \(name)"
        }
    }
}
