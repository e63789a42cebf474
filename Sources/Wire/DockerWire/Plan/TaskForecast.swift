import JSONWire
import SwarmCore

/// What a command does to the tasks of some services.
struct TaskForecast {
    /// The parts of the plan's document.
    private(set) var lists: [(key: String, list: [JSONValue])] = [
        ("started", []), ("restarted", []), ("stopped", []), ("unplaced", []),
        ("leavingVolumes", []), ("sharedVolumes", []), ("splitVolumes", []),
    ]
    private(set) var isComplete = true

    init(before: ClusterState, after: ClusterState, services: Set<ServiceID>, at time: Timestamp) {
        if services.isEmpty { return }
        let forecast = Forecast(after, at: time) { services.contains($0.id) }
        isComplete = forecast.isComplete
        func tasks(in state: ClusterState) -> [SwarmTask] {
            services.flatMap { state.tasks(of: $0) }.sorted {
                ($0.template.value.serviceAnnotations.name, $0.slot, $0.id)
                    < ($1.template.value.serviceAnnotations.name, $1.slot, $1.id)
            }
        }
        func name(_ task: SwarmTask) -> JSONValue {
            // The first task of a job has no number, and its node is only a guess.
            if task.slot > 0, task.dockerSlot == 0 {
                return .string(task.template.value.serviceAnnotations.name)
            }
            return .string(task.name(on: task.node.flatMap { before.node($0)?.hostname }))
        }
        let old = tasks(in: before).filter {
            $0.isLive && $0.desired < .shutdown && $0.observed >= .assigned
        }
        let new = tasks(in: forecast.state).filter {
            $0.desired < .shutdown && $0.observed > .assigned || $0.observed == .complete
        }.filter { before.task($0.id) == nil }
        let (taken, renewed) = (
            Set(old.map(Forecast.Place.init)), Set(new.map(Forecast.Place.init))
        )
        let stopped = old.filter { task in
            !renewed.contains(Forecast.Place(task))
                && forecast.state.task(task.id).map {
                    $0.desired >= .shutdown && $0.observed != .complete
                } ?? true
        }
        let unplaced = forecast.unplaced.values.filter { $0.service.map(services.contains) == true }
            .sorted { $0.shortName < $1.shortName }
        let leaving = new.flatMap { task in
            Self.dataLeft(by: task, before, forecast.state).map { hostname, volumes -> JSONValue in
                [
                    "task": name(task), "volumes": .strings(volumes), "from": .string(hostname),
                    "to": .optional(task.node.flatMap { after.node($0)?.hostname }),
                ]
            }
        }
        // A Compose file shares its volumes on purpose.
        func isInSameFile(_ name: String, as task: SwarmTask) -> Bool {
            guard let other = after.service(named: name) else { return false }
            return task.template.value.serviceAnnotations.isProject
                && other.spec.annotations.isProject && other.meta.version > before.applied
        }
        let sharing = new.flatMap { task in
            forecast.state.otherWriters(beside: task).filter { volume, other in
                !isInSameFile(other, as: task)
                    && before.volumes.use(of: volume, by: task.serviceSlot) == nil
                    && before.volumes[volume, task.node ?? .none]?.globalWriters
                        .contains(task.serviceSlot.service) != true
            }
            .map {
                ["task": name(task), "volume": .string($0), "service": .string($1)] as JSONValue
            }
        }
        let all = [
            new.filter { !taken.contains(Forecast.Place($0)) }.map(name),
            new.filter { taken.contains(Forecast.Place($0)) }.map(name), stopped.map(name),
            unplaced.map { ["task": name($0), "reason": .optional($0.reason?.text)] }, leaving,
            sharing, Self.splits(before, forecast.state),
        ]
        lists = zip(lists, all).map { ($0.key, $1) }
    }

    /// The services whose volumes come to be on different nodes.
    private static func splits(_ before: ClusterState, _ after: ClusterState) -> [JSONValue] {
        after.allServices.filter(\.isShown).compactMap { service in
            let records = after.splitVolumes(of: service.name)
            guard !records.isEmpty, before.splitVolumes(of: service.name).isEmpty else {
                return nil
            }
            let volumes = records.map {
                ["name": .string($0.name), "node": .string($0.hostname)] as JSONValue
            }
            return ["service": .string(service.name), "volumes": .array(volumes)]
        }
    }

    /// The volumes whose data a new task does not get, by their nodes; it may no longer mount them.
    private static func dataLeft(
        by task: SwarmTask,
        _ before: ClusterState,
        _ after: ClusterState
    ) -> [(String, [String])] {
        guard after.volumeUser(named: task.serviceSlot.service)?.policy != .anywhere else {
            return []
        }
        let mounted = after.volumeUser(of: task)?.mounts(inSlot: task.slot).map(\.name) ?? []
        var left: [String: Set<String>] = [:]
        func note(_ name: String, on node: NodeID) {
            guard let record = before.volumes[name, node], record.mark.kind != .remote,
                node != task.node || record.isMissing || !mounted.contains(name)
            else { return }
            left[record.hostname, default: []].insert(name)
        }
        let isNew = before.findService(named: task.serviceSlot.service) == nil
        for use in before.currentUses(of: task.serviceSlot)
        where !isNew || mounted.contains(use.name) {
            note(use.name, on: use.isWriter ? use.awayOn ?? use.node : use.node)
        }
        for use in after.volumes.uses(of: task.serviceSlot) where mounted.contains(use.name) {
            note(use.name, on: use.node)
        }
        return left.sorted { $0.key < $1.key }.map { ($0.key, $0.value.sorted()) }
    }
}
