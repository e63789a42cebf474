package import Base
import DequeModule

/// The leader's questions about volumes: it lets nodes mark them, and logs what they find.
///
/// A node is asked when specs or its records change, before a first placement, while one of its
/// tasks waits for a volume, and once a minute. Only differences reach the log. Nothing is stored:
/// a new leader asks again.
package struct VolumeSurveyor: Engine, Sendable {
    /// What a node is asked.
    package struct Survey: Hashable, Sendable, Codable {
        /// For `VolumeNames`.
        package var sources: [String] = []
        /// Its records; it writes the marks that are missing.
        package var claims: [VolumeClaim] = []
        /// The bind mounts that may be on its own disk; with a list, it judges volumes' paths too.
        package var folders: [String]?

        /// The volumes that it has to report.
        package var names: VolumeNames {
            VolumeNames(sources + claims.filter { $0.mark.data != 0 }.map(\.name))
        }
    }

    /// The state, and the results of outputs.
    package enum Input: Sendable {
        case state(ClusterState)
        /// The volumes are nil if the node did not answer within `timeout`.
        case answered(NodeID, [VolumeSighting]?)
        case proposed(VolumeChange, isApplied: Bool)
    }

    /// Each needs its result as an input.
    package enum Output: Hashable, Sendable {
        case ask(NodeID, Survey)
        case propose(VolumeChange)
    }

    /// It wakes to ask again.
    package enum WakeReason: Hashable, Sendable { case due }

    /// How long a node may take to answer.
    package static let timeout = Duration.seconds(15)
    private static let callsMax = 32
    /// The volumes of one answer that count, and those of one entry of the log.
    private static let (volumesMax, reportsMax) = (20_000, 1_000)
    private static let retryMilliseconds: UInt64 = 2_000
    private static let restMilliseconds: UInt64 = 60_000

    /// A node is asked at once when this changes.
    private struct Occasion: Equatable {
        var sources: [String] = []
        /// The nodes with records that are down or removed, and may have joined again.
        var absent: Set<NodeID> = []
        /// The last `aliveAfter`, which may show that this node is no successor.
        var aliveAfter = Timestamp.zero
        /// When the newest task was created that has waited for a survey.
        var time = Timestamp.zero
        var unmarked: [VolumeClaim] = []
        /// When the newest other node with its hostname joined, unless its records know that.
        var namesake = Timestamp.zero
        /// Its tasks with volumes that do not start.
        var waiting: [TaskID] = []
        var folders: [String] = []
        /// The tasks that write to these, and whether they have started, which may mount something.
        var writers: [TaskID: Bool] = [:]
    }

    private struct Reporter {
        var occasion = Occasion()
        var claims: [VolumeClaim] = []
        /// The question that is open until the log has its answer.
        var open: Survey?
        var asked = Occasion()
        /// The time of the last occasion that it has answered, or has failed to.
        var answered = Timestamp.zero
        var isSilent = false
        /// Whether a part of its last answer has to wait for the end of a move.
        var isDeferred = false
        var due = Moment.zero
    }

    private var state = ClusterState()
    private var reporters: [NodeID: Reporter] = [:]
    private var awayNodes: [NodeID] = []
    private var time = Timestamp.zero
    /// The `surveyed` that is on its way, or was applied last.
    private var conclusion: VolumeChange?
    private var restsUntil = Moment.zero
    private var due: Moment?
    private var outputs = Deque<Output>()

    /// Begins without knowledge of any node.
    package init() {}

    /// Takes the input, and begins what follows from it.
    package mutating func handle(_ input: consuming Input, at now: Moment) {
        switch input {
        case .state(let state): take(state)
        case .answered(let node, let volumes): take(volumes, from: node, at: now)
        case .proposed(let change, let isApplied) where change.step == .surveyed:
            if !isApplied { (conclusion, restsUntil) = (nil, now.advanced(milliseconds: 200)) }
        case .proposed(let change, let isApplied):
            finish(
                change.node,
                isComplete: isApplied && change.reports.count < Self.reportsMax,
                at: now
            )
        }
        wake(at: now)
    }

    /// Asks the nodes that are due.
    package mutating func wake(at now: Moment) {
        due = nil
        var room = Self.callsMax - reporters.values.count { $0.open != nil }
        // Those that have waited longest come first, so that a stream of new tasks starves none.
        for (id, reporter) in reporters.sorted(by: {
            ($0.value.answered, $0.key) < ($1.value.answered, $1.key)
        }) where reporter.open == nil && room > 0 {
            guard reporter.occasion != reporter.asked || reporter.due <= now else {
                due = min(due ?? reporter.due, reporter.due)
                continue
            }
            let survey = Survey(
                sources: reporter.occasion.sources,
                claims: reporter.claims,
                folders: state.rulesVersion < .keptData ? nil : reporter.occasion.folders
            )
            reporters[id]?.open = survey
            reporters[id]?.asked = reporter.occasion
            outputs.append(.ask(id, survey))
            room -= 1
        }
        if restsUntil <= now { conclude() } else { due = min(due ?? restsUntil, restsUntil) }
    }

    /// Nil while no spec has a volume.
    package var nextWake: (moment: Moment, reason: WakeReason)? { due.map { ($0, .due) } }

    /// The oldest output that was not taken yet.
    package mutating func next() -> Output? { outputs.popFirst() }

    private mutating func take(_ new: ClusterState) {
        state = new
        let all = new.volumes.allRecords
        let records = Dictionary(grouping: all.filter(\.name.isVolumeName), by: \.node)
        let folders = Dictionary(grouping: all.flatMap(new.defaultUses), by: \.node)
        var (common, waiting) = (Occasion(sources: new.volumeSources), [NodeID: [TaskID]]())
        if common.sources.isEmpty, records.isEmpty, folders.isEmpty, reporters.isEmpty { return }
        for (id, _) in new.serviceMounts {
            for task in new.sharedTasks(of: id)
            where task.value.observed < .running && task.value.status.error != ""
                && !task.value.volumes.isEmpty
            {
                waiting[task.value.node ?? .none, default: []].append(task.id)
            }
        }
        time = max(time, new.awaitedSurvey?.time ?? .zero)
        (common.time, awayNodes) = (time, new.awayNodes)
        // Unordered: only the latest counts.
        common.aliveAfter = records.values.joined().lazy.map(\.aliveAfter).max() ?? .zero
        common.absent = Set(
            records.keys.filter { new.find($0)?.value.status.state ?? .down == .down }
        )
        let namesakes = Dictionary(grouping: new.nodes.map(\.value), by: \.value.hostname)
            .mapValues { $0.map { ($0.value.meta.createdAt, $0.value.id) }.sorted(by: >).prefix(2) }
        var kept = reporters.filter { $0.value.open != nil }
        for (id, node) in new.nodes
        where node.value.reportsVolumes
            && (records[id] != nil || folders[id] != nil || !common.sources.isEmpty)
        {
            var reporter = reporters[id] ?? Reporter()
            // A move writes the marks of its volumes itself.
            reporter.claims = (records[id] ?? []).filter {
                new.volumes.move(of: $0.name, on: id) == nil
            }.map(\.claim)
            reporter.occasion = common
            reporter.occasion.unmarked = reporter.claims.filter {
                $0.mark.data != 0 && $0.stage != .marked
                    && ($0.stage != .planned || $0.mark.generation > 0)
            }
            reporter.occasion.waiting = waiting[id] ?? []
            reporter.occasion.folders = Set(folders[id]?.map(\.name) ?? []).sorted()
            for use in folders[id] ?? [] {
                reporter.occasion.writers[use.task] = new.find(use.task)?.value.observed.hasStarted
            }
            if let joinedAt = namesakes[node.value.hostname]?.first(where: { $1 != id })?.0,
                records[id]?.contains(where: { $0.aliveAfter < joinedAt }) == true
            {
                reporter.occasion.namesake = joinedAt
            }
            kept[id] = reporter
        }
        reporters = kept
    }

    private mutating func take(_ volumes: [VolumeSighting]?, from node: NodeID, at now: Moment) {
        guard let survey = reporters[node]?.open else { return }
        let isValid =
            volumes.map { $0.count <= Self.volumesMax && $0.allSatisfy(\.isValid) } ?? false
        reporters[node]?.isSilent = !isValid
        guard let volumes, isValid else { return finish(node, isComplete: true, at: now) }
        let (names, folders) = (survey.names, Set(survey.folders ?? []))
        let wanted = volumes.filter {
            $0.name.isPath ? folders.contains($0.name) : names.contains($0.name)
        }
        let found = Dictionary(wanted.map { ($0.name, $0) }) { $1 }
        let asked = Dictionary(survey.claims.map { ($0.name, $0) }) { $1 }
        var (change, trial) = (VolumeChange(.report, node: node), state)
        reporters[node]?.isDeferred = false
        for name in Set(found.keys).union(asked.keys).sorted()
        where change.reports.count < Self.reportsMax {
            if isMoving(name, onFormerIDOf: node) {
                reporters[node]?.isDeferred = true
                continue
            }
            let report = VolumeReport(name, asked: asked[name], found: found[name])
            trial.changes = []
            trial.take([report], from: node, Stamp(version: state.applied, time: .zero))
            if !trial.changes.isEmpty { change.reports.append(report) }
        }
        change.time = reporters[node]?.asked.namesake ?? .zero
        if change.reports.isEmpty, change.time == .zero {
            finish(node, isComplete: true, at: now)
        } else {
            outputs.append(.propose(change))
        }
    }

    /// During a move, the volume of a node that has joined again would count as another copy for good.
    private func isMoving(_ name: String, onFormerIDOf node: NodeID) -> Bool {
        !state.volumes.common.moves.isEmpty
            && state.formerIDs(of: node, with: name).contains {
                state.volumes.move(of: name, on: $0) != nil
            }
    }

    private mutating func finish(_ node: NodeID, isComplete: Bool, at now: Moment) {
        guard var reporter = reporters.removeValue(forKey: node),
            state.find(node)?.value.reportsVolumes == true
        else { return }
        let isUrgent =
            !isComplete || reporter.isSilent || reporter.isDeferred
            || !reporter.occasion.waiting.isEmpty
            || reporter.occasion.unmarked.contains { $0.stage != .planned }
        reporter.due = now.advanced(
            milliseconds: isUrgent ? Self.retryMilliseconds : Self.restMilliseconds
        )
        reporter.open = nil
        if isComplete { reporter.answered = reporter.asked.time }
        reporters[node] = reporter
    }

    /// Tells the scheduler for which tasks all nodes have been asked.
    private mutating func conclude() {
        guard !reporters.isEmpty else { return }
        var change = VolumeChange(.surveyed)
        // A node that stays silent delays only the first task.
        change.time = reporters.values.filter { !$0.isSilent }.map(\.answered).min() ?? time
        let known = state.volumes.common
        change.silentNodes = Set(awayNodes).union(
            reporters.filter { id, reporter in
                reporter.isSilent || reporter.due == .zero && known.silentNodes.contains(id)
            }.keys
        ).sorted()
        let isNews =
            change.time > known.surveyedAt
            || !known.silentNodes.allSatisfy(change.silentNodes.contains)
        guard isNews, change != conclusion else { return }
        conclusion = change
        outputs.append(.propose(change))
    }
}

