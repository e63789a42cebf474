/// A service: its spec and the resources allocated to it.
package struct Service: Hashable, TreeValue {
    package var id: ServiceID
    package var meta: Meta
    package var spec: ServiceSpec
    /// The template of new tasks.
    ///
    /// It stays the same object until the task-related part of the spec changes.
    package var template: Shared<TaskTemplate>
    package var specVersion: Version
    /// The spec before the last update; a rollback restores it.
    package var previousSpec: ServiceSpec?
    package var previousSpecVersion: Version?
    package var endpoint: Endpoint?
    package var updateStatus: UpdateStatus?
    package var jobStatus: JobStatus?
    /// When a rebalance was requested; nil when it is done.
    package var rebalancesSince: Timestamp?
    /// Whether the service is removed, with its allocations, once its last task is.
    package var isPendingDelete = false
    package var reason: Reason?
    /// Nil if no user has written it since rules 7.
    package var history: ServiceHistory?
    /// Nil until a task has failed, or a job has run.
    package var memory: ServiceMemory?

    package init(id: ServiceID, meta: Meta, spec: ServiceSpec) {
        self.id = id
        self.meta = meta
        self.spec = spec
        template = Shared(TaskTemplate(spec))
        specVersion = meta.version
    }

    package var name: String { spec.annotations.name }
}

/// The addresses and ports of a service.
package struct Endpoint: Hashable, Sendable {
    package struct VirtualIP: Hashable, Sendable {
        package var network: NetworkID
        package var address: InterfaceAddress

        package init(network: NetworkID, address: InterfaceAddress) {
            self.network = network
            self.address = address
        }
    }

    package var spec = EndpointSpec()
    /// The ports of the spec, with all published numbers chosen.
    package var ports: [PortConfig] = []
    package var virtualIPs: [VirtualIP] = []

    package init() {}
}

package struct UpdateStatus: Hashable, Sendable {
    package enum State: UInt8, Hashable, Sendable {
        case unknown = 0
        case updating = 1
        case paused = 2
        case completed = 3
        case rollbackStarted = 4
        case rollbackPaused = 5
        case rollbackCompleted = 6
    }

    package var state = State.unknown
    package var startedAt: Timestamp?
    package var completedAt: Timestamp?
    package var message = ""

    package init() {}
}

package struct JobStatus: Hashable, Sendable {
    package var iteration = Version.zero
    package var lastExecution: Timestamp?

    package init() {}
}
