package import Base
import DequeModule

/// The leader's work for local builds: which node copies which build from where.
///
/// It asks the nodes which builds they have, and compares that with what their tasks wait for. Each
/// question names the builds in use, for the node's `BuildKeeper`. Only the builds that no node has
/// are stored: a new leader asks again.
package struct ImageCourier: Engine, Sendable {
    /// What a node is told and asked.
    package struct Survey: Hashable, Sendable, Codable {
        /// All builds in use.
        package var builds: [ImageBuild] = []
        /// The names of those for other architectures.
        package var foreignNames: [String] = []
        /// Why a build that its tasks wait for does not arrive, by digest.
        package var obstacles: [String: BuildStatus] = [:]
        /// The builds about which it has to keep a note in its description.
        package var awaited: [ImageBuild] = []
        /// The names of the builds that the swarm has had, by digest; nil from an older leader.
        package var names: [String: String]?
        /// Whether the clean-up has to keep all other builds, since the swarm was restored.
        package var keepsOthers: Bool?
        /// The digests of the builds that its tasks wait for, and that no node has.
        package var lost: [String]?
        /// The `neededImages`, for a node whose disk is filling.
        package var images: [String]?
    }

    /// A node's answer.
    package struct Stock: Hashable, Sendable, Codable {
        /// The digests of the builds in use that it has.
        package let digests: Set<String>
        /// Whether it has copies that it could not remove yet.
        package let hasLeftovers: Bool

        /// Whether it has to remove pulled images; nil from an older node.
        package let isFull: Bool?

        /// Takes the parts of the answer.
        package init(digests: Set<String>, hasLeftovers: Bool, isFull: Bool? = nil) {
            (self.digests, self.hasLeftovers, self.isFull) = (digests, hasLeftovers, isFull)
        }
    }

    /// One transfer.
    package struct Copy: Hashable, Sendable {
        package let build: ImageBuild
        /// The image's name in a spec.
        package let name: String
        package let source: NodeID
        package let sourceName: String
        package let target: NodeID

        fileprivate var need: ImageDemand.Need { .init(node: target, build: build) }
    }

    /// The state, and the results of outputs.
    package enum Input: Sendable {
        case state(ClusterState)
        /// The stock is nil if the node did not answer.
        case surveyed(NodeID, Stock?)
        /// Bytes of a copy have passed.
        case progressed(Copy)
        case copied(Copy, failure: BuildStatus.Failure?)
    }

    /// A survey or a copy needs its result as an input.
    package enum Output: Hashable, Sendable {
        case survey(NodeID, Survey)
        case copy(Copy)
        /// End a copy early; it still has its result.
        case cancel(Copy)
        /// Propose `setLostBuilds`; it needs no result, since it is repeated until the state has it.
        case record(lost: [String])
    }

    /// It wakes for surveys and retries alike.
    package enum WakeReason: Hashable, Sendable { case due }

    private enum Rules {
        static let surveysMax = 16
        /// All transfers pass through the leader, which also has to send heartbeats.
        static let copiesMax = 4
        static let copiesPerNodeMax = 2
        /// Between two surveys of a node whose tasks wait.
        static let waitingMilliseconds: UInt64 = 2_000
        /// The same while no node has a build that is needed, or the node did not answer.
        static let searchMilliseconds: UInt64 = 10_000
        static let restMilliseconds: UInt64 = 60_000
        /// The scheduler gets this time to place tasks, whose copies make a spare one needless.
        static let spareMilliseconds: UInt64 = 2_000
        static let retryMillisecondsMax: UInt64 = 60_000
        /// A copy without progress ends after this.
        ///
        /// Engines are silent while they pack or unpack an image, so each retry gets twice the
        /// time, up to 16 times as much.
        static let stallMilliseconds: UInt64 = 300_000
    }

    /// What is known of a node.
    private struct Holder {
        var stock: Stock?
        /// The `generation` of its last survey.
        var generation = 0
        var isAsked = false
        var hasFailed = false
        /// Whether its last survey has named the needed images.
        var knowsImages = false
        var lostImages = 0
        var answeredAt: Moment
        var obstacles: [String: BuildStatus] = [:]
        var awaited: [ImageBuild] = []
    }

    private struct Retry {
        var count = 0
        var notBefore = Moment.zero
        var cause: BuildStatus?
    }

    private var demand = ImageDemand()
    /// Rises when the builds change.
    private var generation = 0
    private var changedAt = Moment.zero
    private var holders: [NodeID: Holder] = [:]
    private var copies: [Copy] = []
    /// When each copy counts as stalled; one that was ended for that has no entry.
    private var deadlines: [Copy: Moment] = [:]
    private var retries: [ImageDemand.Need: Retry] = [:]
    private var recorded: (lost: [String], again: Moment) = ([], .zero)
    private var due: Moment?
    private var outputs = Deque<Output>()

    /// Begins without knowledge of any node.
    package init() {}

    /// Takes the input, and begins what follows from it.
    package mutating func handle(_ input: consuming Input, at now: Moment) {
        switch input {
        case .state(let state): take(ImageDemand(state), at: now)
        case .surveyed(let node, let stock):
            holders[node]?.isAsked = false
            holders[node]?.answeredAt = now
            holders[node]?.hasFailed = stock == nil
            let used = demand.builds.keys.sorted().map(\.digest)
            holders[node]?.stock = stock.map {
                Stock(
                    digests: $0.digests.intersection(used),
                    hasLeftovers: $0.hasLeftovers,
                    isFull: $0.isFull
                )
            }
        case .progressed(let copy): if deadlines[copy] != nil { extend(copy, at: now) }
        case .copied(let copy, let failure): finish(copy, failure, at: now)
        }
        wake(at: now)
    }

    /// Begins the copies and surveys that are due.
    package mutating func wake(at now: Moment) {
        due = nil
        for copy in copies {
            guard let deadline = deadlines[copy], isDue(deadline, at: now) else { continue }
            deadlines[copy] = nil
            outputs.append(.cancel(copy))
        }
        let missing = demand.needs.filter { need in
            !has(need.node, need.build)
                && demand.nodes.contains { $0.id == need.node }
        }
        for need in missing { begin(need, at: now) }
        for build in demand.builds.keys.sorted()
        where !missing.contains(where: { $0.build == build && retries[$0] == nil }) {
            keepSpare(of: build, at: now)
        }
        survey(missing, at: now)
    }

    /// Nil while nothing is due.
    package var nextWake: (moment: Moment, reason: WakeReason)? { due.map { ($0, .due) } }

    /// The oldest output that was not taken yet.
    package mutating func next() -> Output? { outputs.popFirst() }

    private mutating func take(_ new: ImageDemand, at now: Moment) {
        // A deploy has brought a lost build back, which the last answers do not show.
        let isOffered = demand.table.lost.contains { !new.table.lost.contains($0) }
        if new.builds != demand.builds || isOffered {
            (generation, changedAt) = (generation + 1, now)
        }
        demand = new
        let ids = Set(new.nodes.map(\.id))
        // A node that hangs keeps its connection open.
        for copy in copies
        where !ids.isSuperset(of: [copy.source, copy.target]) || new.builds[copy.build] == nil {
            outputs.append(.cancel(copy))
        }
        holders = holders.filter { ids.contains($0.key) || $0.value.isAsked }
        retries = retries.filter { new.builds[$0.key.build] != nil && ids.contains($0.key.node) }
        for node in new.nodes where holders[node.id] == nil {
            holders[node.id] = Holder(answeredAt: now)
        }
        for node in new.nodes where holders[node.id]?.lostImages != node.description?.lostImages {
            holders[node.id]?.lostImages = node.description?.lostImages ?? 0
            holders[node.id]?.generation = -1
        }
    }

    /// Returns whether the moment has come; otherwise wakes then.
    private mutating func isDue(_ moment: Moment, at now: Moment) -> Bool {
        if moment > now { due = min(due ?? moment, moment) }
        return moment <= now
    }

    // MARK: Copies

    private func has(_ node: NodeID, _ build: ImageBuild) -> Bool {
        holders[node]?.stock?.digests.contains(build.digest) == true
    }

    /// Whether the node has answered since the builds changed; an older survey would remove a copy.
    private func isInformed(_ node: NodeID) -> Bool {
        holders[node].map { $0.generation == generation && !$0.isAsked && !$0.hasFailed } ?? false
    }

    private func isBusy(_ node: NodeID) -> Bool {
        copies.count { $0.source == node || $0.target == node } >= Rules.copiesPerNodeMax
    }

    private mutating func begin(_ need: ImageDemand.Need, at now: Moment) {
        let retry = retries[need] ?? Retry()
        guard copies.count < Rules.copiesMax, isInformed(need.node), !isBusy(need.node),
            !copies.contains(where: { $0.need == need }), isDue(retry.notBefore, at: now)
        else { return }
        let sources = demand.nodes.filter { has($0.id, need.build) && !isBusy($0.id) }
        guard !sources.isEmpty, let name = demand.builds[need.build]?.first else { return }
        // After a failure another source gets its turn.
        let source = sources[retry.count % sources.count]
        let copy = Copy(
            build: need.build,
            name: name,
            source: source.id,
            sourceName: source.callName,
            target: need.node
        )
        copies.append(copy)
        extend(copy, at: now)
        outputs.append(.copy(copy))
    }

    private mutating func extend(_ copy: Copy, at now: Moment) {
        let failures = UInt64(min(retries[copy.need]?.count ?? 0, 4))
        let deadline = now.advanced(milliseconds: Rules.stallMilliseconds << failures)
        deadlines[copy] = deadline
        due = min(due ?? deadline, deadline)
    }

    private mutating func keepSpare(of build: ImageBuild, at now: Moment) {
        guard demand.nodes.count(where: { has($0.id, build) }) == 1,
            !copies.contains(where: { $0.build == build }),
            isDue(changedAt.advanced(milliseconds: Rules.spareMilliseconds), at: now)
        else { return }
        let spare = demand.nodes
            .filter {
                !has($0.id, build) && holders[$0.id]?.hasFailed == false
                    && demand.allows($0, toKeep: build)
            }
            .map { ImageDemand.Need(node: $0.id, build: build) }
            .min { retries[$0]?.count ?? 0 < retries[$1]?.count ?? 0 }
        if let spare { begin(spare, at: now) }
    }

    private mutating func finish(_ copy: Copy, _ failure: BuildStatus.Failure?, at now: Moment) {
        copies.removeAll { $0 == copy }
        let hasStalled = deadlines.removeValue(forKey: copy) == nil
        guard let failure else {
            retries[copy.need] = nil
            let digests = holders[copy.target]?.stock?.digests ?? []
            holders[copy.target]?.stock = Stock(
                digests: digests.union([copy.build.digest]),
                hasLeftovers: false
            )
            // The build may have gone out of use meanwhile.
            holders[copy.target]?.generation = -1
            return
        }
        var retry = retries[copy.need] ?? Retry()
        let pause = min(1_000 << UInt64(min(retry.count, 10)), Rules.retryMillisecondsMax)
        retry.count += 1
        retry.notBefore = now.advanced(milliseconds: pause)
        retry.cause = .failed(source: copy.sourceName, hasStalled ? .stalled : failure)
        retries[copy.need] = retry
        // The source may have lost the image.
        holders[copy.source]?.generation = -1
    }

    // MARK: Surveys

    private mutating func survey(_ missing: [ImageDemand.Need], at now: Moment) {
        let lost = demand.builds.keys.sorted().filter { build in
            !demand.nodes.contains { has($0.id, build) }
        }
        let isSearched = demand.nodes.allSatisfy { node in
            holders[node.id].map {
                $0.generation == generation && ($0.stock != nil || $0.hasFailed)
            }
                ?? false
        }
        var obstacles: [NodeID: [String: BuildStatus]] = [:]
        for need in missing {
            let name = demand.builds[need.build]?.first ?? ""
            obstacles[need.node, default: [:]][need.build.digest] =
                lost.contains(need.build) && isSearched
                ? .lost(need.build, name: name)
                : retries[need]?.cause
        }
        record(lost, at: now)
        let waiting = Set(demand.needs.map(\.node))
        var room = Rules.surveysMax - holders.values.count(where: \.isAsked)
        for node in demand.nodes.filter({ waiting.contains($0.id) }) + demand.nodes where room > 0 {
            guard let holder = holders[node.id], !holder.isAsked else { continue }
            let own = obstacles[node.id] ?? [:]
            let awaited = demand.awaited.filter { $0.node == node.id }.map(\.build)
            if holder.generation == generation, holder.obstacles == own, holder.awaited == awaited {
                let pause = pause(of: holder, isWaiting: waiting.contains(node.id), !lost.isEmpty)
                guard let pause, isDue(holder.answeredAt.advanced(milliseconds: pause), at: now)
                else { continue }
            }
            room -= 1
            ask(node, own, awaited)
        }
    }

    /// A build counts as lost only once all nodes have answered, and as found at the first answer.
    private mutating func record(_ lost: [ImageBuild], at now: Moment) {
        let known = demand.table.lost
        let isCertain =
            demand.isSettled && !demand.nodes.isEmpty
            && demand.nodes.allSatisfy { isInformed($0.id) && holders[$0.id]?.stock != nil }
        let digests = lost.map(\.digest).filter { isCertain || known.contains($0) }
        guard digests != known, digests != recorded.lost || isDue(recorded.again, at: now) else {
            return
        }
        recorded = (digests, now.advanced(milliseconds: Rules.waitingMilliseconds))
        due = min(due ?? recorded.again, recorded.again)
        outputs.append(.record(lost: digests))
    }

    /// The time between two surveys; nil if the node is known to have nothing.
    private func pause(of holder: Holder, isWaiting: Bool, _ isSearching: Bool) -> UInt64? {
        if isWaiting { return Rules.waitingMilliseconds }
        if holder.stock?.isFull == true { return holder.knowsImages ? Rules.searchMilliseconds : 0 }
        if demand.builds.isEmpty {
            return holder.stock?.hasLeftovers == false ? nil : Rules.restMilliseconds
        }
        return isSearching || holder.hasFailed ? Rules.searchMilliseconds : Rules.restMilliseconds
    }

    private mutating func ask(
        _ node: Node,
        _ obstacles: [String: BuildStatus],
        _ awaited: [ImageBuild]
    ) {
        var survey = Survey(
            builds: demand.builds.keys.sorted(),
            obstacles: obstacles,
            awaited: awaited
        )
        survey.foreignNames = survey.builds.filter {
            $0.architecture != node.description?.architectures.first
        }
        .flatMap { demand.builds[$0] ?? [] }
        let known = demand.table.known.filter { !$0.isKept }.flatMap { known in
            known.builds.map { ($0.digest, known.name) }
        }
        survey.names = Dictionary(
            known + survey.builds.map { ($0.digest, ImageName(demand.builds[$0]?.first ?? "").key) }
        ) { $1 }
        survey.keepsOthers = demand.isRestored
        let lost = obstacles.filter { if case .lost = $0.value { true } else { false } }.keys
            .sorted()
        if !lost.isEmpty { survey.lost = lost }
        if holders[node.id]?.stock?.isFull == true { survey.images = demand.state.neededImages }
        holders[node.id]?.knowsImages = survey.images != nil

        holders[node.id]?.isAsked = true
        holders[node.id]?.generation = generation
        holders[node.id]?.obstacles = obstacles
        holders[node.id]?.awaited = awaited
        outputs.append(.survey(node.id, survey))
    }
}
