import Base

/// Decides which volumes `waggle project down --volumes` deletes, by the records and by what nodes find.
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
                || labels[ServiceLabel.stack] == project || labels[ComposeLabel.project] == project
        }
    }

    /// A volume on one node.
    package struct Copy: Hashable, Sendable, Codable {
        package let volume: VolumeSighting
        /// Whether it has neither a driver nor options.
        package var isPlain = true
        /// A container that mounts it, running or not, and is no task of the project.
        package var container: String?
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

    /// For the phases `survey` and `delete`.
    package init(_ request: ProjectRequest, in state: ClusterState) {
        self.request = request
        self.state = state
        services = state.services(inStack: request.project).map(\.value)
        own = state.volumes.allRecords.filter { record in
            if record.mark.kind == .remote { return false }
            let home =
                record.isOwned
                ? nil
                : state.volumes.records(of: record.name).first {
                    $0.isOwned && $0.mark.data == record.mark.data
                }
            return (home ?? record).projects.owner == request.project
        }
    }

    private var mounts: [Mount] { services.flatMap { $0.spec.task.container?.mounts ?? [] } }

    /// What to ask the nodes first.
    package var questions: [NodeID: Question] {
        let used = state.volumes.allRecords.filter {
            ([$0.projects.user] + $0.projects.external).contains(request.project)
        }
        let names = Set((own + used).map(\.name) + mounts.map(\.source)).filter(\.isVolumeName)
            .sorted()
        let nodes = state.allNodes.filter { state.canInspect($0) && $0.level >= .sweeps }
        return Dictionary(
            uniqueKeysWithValues: nodes.map {
                ($0.id, Question(project: request.project, names: names))
            }
        )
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
            otherService(mounting: record.name) != nil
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
        status.obstacles += own.compactMap { obstacle(to: $0, answers) }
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
        let start = "\(node.callName) has a copy of \(record.name), and"
        if node.level < .sweeps { return "\(start) is too old to delete it; upgrade Waggle there" }
        return
            "\(start) does not answer; start that node and its engine, or if it is gone for good, run 'docker node rm \(node.id)'"
    }

    private func reasonToKeep(_ copy: Copy, on node: NodeID, _ answers: Answers) -> String? {
        let name = copy.volume.name
        let records = own.filter { $0.name == name }
        guard copy.isPlain else { return "it has a driver or options" }
        guard let record = records.first(where: { $0.node == node }) else {
            let projects = state.volumes[name, node]?.projects ?? VolumeProjects()
            if projects.external.contains(request.project)
                || services.contains(where: { $0.spec.isExternal(name) })
            {
                return "it is external"
            }
            if name.contains(MoveEnd.asideInfix) { return "a move has set its data aside" }
            return projects.owner == ""
                ? "its owner is not known" : "it belongs to \(projects.owner)"
        }
        if case .differs(let how) = record.claim.verdict(on: copy.volume), !copy.volume.isEmpty,
            copy.volume.mark?.data != record.mark.data
        {
            return "it \(how)"
        }
        if let service = otherService(mounting: name) { return "the service \(service) mounts it" }
        // Without its home, an outdated copy would keep the next deploy waiting.
        return records.lazy.compactMap { record in
            answers[record.node]?.first { $0.volume.name == name }?.container.map {
                "the container \($0) on \(record.hostname) mounts it"
            }
        }.first
    }

    private func otherService(mounting volume: String) -> String? {
        state.allServices.first {
            $0.spec.annotations.stack != request.project
                && VolumeNames($0.volumeSources).contains(volume)
        }?.name
    }
}
