import JSONWire
import LinuxSystem
import OpenSSL

/// What going back does; nothing here changes the machine.
extension WayBack {
    static let wayOut =
        "go to a new swarm of Docker's instead, beginning with 'waggle import save FILE --key-file KEY'"

    /// Throws for a machine that cannot go back.
    func consequences() async throws -> (all: [Consequence], facts: CutOverDriver.Facts) {
        let (engine, waggle, known) = (
            try await LocalDockerd.required(), try await waggle(), try await departure()
        )
        try SystemConfiguration.check()
        if let setting = try engine.settingsAgainstSwarmMode().first {
            throw SetupPlan.failure(
                "Docker's swarm mode does not start with \(setting)",
                "remove that from daemon.json, and restart dockerd"
            )
        }
        var all: [Consequence] = []
        if directory.isParked {
            try checkCertificate()
        } else {
            all.append(
                .loss(
                    "unparked",
                    "this node was not in Docker's swarm, and has to join it afterwards"
                )
            )
        }
        if known.nodes.isEmpty, old.map({ !$0.isCoordinator || !$0.others.isEmpty }) != false {
            all.append(
                .loss(
                    "alone",
                    "this node is not in Waggle's swarm, and cannot ask the others whether they still run tasks"
                )
            )
        }
        all += AttachedContainers.consequences(
            for: try await AttachedContainers.read(at: waggle),
            isBack: true
        )
        for (name, isRunning) in try await AttachedContainers.needingWaggle(in: engine) {
            let text =
                "container \(name) cannot start without Waggle; save its files with 'docker cp', and create it again"
            all.append(isRunning ? .loss(name, text) : .note(text))
        }
        var facts = Dictionary(
            known.graceSeconds.map { ("grace \($0.key)", "\($0.value)") }
        ) { $1 }
        guard known.isManager else { return (all, facts) }
        let now = try await DockerSwarmReader(api: waggle).read(withCredentials: false).saved
        facts.merge(now.facts) { own, _ in own }
        all.append(
            .note(
                "Docker's swarm is as it was parked; 'waggle import save' now, and 'waggle import create' afterwards, bring later changes along"
            )
        )
        return (
            all + now.services.compactMap { loss(of: $0, in: now) }
                + now.dataLeft(on: command.gone), facts
        )
    }

    private func checkCertificate() throws {
        let pem = try directory.file("certificates/swarm-node.crt") ?? []
        guard let end = (try? Certificate.all(pem: pem))?.first?.validity.upperBound else {
            throw SetupPlan.failure(
                "\(directory.parkedPath) has no readable certificate",
                Self.wayOut
            )
        }
        // dockerd needs some time to start and to renew it.
        guard Clock.unixSeconds() + 600 < end else {
            throw SetupPlan.failure(
                "this node's certificate of the parked swarm has expired",
                Self.wayOut
            )
        }
    }

    private func loss(of service: Docker.ServiceSpec, in now: SavedSwarm) -> Consequence? {
        let name = service.name
        let (nodes, created) = (now.dataNodes(of: service), old?.created ?? [])
        guard now.past(of: name).running ?? 0 != 0 else { return nil }
        if !created.isEmpty, !created.contains("service \(name)") {
            return .loss(name, "service \(name) is not in the parked swarm, and stays down")
        }
        if service.labels.contains(where: { $0.key.hasPrefix("waggle.publish.") }) {
            return .loss(name, "Docker opens the limited port of \(name) on all addresses")
        }
        // A swarm that an earlier version has parked starts its tasks before they can get a constraint.
        guard nodes.count > 1 || old == nil && !nodes.isEmpty && now.nodes.count > 1 else {
            return nil
        }
        return .loss(
            name,
            "Docker may start the tasks of \(name) without their data on \(nodes.joined(separator: ", "))"
        )
    }
}
