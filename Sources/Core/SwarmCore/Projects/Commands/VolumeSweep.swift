import Base

/// Decides which volumes `waggle project down --volumes` deletes, by the records and by what nodes find.
///
/// It deletes no named volume that `docker compose down -v` would keep: with a Compose file only
/// those of its active services, and with only a project's name those that have the project's label.
package struct VolumeSweep: Sendable {
    /// A node deletes what it is told to, and then lists what it has.
    package struct Question: Hashable, Sendable, Codable {
        package let project: String
        let names: [String]
        /// As the node has listed them; a volume that has got another mark since stays.
        package var deletions: [VolumeSighting] = []

        /// How long the node may take.
        package var timeout: Duration { .seconds(deletions.isEmpty ? 20 : 540) }

        /// Whether the node has to list a volume.
        package func concerns(_ name: String, labels: [String: String]) -> Bool {
            names.contains { name == $0 || name.hasPrefix($0 + MoveEnd.asideInfix) }
                || isCreated(withLabels: labels)
        }

        /// Whether a volume's labels say that the project has created it.
        package func isCreated(withLabels labels: [String: String]) -> Bool {
            labels[ServiceLabel.stack] == project || labels[ComposeLabel.project] == project
        }
    }

    /// A volume on one node.
    package struct Copy: Hashable, Sendable, Codable {
        package let volume: VolumeSighting
        /// Whether it has neither a driver nor options.
        package var isPlain = true
        /// A container that mounts it, running or not, and is no task of the project.
        package var container: String?
        /// Whether the container of one of the project's tasks mounts it; nil from an older node.
        package var hasTask: Bool?
        /// Whether it has the project's label; nil from an older node.
        package var isCreated: Bool?
        /// Why the engine has not deleted it.
        package var failure: String?

        /// A plain volume that nothing mounts.
        package init(_ volume: VolumeSighting) { self.volume = volume }
    }

    /// Without the nodes that have not answered.
    package typealias Answers = [NodeID: [Copy]]

    private let request: ProjectRequest
    private let state: ClusterState
    private let services: [Service]
    /// The project's homes, and the other copies of their data.
    private let own: [VolumeRecord]
    /// See `ProjectStatus.heldVolumes`.
    private let held: [String: String]

    /// For the phases `survey`, `remove` and `delete`.
    package init(_ request: ProjectRequest, in state: ClusterState) {
        self.request = request
        self.state = state
        services = state.services(inStack: request.project).map(\.value)
        own = state.volumes.allRecords.filter {
            $0.mark.kind != .remote && Self.projects(of: $0, in: state).owner == request.project
        }
        // Compose leaves their containers, so their volumes are still in use.
        var held = request.heldVolumes ?? [:]
        for service in services where request.file?.services.contains(service.name) == false {
            for name in LocalMounts(service.spec).volumes {
                held[name] = service.spec.annotations.composeName
            }
        }
        self.held = held
    }

    /// A copy belongs to the projects of its home.
    private static func projects(of record: VolumeRecord, in state: ClusterState) -> VolumeProjects
    {
        if record.isOwned { return record.projects }
        let home = state.volumes.records(of: record.name).first {
            $0.isOwned && $0.mark.data == record.mark.data
        }
        return (home ?? record).projects
    }

    private var mounts: [Mount] { services.flatMap { $0.spec.task.container?.mounts ?? [] } }

    /// What to ask the nodes first.
    package var questions: [NodeID: Question] {
        let used = state.volumes.allRecords.filter {
            ([$0.projects.user] + $0.projects.external).contains(request.project)
        }
        let names = Set((own + used).map(\.name) + mounts.map(\.source)).filter(\.isVolumeName)
            .sorted()
        let nodes = state.allNodes.filter(\.reportsVolumes)
        return Dictionary(
            uniqueKeysWithValues: nodes.map {
                ($0.id, Question(project: request.project, names: names))
            }
        )
    }

    /// The questions for the nodes on which a container may still mount one of the project's volumes.
    package var questionsAfterRemoval: [NodeID: Question] {
        questions.filter { node, question in
            question.names.contains { state.volumes[$0, node] != nil }
        }
    }

    /// Lets `down` wait for these containers, so that a volume can be deleted as soon as it returns.
    package func awaitContainers(in answers: Answers, for status: inout ProjectStatus) {
        status.isWaiting = answers.values.contains { $0.contains { $0.hasTask == true } }
        status.notes += questionsAfterRemoval.keys.sorted().filter { answers[$0] == nil }.map {
            "\(state.hostname(of: $0)) has not said whether it has removed the project's containers"
        }
    }

    /// What to ask them next; nothing unless the user has confirmed all that is left.
    package func deletions(after answers: Answers) -> [NodeID: Question] {
        let status = status(answers)
        guard request.phase == .delete, status.obstacles.isEmpty else { return [:] }
        var all = questions
        for (node, copies) in answers.sorted(by: { $0.key < $1.key }) {
            all[node]?.deletions = copies.map(\.volume).filter {
                status.volumes.contains(volume($0.name, on: node))
            }
        }
        return all.filter { !$0.value.deletions.isEmpty }
    }

    /// Forgets the volumes of which no copy is left, so that the next deploy begins anew.
    package func commands(after answers: Answers) -> [Command] {
        guard request.phase == .delete, services.isEmpty else { return [] }
        let left = own.filter { record in
            otherService(mounting: record.name) != nil || reasonOfFile(toKeep: record.name) != nil
                || state.node(record.node) != nil
                    && answers[record.node]?.contains { $0.volume.name == record.name } != false
        }.map(\.name)
        return VolumeChange.commands(
            .forget,
            own.filter { !left.contains($0.name) },
            of: request.project
        )
    }

    /// What is to be deleted, and what stays.
    package func status(_ answers: Answers) -> ProjectStatus {
        var status = ProjectStatus()
        status.heldVolumes = held
        for volume in request.volumes
        where NodeID(volume.node).flatMap({ answers[$0] })?.contains(where: {
            $0.volume.name == volume.name
        }) == false {
            status.progress["\(volume)"] = "deleted"
        }
        for (node, copies) in answers.sorted(by: { $0.key < $1.key }) {
            for copy in copies {
                let volume = volume(copy.volume.name, on: node)
                let reason = reasonToKeep(copy, on: node, answers)
                if let reason {
                    status.notes.append(
                        "the volume \(volume) stays, since \(reason)".clipped(to: 1_000)
                    )
                } else {
                    status.volumes.append(volume)
                }
                status.progress["\(volume)"] = copy.failure.map {
                    "not deleted yet: \($0.clipped(to: 500))"
                }
                if request.phase == .delete, request.volumes.contains(volume) != (reason == nil) {
                    status.obstacles.append(
                        "the volume \(volume) has changed meanwhile; run the command again"
                    )
                }
            }
        }
        status.notes += own.filter { state.node($0.node) == nil }.map {
            "the volume \($0.name) on \($0.hostname) stays, since that node has left the swarm"
        }
        status.notes += Set(mounts.filter { $0.kind == .bind && !$0.isReadOnly }.map(\.source))
            .sorted().map { "\($0) stays, since it is no volume" }
        for record in own {
            guard let reason = reasonOfFile(toKeep: record.name) else {
                status.obstacles += [obstacle(to: record, answers)].compactMap(\.self)
                continue
            }
            if state.node(record.node) != nil, answers[record.node] == nil {
                status.notes.append(
                    "the volume \(volume(record.name, on: record.node)) stays, since \(reason)"
                )
            }
        }
        if request.phase == .delete, !services.isEmpty {
            status.obstacles.append("\(request.project) was deployed again meanwhile")
        }
        status.isWaiting =
            request.phase == .delete && status.obstacles.isEmpty && !status.volumes.isEmpty
        return status
    }

    private func volume(_ name: String, on node: NodeID) -> ProjectStatus.Volume {
        ProjectStatus.Volume(name: name, node: "\(node)", hostname: state.hostname(of: node))
    }

    private func obstacle(to record: VolumeRecord, _ answers: Answers) -> String? {
        if state.volumes.move(of: record.name, on: record.node) != nil {
            return "the volume \(record.name) is being moved; try again after that"
        }
        guard let node = state.node(record.node), answers[node.id] == nil else { return nil }
        return
            "\(node.callName) has a copy of \(record.name), and does not answer; start that node and its engine, or if it is gone for good, run 'docker node rm \(node.id)'"
    }

    private func reasonToKeep(_ copy: Copy, on node: NodeID, _ answers: Answers) -> String? {
        let name = copy.volume.name
        let records = own.filter { $0.name == name }
        guard copy.isPlain else { return "it has a driver or options" }
        guard let record = records.first(where: { $0.node == node }) else {
            let projects =
                state.volumes[name, node].map { Self.projects(of: $0, in: state) }
                ?? VolumeProjects()
            if projects.external.contains(request.project)
                || request.file?.externalVolumes.contains(name) == true
                || services.contains(where: { $0.spec.isExternal(name) })
            {
                return "it is external"
            }
            if name.contains(MoveEnd.asideInfix) {
                return "its data was set aside; to delete it, run 'docker volume rm \(name)' there"
            }
            return projects.owner == ""
                ? "its owner is not known" : "it belongs to \(projects.owner)"
        }
        if let reason = reasonOfFile(toKeep: name) { return reason }
        if request.file == nil, request.folder == nil,
            records.contains(where: { $0.isOwned && found($0, in: answers)?.isCreated == false })
        {
            return "the project has not created it; without -p, its Compose file decides"
        }
        if case .differs(let how) = record.claim.verdict(on: copy.volume), !copy.volume.isEmpty,
            copy.volume.mark?.data != record.mark.data
        {
            return "it \(how)"
        }
        if let service = otherService(mounting: name) { return "the service \(service) mounts it" }
        // Without its home, an outdated copy would keep the next deploy waiting.
        return records.lazy.compactMap { record in
            found(record, in: answers)?.container.map {
                "the container \($0) on \(record.hostname) mounts it"
            }
        }.first
    }

    private func found(_ record: VolumeRecord, in answers: Answers) -> Copy? {
        answers[record.node]?.first { $0.volume.name == record.name }
    }

    /// Why Compose would keep a volume of the project, by its file.
    private func reasonOfFile(toKeep name: String) -> String? {
        guard let file = request.file else { return nil }
        if file.externalVolumes.contains(name) { return "it is external" }
        guard file.ownVolumes.contains(name) else {
            return isAnonymous(name) ? nil : "no active service of the Compose file mounts it"
        }
        return held[name].map {
            "the service \($0) mounts it, and is not active in the Compose file"
        }
    }

    /// Whether a deploy has created it in place of an anonymous volume, as `SERVICE-PATH-DIGEST.SLOT`.
    private func isAnonymous(_ name: String) -> Bool {
        state.volumes.services(using: name).contains { service in
            guard name.hasPrefix(service + "-") else { return false }
            let words = name.dropFirst(service.count).split(separator: "-")
            let end = words.last?.split(separator: ".") ?? []
            return words.count > 1 && end.count == 2 && UInt32(end[0], radix: 16) != nil
                && UInt64(end[1]) != nil
        }
    }

    private func otherService(mounting volume: String) -> String? {
        state.allServices.first {
            $0.spec.annotations.stack != request.project
                && VolumeNames($0.volumeSources).contains(volume)
        }?.name
    }
}
