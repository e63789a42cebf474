/// What nodes know of a service while its label `waggle.ready=started` acts.
///
/// Its task gets connections from its start, since no better one exists. Its health check still
/// decides when it is `running`, which updates and the start order wait for.
package struct EarlyStart: Hashable, Sendable {
    /// How often the restart policy replaces a task in a row; an unhealthy one is kept beyond that.
    package var restartsMax: UInt32 = 0

    /// For a service that restarts no task.
    package init() {}

    /// Returns nil unless the spec has the label and one replica, and stops it first.
    init?(_ spec: ServiceSpec) {
        guard spec.annotations.labels[ServiceLabel.ready] == "started",
            spec.mode == .replicated(replicas: 1),
            spec.update?.order != .startFirst, spec.rollback?.order != .startFirst
        else { return nil }
        let policy = spec.task.restart ?? RestartPolicy()
        let isLimited = policy.attemptsMax > 0 && policy.window ?? .zero == .zero
        restartsMax =
            policy.condition == .none ? 0 : isLimited ? UInt32(clamping: policy.attemptsMax) : .max
    }
}

extension Assignment {
    /// For `Work`.
    package var earlyStarts: [ServiceID: EarlyStart] {
        Dictionary(
            uniqueKeysWithValues: services.compactMap { id, service in
                service.earlyStart.map { (id, $0) }
            }
        )
    }
}
