import Base

/// The secrets and configs that tasks need for their containers.
///
/// A container has files of its own from its creation on, so a task that has started needs none.
package struct TaskFiles: Hashable, Sendable {
    /// Leaves room for the tasks in a message of 256 MiB.
    private static let bytesMax = 224 << 20

    package var secrets: [Secret] = []
    package var configs: [Config] = []

    package init() {}

    /// The files of those tasks that wait for a container.
    ///
    /// If they exceed one message, the tasks with the largest files wait for theirs.
    init(of tasks: [SwarmTask], in state: ClusterState) {
        self.init(References(of: tasks), in: state)
        guard byteCount > Self.bytesMax else { return }
        let sizes = tasks.map { TaskFiles(References(of: [$0]), in: state).byteCount }
        (secrets, configs) = ([], [])
        for place in tasks.indices.sorted(by: { sizes[$0] < sizes[$1] }) {
            var more = self
            more.add(TaskFiles(References(of: [tasks[place]]), in: state))
            if more.byteCount <= Self.bytesMax { self = more }
        }
    }

    private init(_ used: References, in state: ClusterState) {
        secrets = used.secretSet.sorted().compactMap { state.secret($0) }
        configs = used.configSet.sorted().compactMap { state.config($0) }
    }

    private var byteCount: Int {
        secrets.reduce(0) { $0 + $1.spec.data.count + $1.spec.annotations.labels.byteCount }
            + configs.reduce(0) { $0 + $1.spec.data.count + $1.spec.annotations.labels.byteCount }
    }

    package var isEmpty: Bool { secrets.isEmpty && configs.isEmpty }

    package func secret(_ id: String) -> Secret? { secrets.first { "\($0.id)" == id } }
    package func config(_ id: String) -> Config? { configs.first { "\($0.id)" == id } }

    mutating func add(_ more: TaskFiles) {
        let known = (Set(secrets.map(\.id)), Set(configs.map(\.id)))
        secrets += more.secrets.filter { !known.0.contains($0.id) }
        configs += more.configs.filter { !known.1.contains($0.id) }
    }

    /// Forgets what no task needs any more.
    mutating func keep(for tasks: SortedMap<TaskID, SwarmTask>) {
        if isEmpty { return }
        let used = References(of: tasks.map(\.value))
        secrets.removeAll { !used.secretSet.contains($0.id) }
        configs.removeAll { !used.configSet.contains($0.id) }
    }

    private struct References {
        var secretSet: Set<SecretID> = []
        var configSet: Set<ConfigID> = []

        init(of tasks: [SwarmTask]) {
            for task in tasks where task.desired < .shutdown && task.observed < .starting {
                guard let container = task.template.value.spec.container else { continue }
                secretSet.formUnion(container.secrets.compactMap { SecretID($0.id) })
                configSet.formUnion(container.configs.compactMap { ConfigID($0.id) })
            }
        }
    }
}
