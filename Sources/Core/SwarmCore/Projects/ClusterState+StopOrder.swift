/// A project's removed services stop in the reverse of their start order, as with `docker compose down`.
extension ClusterState {
    /// `docker stack rm` removes the services one by one, with shorter pauses than this.
    private static let removalPause = Duration.seconds(1)

    /// Until when the tasks of a removed service keep running for those that depend on it.
    func stopTime(of service: Service) -> Timestamp {
        let own = service.spec.annotations
        guard own.isProject else { return .zero }
        let stack = services.map(\.value).filter { $0.value.spec.annotations.stack == own.stack }
        let removed = stack.filter(\.value.isPendingDelete)
        let lastRemoval = removed.map(\.value.meta.updatedAt).max() ?? .zero
        let running = stack.filter {
            $0.value.meta.createdAt <= service.meta.updatedAt && hasRunningTask($0.value)
        }
        // A removed job is forgotten at once, and may have linked two services. So those that start first stop last.
        let dependents = running.filter { other in
            let needed = other.value.spec.annotations.dependencies
            return own.dependencies.isEmpty ? !needed.isEmpty : needed.contains(own.name)
        }
        if dependents.isEmpty { return .zero }
        guard dependents.contains(where: \.value.isPendingDelete) else {
            return lastRemoval.advanced(by: Self.removalPause)
        }
        return removed.reduce(lastRemoval) { $0.advanced(by: $1.value.stopLimit) }
    }

    /// A removed service that still runs for its dependents, and writes to one of this service's folders.
    func removedWriter(ofFoldersOf service: Service) -> String? {
        guard service.template.value.hasMounts, service.spec.annotations.isProject,
            case let folders = MountedFolders(service.spec.task), !folders.isEmpty
        else { return nil }
        return services.first { id, other in
            // Once a task is told to stop, its node does the waiting.
            other.value.isPendingDelete
                && folders.areWritten(by: MountedFolders(other.value.spec.task))
                && countTasks(of: id) { $0.value.isStanding } > 0
        }?.value.value.name
    }

    private func hasRunningTask(_ service: Service) -> Bool {
        countTasks(of: service.id) { $0.value.isServing && !$0.value.isLost(in: self) } > 0
    }
}

extension Service {
    /// How long the leader waits for one of its tasks to stop.
    var stopLimit: Duration {
        (spec.task.container?.stopGracePeriod ?? ServicePlan.stopGraceDefault) + ServicePlan.stopMax
            + drainMax
    }
}