extension VolumeSighting {
    /// Whether a node of this version can have sent it.
    package var isValid: Bool {
        if name.isPath { return isFolder == true && mark == nil }
        return (1...255).contains(name.utf8.count) && name.isVolumeName
            && name.utf8.allSatisfy { $0 > 32 && $0 < 127 }
            && mark.map {
                canMark && $0.data != 0 && $0.kind != .remote
                    && $0.generation < VolumeMark.generationMax
            } ?? true
    }
}

extension Node {
    /// Whether it is alive, and has said that it has an engine.
    var reportsVolumes: Bool {
        status.state != .down && description != nil && description?.problem == nil
    }
}

extension ClusterState {
    /// The change that lets the tasks go on that wait for a survey; nil if none does.
    package var awaitedSurvey: VolumeChange? {
        var change = VolumeChange(.surveyed)
        change.time = volumes.common.surveyedAt
        for task in waitingTasks(.pending)
        where task.value.meta.createdAt > change.time && task.value.template.value.hasMounts {
            guard let user = volumeUser(of: task.value),
                needsSurvey(
                    user.mounts(inSlot: task.value.slot),
                    of: task.value.serviceSlot,
                    user
                )
            else { continue }
            change.time = task.value.meta.createdAt
        }
        guard change.time > volumes.common.surveyedAt else { return nil }
        change.silentNodes = awayNodes
        return change
    }

    /// The nodes that cannot be asked now.
    fileprivate var awayNodes: [NodeID] {
        nodes.filter { $0.value.value.awaySince != nil }.map(\.key)
    }
}
