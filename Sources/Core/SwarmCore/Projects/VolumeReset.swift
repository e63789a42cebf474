import Base

/// Decides which volumes a deploy begins anew, because a user has deleted their home's copy.
///
/// A task does not start while its volume is missing, since the data may be lost. Only the volume's
/// node knows of a deletion by name through Waggle's socket. The node stores that until a deploy asks.
///
///     ask → set the outdated copies aside → forget the records → let nodes forget the deletions
///
/// It may end after any step: the home's record and its deletion last until the next deploy.
package struct VolumeReset: Sendable {
    /// A copy that a user has deleted, with the mark that it had.
    package struct Deletion: Hashable, Sendable, Codable {
        package let name: String
        package let mark: VolumeMark

        /// Takes an empty mark for a copy without one.
        package init(_ name: String, _ mark: VolumeMark) {
            self.name = name
            self.mark = mark
        }
    }

    /// A node does what it is told to, and then says what it has under `names`.
    package struct Question: Hashable, Sendable, Codable {
        package let names: [String]
        /// The copies to set aside, as the node has listed them.
        package var asides: [VolumeSighting] = []
        /// The deletions that it no longer has to remember.
        package var settled: [Deletion] = []

        /// How long the node may take; it only renames.
        package var timeout: Duration { .seconds(asides.isEmpty ? 5 : 40) }
    }

    /// A node's answer.
    package struct Answer: Hashable, Sendable, Codable {
        package var volumes: [VolumeSighting] = []
        package var deletions: [Deletion] = []
        /// The new volumes with the data that it has set aside.
        package var asides: [String] = []
        /// Why it could not set a copy aside.
        package var failure: String?

        /// An answer without findings.
        package init() {}
    }

    /// The volumes of the deploy that have a home.
    package let names: [String]
    /// Without the nodes that have not answered.
    package var replies: [NodeID: Answer] = [:] {
        didSet { deletedHomes = names.flatMap(state.volumes.records).filter(isDeletedHome) }
    }
    private let state: ClusterState
    private var deletedHomes: [VolumeRecord] = []

    /// For the step of a deploy.
    package init(_ names: [String], in state: ClusterState) {
        self.names = names
        self.state = state
    }

    /// For the plan that has led from one state to the other.
    package init(before: ClusterState, after: ClusterState) {
        let mounted = VolumeNames(
            after.projectServices(writtenSince: before.applied).flatMap {
                LocalMounts($0.spec).volumes
            }
        )
        let homes = before.volumes.allRecords.filter { $0.isOwned && mounted.contains($0.name) }
        self.init(Set(homes.map(\.name)).sorted(), in: before)
    }

    /// What to ask the nodes first.
    package var questions: [NodeID: Question] {
        guard !names.isEmpty else { return [:] }
        let nodes = state.allNodes.filter(\.reportsVolumes)
        return Dictionary(uniqueKeysWithValues: nodes.map { ($0.id, Question(names: names)) })
    }

    /// Whether the deploy needs the step.
    var hasWork: Bool { replies.values.contains { !$0.deletions.isEmpty } }

    /// The questions that set the outdated copies of deleted homes aside.
    package var asides: [NodeID: Question] {
        var all: [NodeID: Question] = [:]
        for (node, answer) in replies.sorted(by: { $0.key < $1.key }) {
            for copy in answer.volumes where copy.mark.map({ isLeft(copy.name, $0) }) == true {
                all[node, default: Question(names: names)].asides.append(copy)
            }
        }
        return all
    }

    /// Forget the deleted homes and their other copies; only once `asides` is empty.
    package var commands: [Command] { VolumeChange.commands(.forget, forgotten, of: "") }

    /// The last questions, once the log has `commands`.
    package var settlements: [NodeID: Question] {
        replies.filter { !$0.value.deletions.isEmpty }.mapValues { answer in
            var question = Question(names: [])
            question.settled = answer.deletions
            return question
        }
    }

    /// Why the deploy must not begin: a task would wait for an outdated copy that stays.
    package var refusals: [String] {
        forgotten.compactMap { record in
            guard let node = state.node(record.node), replies[node.id] == nil else { return nil }
            return
                "the volume \(record.name) was deleted, but \(node.callName) has an outdated copy, and does not answer; start that node and its engine, or if it is gone for good, run 'docker node rm \(node.id)'"
        }
    }

    /// Why the step has failed after it has asked for `asides`.
    package var failures: [String] {
        refusals
            + asides.sorted { $0.key < $1.key }.map { node, question in
                "the outdated copy of \(question.asides[0].name) on \(state.hostname(of: node)) cannot be set aside: \(replies[node]?.failure?.clipped(to: 500) ?? "it has changed meanwhile; deploy again")"
            }
    }

    /// Where the data is that was set aside.
    package var asideNotes: [String] {
        replies.sorted { $0.key < $1.key }.flatMap { node, answer in
            answer.asides.prefix(100).map {
                MoveEnd.asideNotice($0.clipped(to: 300), on: state.hostname(of: node))
            }
        }
    }

    /// Says which volumes begin anew, and where the data still is if the user may have meant to delete it.
    func notes(on own: NodeID) -> [String] {
        names.flatMap(state.volumes.records).filter(\.isOwned).compactMap { home in
            if deletedHomes.contains(home) {
                return "the volume \(home.name) was deleted on \(home.hostname), so it begins anew"
            }
            let isDeletedElsewhere = replies.contains { node, answer in
                node != home.node && answer.deletions.contains { $0.name == home.name }
            }
            // On a node without a copy, `docker compose down -v` deletes nothing, and says nothing.
            let isBack =
                home.node != own
                && state.projectVolumes(named: home.name).allSatisfy { !$0.isDeployed }
            guard isDeletedElsewhere || isBack, !home.isMissing else { return nil }
            return
                "the volume \(home.name) still has its data on \(home.hostname); to start it empty, run 'waggle project down', and then 'docker volume rm \(home.name)' there"
        }
    }

    /// A state as the step would leave its records.
    func applied(to old: ClusterState) -> ClusterState {
        var new = old
        for case .changeVolumes(let change) in commands { new = (try? new.trying(change)) ?? new }
        return new
    }

    private func isDeletedHome(_ record: VolumeRecord) -> Bool {
        guard record.isOwned, let answer = replies[record.node] else { return false }
        return answer.deletions.contains(Deletion(record.name, record.mark))
            && !answer.volumes.contains { $0.name == record.name && $0.mark == record.mark }
            && state.liveTasks(mounting: [record.name], on: record.node).isEmpty
    }

    private var forgotten: [VolumeRecord] {
        Set(deletedHomes.map(\.name)).sorted().flatMap(state.volumes.records).filter {
            isLeft($0.name, $0.mark)
        }
    }

    /// Whether a copy with this mark belongs to a deleted home, or is left over beside one.
    private func isLeft(_ name: String, _ mark: VolumeMark) -> Bool {
        let deleted = deletedHomes.filter { $0.name == name }
        guard !deleted.isEmpty, mark.data != 0 else { return false }
        let hasHome = state.volumes.records(of: name).contains {
            $0.isOwned && $0.mark.data == mark.data && !deleted.contains($0)
        }
        return !hasHome && (mark.kind != .current || deleted.contains { $0.mark.data == mark.data })
    }
}
