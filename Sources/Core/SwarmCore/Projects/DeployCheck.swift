import Base

/// Decides whether a deploy may begin, by the state that its plan has led to and by what nodes find.
package struct DeployCheck: Sendable {
    /// What `Deploy` goes by.
    package struct Findings: Hashable, Sendable, Codable {
        package var refusals: [String] = []
        package var notes: [String] = []
        /// The unchanged jobs that are still running; any write would start them anew.
        package var busyJobs: [String] = []
        /// What has to move before the services are written.
        package var takeOver: TakeOver?
        /// The volumes of a `VolumeReset`; nil if no user has deleted a copy of one.
        package var resets: [String]?
        /// The project, if it is deployed and the deploy changes a service.
        package var changedProject: String?
        /// That of the state before the plan.
        package var version: UInt64 = 0
    }

    /// Both states of the plan, with the volumes where the take-over leaves them.
    package private(set) var planned: (before: ClusterState, after: ClusterState)
    /// What to ask the nodes.
    package private(set) var questions: [NodeID: DataInspection] = [:]

    private let state: ClusterState
    private let node: NodeID
    private let written: [Service]
    private var known = Findings()
    /// The volumes that have to begin on this node, each with a service.
    private var newVolumes: [String: String] = [:]
    /// Those that the operator has to restore, since their home was removed.
    private var restored: [String] = []

    /// `acceptsDifference`: whether the services may go on with whatever data this `node` has.
    ///
    /// `reset`: with the nodes' answers.
    package init(
        before: ClusterState,
        after: ClusterState,
        on node: NodeID,
        takesOver: Bool,
        acceptsDifference: Bool,
        reset: VolumeReset? = nil,
        at time: Timestamp
    ) {
        let before = reset?.applied(to: before) ?? before
        let after = reset?.applied(to: after) ?? after
        state = before
        self.node = node
        planned = (before, after)
        written = after.projectServices(writtenSince: before.applied)
        known.refusals = reset?.refusals ?? []
        known.resets = reset?.hasWork == true ? reset?.names : nil
        known.version = before.applied.raw
        let project = written.first?.spec.annotations.stack ?? ""
        let old = before.services(ofProject: project)
        let isSame =
            old.count == after.services(ofProject: project).count
            && old.allSatisfy { service in
                after.service(named: service.name)?.spec.isSameVersion(as: service.spec) == true
            }
        if !old.isEmpty, !isSame { known.changedProject = project }
        known.notes = [ProjectDefaults.note(for: written, after: before)].compactMap(\.self)
        known.notes +=
            written.compactMap(before.placementNote) + written.compactMap(before.restartNote)
        known.notes += written.filter(\.isStopped).map {
            "\($0.spec.annotations.composeName) is stopped, and a deploy starts it"
        }
        known.notes += reset?.notes(on: node) ?? []
        known.busyJobs = before.rollouts(
            ofStack: written.first?.spec.annotations.stack ?? "",
            at: time
        ).filter { old, rollout in
            old.spec.mode?.isJob == true && rollout.phase == .waiting
                && EndedCommand(old, in: before)?.isLost != true
                && after.service(old.id)?.spec.isSameVersion(as: old.spec) == true
        }.map(\.service.name)
        if takesOver, let takeOver = TakeOver(by: written, in: before) {
            plan(takeOver, acceptsDifference: acceptsDifference)
        }
        for service in written where service.spec.mode != .replicated(replicas: 0) {
            ask(about: service, acceptsDifference: acceptsDifference)
            known.refusals += [unreachableImage(of: service.spec)].compactMap(\.self)
            if service.spec.tiedNode == node { known.refusals += awayVolumes(of: service) }
        }
        for other in before.allNodes where !newVolumes.isEmpty {
            questions[other.id, default: DataInspection()].volumes += newVolumes.keys.sorted()
        }
        questions = questions.filter { before.node($0.key)?.reportsVolumes == true }
    }

    private mutating func plan(_ wanted: TakeOver, acceptsDifference: Bool) {
        var takeOver = wanted
        for index in takeOver.paths.indices where acceptsDifference {
            takeOver.paths[index].isCompared = false
        }
        if let why = state.obstacle(to: takeOver) {
            return known.refusals.append("project \(takeOver.stack): \(why)")
        }
        if takeOver.services.isEmpty {
            return
        }
        do {
            planned.before.volumes = try state.volumeTable(after: takeOver, to: node)
            planned.after.volumes = planned.before.volumes
        } catch {
            return known.refusals.append("project \(takeOver.stack): \(error.message)")
        }
        known.takeOver = takeOver
        questions = takeOver.questions(to: node, in: state)
        guard state.node(takeOver.source) == nil, !acceptsDifference else { return }
        let folders = written.flatMap { $0.spec.task.container?.mounts ?? [] }.filter {
            $0.localPath != nil
        }.map(\.source)
        restored = Set(state.uses(of: takeOver).map(\.name)).subtracting(folders).sorted()
        questions[node] = DataInspection(volumes: restored)
    }

    /// Why a node that may get a task can neither pull the private image nor run a copy of it.
    private func unreachableImage(of spec: ServiceSpec) -> String? {
        guard spec.accessWithoutLogin == .login else { return nil }
        let builds = spec.annotations.pulledBuilds
        let check = PlacementCheck(spec)
        return state.allNodes.first { other in
            other.id != node && check.takes(other)
                && other.description?.architectures.first.map { builds.best(for: [$0]) == nil }
                    == true
        }.map { other in
            let why =
                builds.isEmpty
                ? "this node's engine cannot export it" : "it has another architecture"
            return
                "service \(spec.annotations.composeName): its image needs a login, and \(other.callName) cannot get a copy, since \(why); "
                + "add --with-registry-auth to give your login to the nodes"
        }
    }

    /// The moves that a service needs which has to run on this node.
    ///
    /// The scheduler's own advice would name its task, which may not exist before this deploy.
    private func awayVolumes(of service: Service) -> [String] {
        let after = planned.after
        guard let user = after.volumeUser(named: service.name), !user.isGlobal else { return [] }
        let slot = ServiceSlot(service: service.name, slot: 1)
        return user.mounts(inSlot: 1).compactMap { mount in
            let use = after.volumes.use(of: mount.name, by: slot)
            let homes = after.places(of: mount, inSlot: 1, use, user)
            guard mount.name.isVolumeName, homes.count == 1, homes[0] != node,
                after.isPinned(mount, on: homes[0]), state.node(homes[0])?.status.state == .ready,
                let home = state.projectVolumes(named: mount.name).first(where: {
                    $0.node == homes[0]
                }),
                home.task != ""
            else { return nil }
            let move = "'waggle volume move \(home.task) \(state.hostname(of: node))'"
            let owners = state.volumes.uses(of: mount.name, on: home.node, limit: 1).map(\.slot)
            var fix = "run \(move), and deploy again"
            // A move takes what a deployed service mounts now, or all volumes of a removed one.
            if let owner = owners.first?.service,
                !owners.flatMap(state.currentUses).contains(where: { $0.name == mount.name })
            {
                fix =
                    known.takeOver?.services.contains(owner) == true
                    ? "take the project over without that mount, and add it afterwards; until then the service runs without that data"
                    : "run 'docker service rm \(owner)', which stops it and forgets its previous version, but keeps its volumes. Then run \(move), and deploy again"
            }
            return
                "service \(service.spec.annotations.composeName): it has to run on this node, but its volume \(mount.name) is on \(home.hostname); \(fix)"
        }
    }

    /// Asks the nodes on which the service may come to write.
    private mutating func ask(about service: Service, acceptsDifference: Bool) {
        guard var writer = VolumeWriter(service.template.value) else { return }
        let allowed = state.allNodes.filter(PlacementCheck(service.spec).fits).map(\.id)
        for source in writer.sources {
            let table = planned.after.volumes
            let homes = table.records(of: source).filter {
                $0.isOwned && !table.uses(of: source, on: $0.node, limit: 1).isEmpty
            }.map(\.node)
            let isGlobal = service.spec.mode?.isByNode == true
            let isNew = homes.isEmpty && source.isVolumeName && !isGlobal
            if isNew, service.spec.tiedNode == node, !acceptsDifference {
                newVolumes[source] = service.name
            }
            writer.sources = [source]
            for id in newVolumes[source] != nil
                ? state.allNodes.map(\.id) : homes.isEmpty || isGlobal ? allowed : homes
            {
                questions[id, default: DataInspection()].writers.append(writer)
            }
        }
    }

    /// `answers` lacks the nodes that have not answered.
    package func findings(_ answers: [NodeID: DataInspection.Answer]) -> Findings {
        var findings = known
        let own = answers[node]?.volumes ?? []
        for (id, answer) in answers.sorted(by: { $0.key < $1.key }) {
            let hostname = state.hostname(of: id)
            // This node's own data goes before another node's volume of the same name.
            let rivals = answer.rivals.filter { rival in
                id == node || newVolumes[rival.source] == nil
                    || !own.contains { $0.name == rival.source && !$0.isEmpty }
            }
            findings.refusals += rivals.prefix(100).map { $0.text(on: hostname).clipped(to: 2_000) }
            if answers[node] != nil, rivals.isEmpty {
                findings.refusals += answer.volumes.compactMap {
                    passedOver($0, on: hostname, own: own)
                }
            }
        }
        if let why = known.takeOver?.difference(in: answers, to: node, in: state) {
            findings.refusals.append(why)
        }
        if answers[node] != nil {
            findings.refusals += restored.compactMap { name in
                unrestored(name, own.first { $0.name == name })
            }
        } else if !restored.isEmpty {
            findings.refusals.append(
                "this node has not said whether it has the restored volumes; see 'waggle status', and deploy again"
            )
        }
        findings.notes += uncheckedNodes(answers)
        return findings
    }

    private func passedOver(
        _ copy: VolumeSighting,
        on hostname: String,
        own: [VolumeSighting]
    ) -> String? {
        guard let service = newVolumes[copy.name], copy.isLocal, !copy.isEmpty,
            copy.mark?.kind ?? .current == .current,
            !own.contains(where: { $0.name == copy.name && !$0.isEmpty })
        else { return nil }
        let here = state.hostname(of: node).quotedForShell
        return """
            \(service) has to run on this node, but its volume \(copy.name) has its data on \(hostname). Copy it, and deploy again:
                waggle volume export \(copy.name) --node \(hostname.quotedForShell) | waggle volume import \(copy.name) --node \(here)
              To start without that data instead, add \(TakeOver.acceptingFlag)
            """
    }

    private func unrestored(_ name: String, _ copy: VolumeSighting?) -> String? {
        if let copy, !copy.isEmpty, copy.mark?.kind ?? .current == .current { return nil }
        let kind =
            copy?.isEmpty == false ? "an older copy, unless you have restored it" : "no data in it"
        return
            "the home of the volume \(name) was removed, and this node has \(kind); restore it with 'waggle volume import \(name) --node \(state.hostname(of: node)) --replace < FILE', or add \(TakeOver.acceptingFlag) to go on with what is here"
    }

    private func uncheckedNodes(_ answers: [NodeID: DataInspection.Answer]) -> [String] {
        guard written.contains(where: { VolumeWriter($0.template.value) != nil }) else { return [] }
        return state.allNodes.compactMap { other in
            if other.reportsVolumes, questions[other.id] == nil || answers[other.id] != nil {
                return nil
            }
            let why =
                other.status.state == .down ? "it is down" : "it does not answer"
            return
                "\(other.callName) was not checked for containers that write to the project's volumes, since \(why)"
        }
    }
}
