/// The numbers that `/metrics` has for each service.
package struct ServiceFigures: Sendable {
    package let name: String
    /// Nil for a job; a stopped service desires none, nor does a command that has completed.
    package private(set) var replicas: (desired: Int, healthy: Int)?
    package let failures: UInt64
    /// The date at which a job's last successful run has ended; zero without one, and nil for no job.
    package private(set) var lastSuccess: Timestamp?

    init(_ service: Service, in state: ClusterState) {
        (name, failures) = (service.name, service.memory?.failureCount ?? 0)
        if service.spec.mode?.isJob == true {
            lastSuccess =
                state.memory(afterRunOf: service)?.lastSuccess.map(state.calendar.date) ?? .zero
            return
        }
        let status = ServiceStatus(service, in: state)
        let wanted =
            status.isByNode
            ? status.slots.count { $0.presence != .excluded }
            : Int(clamping: service.spec.replicaCount)
        let done = status.slots.count { $0.status == .completed }
        replicas = (
            service.isStopped ? 0 : max(wanted - done, 0),
            status.slots.count { $0.server?.status == .healthy }
        )
    }
}

extension ClusterState {
    /// Those of all services, by name.
    package var serviceFigures: [ServiceFigures] {
        allServices.filter { !$0.isPendingDelete }.map { ServiceFigures($0, in: self) }.sorted {
            $0.name < $1.name
        }
    }
}
