import JSONWire
import SwarmCore

/// What a command does to the tasks of some services.
struct TaskForecast {
    /// The parts of the plan's document.
    private(set) var lists: [(key: String, list: [JSONValue])] = [
        ("started", []), ("restarted", []), ("stopped", []), ("unplaced", []),
        ("leavingVolumes", []),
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
            $0.desired < .shutdown && $0.observed >= .assigned || $0.observed == .complete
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
        let leaving = new.compactMap { task -> JSONValue? in
            guard let home = before.homes[task.homeKey]?.place, home.node != task.node,
                let volumes = forecast.state.homes[task.homeKey]?.place.volumes.filter(
                    home.volumes.contains
                ),
                !volumes.isEmpty
            else { return nil }
            return [
                "task": name(task), "volumes": .strings(volumes), "from": .string(home.hostname),
                "to": .optional(task.node.flatMap { after.node($0)?.hostname }),
            ]
        }
        let all = [
            new.filter { !taken.contains(Forecast.Place($0)) }.map(name),
            new.filter { taken.contains(Forecast.Place($0)) }.map(name), stopped.map(name),
            unplaced.map { ["task": name($0), "reason": .optional($0.reason?.text)] }, leaving,
        ]
        lists = zip(lists, all).map { ($0.key, $1) }
    }
}
