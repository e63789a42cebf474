import JSONWire
import SwarmCore

extension ServiceSpec {
    var json: JSONValue {
        var out = ObjectWriter()
        out.add("Name", .string(annotations.name))
        out.add("Labels", annotations.labels.json)
        out.add("TaskTemplate", task.json(namesRuntime: true))
        out.add("Mode", (mode ?? .replicated(replicas: 1)).json)
        out.add(ifAny: "UpdateConfig", update?.json)
        out.add(ifAny: "RollbackConfig", rollback?.json)
        out.add(ifAny: "Networks", networks.map { $0.json })
        out.add(ifAny: "EndpointSpec", endpoint?.json)
        return out.value
    }

    /// The spec with the values that the orchestrator uses where it has none.
    var withDefaults: ServiceSpec {
        var spec = self
        if var container = spec.task.container {
            container.stopGracePeriod = container.stopGracePeriod ?? .seconds(10)
            container.dns = container.dns ?? DNSConfig()
            spec.task.runtime = .container(container)
        }
        var resources = spec.task.resources ?? ResourceRequirements()
        resources.limits = resources.limits ?? Resources()
        resources.reservations = resources.reservations ?? Resources()
        spec.task.resources = resources
        var restart = spec.task.restart ?? RestartPolicy()
        restart.delay = restart.delay ?? .seconds(5)
        spec.task.restart = restart
        spec.task.placement = spec.task.placement ?? Placement()
        spec.update = spec.update.withDefaults
        spec.rollback = spec.rollback.withDefaults
        return spec
    }
}

extension UpdateConfig? {
    var withDefaults: UpdateConfig {
        var standard = UpdateConfig()
        standard.parallelism = 1
        var config = self ?? standard
        config.monitor = config.monitor ?? .seconds(5)
        return config
    }
}

extension ServiceSpec.Mode {
    var json: JSONValue {
        switch self {
        case .replicated(let replicas): ["Replicated": ["Replicas": .integer(replicas)]]
        case .global: ["Global": [:]]
        case .replicatedJob(let concurrent, let total):
            [
                "ReplicatedJob": [
                    "MaxConcurrent": .integer(concurrent), "TotalCompletions": .integer(total),
                ]
            ]
        case .globalJob: ["GlobalJob": [:]]
        }
    }

    /// The name in filters.
    var name: String {
        switch self {
        case .replicated: "replicated"
        case .global: "global"
        case .replicatedJob: "replicated-job"
        case .globalJob: "global-job"
        }
    }
}

extension ObjectWriter {
    /// Adds the members that every object of the swarm begins with.
    mutating func begin(_ id: some CustomStringConvertible, _ meta: Meta) {
        add("ID", .string(id.description))
        add("Version", ["Index": .integer(meta.version.raw)])
        add("CreatedAt", .time(nanoseconds: meta.createdAt.nanoseconds))
        add("UpdatedAt", .time(nanoseconds: meta.updatedAt.nanoseconds))
    }
}

extension Service {
    /// `insertsDefaults`: shows the values that apply where the spec has none.
    func json(insertsDefaults: Bool = false, counts: TaskCounts? = nil) -> JSONValue {
        var out = ObjectWriter()
        out.begin(id, meta)
        out.add("Spec", (insertsDefaults ? spec.withDefaults : spec).json)
        out.add(ifAny: "PreviousSpec", previousSpec?.json)
        out.add("Endpoint", endpoint?.json ?? ["Spec": [:]])
        out.add(ifAny: "UpdateStatus", updateStatus?.json)
        out.add(ifAny: "ServiceStatus", counts?.json)
        if spec.mode?.isJob ?? false { out.add("JobStatus", (jobStatus ?? JobStatus()).json) }
        return out.value
    }
}

extension Endpoint {
    var json: JSONValue {
        if virtualIPs.isEmpty, ports.isEmpty { return ["Spec": [:]] }
        var out = ObjectWriter()
        out.add("Spec", spec.json)
        out.add(ifAny: "Ports", ports.map { $0.json })
        out.add(
            ifAny: "VirtualIPs",
            virtualIPs.map { (place) -> JSONValue in
                [
                    "NetworkID": .string(place.network.description),
                    "Addr": .string(place.address.description),
                ]
            }
        )
        return out.value
    }
}

extension UpdateStatus {
    var json: JSONValue {
        var out = ObjectWriter()
        out.add("State", .string(Names.updateState.name(state)))
        out.add(ifAny: "StartedAt", startedAt.map { .time(nanoseconds: $0.nanoseconds) })
        out.add(ifAny: "CompletedAt", completedAt.map { .time(nanoseconds: $0.nanoseconds) })
        out.add(ifAny: "Message", message)
        return out.value
    }
}

extension JobStatus {
    var json: JSONValue {
        var out = ObjectWriter()
        out.add("JobIteration", iteration.jsonIfAny)
        out.add(ifAny: "LastExecution", lastExecution.map { .time(nanoseconds: $0.nanoseconds) })
        return out.value
    }
}

extension Version {
    /// An object without members for version 0.
    var jsonIfAny: JSONValue { raw == 0 ? [:] : ["Index": .integer(raw)] }
}

/// How many tasks a service has and should have, as `docker service ls` shows them.
struct TaskCounts: Hashable {
    var running: UInt64 = 0
    var desired: UInt64 = 0
    var completed: UInt64 = 0

    init(_ service: Service, in state: ClusterState) {
        let mode = service.spec.mode ?? .replicated(replicas: 1)
        let isJob = mode.isJob
        let iteration = service.jobStatus?.iteration ?? .zero
        // Of a job only the tasks of its last start count.
        func count(_ matches: (Shared<SwarmTask>) -> Bool) -> UInt64 {
            let count = state.countTasks(of: service.id) { task in
                matches(task) && (!isJob || (task.value.jobIteration ?? .zero) == iteration)
            }
            return UInt64(count)
        }
        running = count { $0.value.observed == .running && !$0.value.isLost(in: state) }
        if isJob { completed = count { $0.value.observed == .complete } }
        if service.isStopped { return }
        switch mode {
        case .replicated(let replicas): desired = replicas
        case .replicatedJob(let concurrent, _): desired = concurrent
        case .global: desired = count { $0.value.desired == .running }
        case .globalJob:
            desired = count { $0.value.desired == .complete && $0.value.observed != .complete }
        }
    }

    var json: JSONValue {
        [
            "RunningTasks": .integer(running), "DesiredTasks": .integer(desired),
            "CompletedTasks": .integer(completed),
        ]
    }
}
