import JSONWire
import SwarmCore

/// The limits of specs, as in docs/reference/limits.md.
///
/// They are checked before a command is proposed, never when it is applied, so managers of
/// different versions keep the same state. A value above its limit may stay or shrink.
extension DockerCall {
    /// The entries of each list and map; a port range has one for each port.
    private static let entriesMax = 20_000

    /// Throws: `DockerFault` if a list in the request's body is too long.
    func checkLists() throws(DockerFault) {
        // Each entry has two bytes at least.
        guard request.body.count > 2 * Self.entriesMax,
            var body = try? JSONValue(parsing: request.body, limits: .request)
        else { return }
        // The tasks and nodes of an import are as many as the old swarm had.
        if case .importing = request.route { (body["Tasks"], body["Nodes"]) = (nil, nil) }
        let (name, count) = body.longestList(named: "the request")
        if count <= Self.entriesMax { return }
        if request.route == .swarm(.services),
            let old = rest.first.flatMap({ try? findService($0) }),
            count <= old.spec.json.longestList(named: "").count
        {
            return
        }
        throw DockerFault(400, "\(name) has \(count) entries; the limit is \(Self.entriesMax)")
    }
}

extension ClusterState {
    /// The tasks of all services together.
    private static let tasksMax: UInt64 = 1_000_000

    /// Throws: `DockerFault` if a part of the spec grows beyond what messages to nodes can hold.
    func checkSizes(_ spec: ServiceSpec, after old: ServiceSpec?) throws(DockerFault) {
        let limits: [(name: String, max: Int, value: (ServiceSpec) -> Int)] = [
            ("bytes in the service's secrets and configs", 128 << 20, fileBytes),
            (
                "bytes in the names of its ports", 256 << 10,
                { $0.ports.reduce(0) { $0 + $1.name.utf8.count } }
            ),
            // Managers expand these for each task.
            ("steps in the templates of its volumes' names", 20_000, LocalMounts.templateSteps),
            // And to find the mount of each volume.
            (
                "steps in the templates of its volumes' names, times its mounts", 2_000_000,
                { LocalMounts.templateSteps(of: $0) * ($0.task.container?.mounts.count ?? 0) }
            ),
        ]
        for limit in limits {
            let value = limit.value(spec)
            guard value > limit.max, value > old.map(limit.value) ?? 0 else { continue }
            throw DockerFault(400, "there are \(value) \(limit.name); the limit is \(limit.max)")
        }
    }

    private func fileBytes(_ spec: ServiceSpec) -> Int {
        guard let container = spec.task.container else { return 0 }
        let secretBytes = Set(container.secrets.compactMap { SecretID($0.id) }).sorted()
            .map { secret($0)?.spec.data.count ?? 0 }
        let configBytes = Set(container.configs.compactMap { ConfigID($0.id) }).sorted()
            .map { config($0)?.spec.data.count ?? 0 }
        // Unordered: only the sum counts.
        return (secretBytes + configBytes).reduce(0, +)
    }

    /// Throws: `DockerFault` if the services would need too many tasks.
    func checkTasks(_ spec: ServiceSpec, after old: ServiceSpec?) throws(DockerFault) {
        let (wanted, before) = (wantedTasks(of: spec), old.map(wantedTasks) ?? 0)
        if wanted <= before { return }
        let others = wantedTaskCount - min(before, 1 << 40)
        if wanted <= Self.tasksMax, others + wanted <= Self.tasksMax { return }
        throw DockerFault(
            400,
            "too many tasks: this service needs \(wanted) and the other services \(others); "
                + "the limit for a swarm is \(Self.tasksMax)"
        )
    }
}

extension ClusterSpec {
    /// Throws: `DockerFault` if a setting of the swarm grows beyond its limit.
    func checkLimits(after old: ClusterSpec) throws(DockerFault) {
        let limits: [(name: String, max: UInt64, value: (ClusterSpec) -> UInt64)] = [
            ("--task-history-limit", 1_000_000, { UInt64(clamping: $0.taskHistoryMax) }),
            ("--max-snapshots", 10_000, { $0.raft.oldSnapshotsKept }),
            ("--snapshot-interval", 100_000_000, { $0.raft.snapshotInterval }),
            ("LogEntriesForSlowFollowers", 100_000_000, { $0.raft.entriesForSlowFollowers }),
            // Two certificates of that size fit into the answer to a join.
            ("the size of --ca-cert", 12 << 10, { UInt64($0.signingCertificate.count) }),
        ]
        for limit in limits where limit.value(self) > max(limit.max, limit.value(old)) {
            throw DockerFault(
                400,
                "\(limit.name) is \(limit.value(self)); the limit is \(limit.max)"
            )
        }
    }
}

extension JSONValue {
    /// The list or map with the most entries, in this value or below it.
    fileprivate func longestList(named name: String) -> (name: String, count: Int) {
        let inner: [(name: String, count: Int)]
        switch self {
        case .array(let elements): inner = elements.map { $0.longestList(named: name) }
        case .object(let members): inner = members.map { $0.value.longestList(named: $0.key) }
        default: return (name, 0)
        }
        return inner.reduce((name, inner.count)) { $1.count > $0.count ? $1 : $0 }
    }
}
