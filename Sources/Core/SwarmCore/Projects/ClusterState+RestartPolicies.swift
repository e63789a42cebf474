import Base

/// A project's tasks follow a new restart policy without being replaced, since only managers read it.
extension ClusterState {
    /// What a deploy says of a service that it stops restarting; this is the state before the deploy.
    func restartNote(for service: Service) -> String? {
        guard let old = self.service(service.id), old.spec.mode?.isJob != true,
            old.spec.task.restart?.condition != .some(.none),
            service.spec.task.restart?.condition == .some(.none)
        else { return nil }
        return
            "\(service.spec.annotations.composeName) no longer restarts after a failure or a reboot, as under Compose; if it should, add 'restart: unless-stopped'"
    }

    /// Gives the service's new policy to its tasks.
    mutating func passRestartPolicy(of new: Service, after old: Service, _ stamp: Stamp) {
        let policy = new.spec.task.restart
        guard rulesVersion >= .keptData, new.spec.annotations.isProject,
            new.spec.mode?.isJob != true,
            policy != old.spec.task.restart
        else { return }
        var templates: [ObjectIdentifier: Shared<TaskTemplate>] = [:]
        for task in sharedTasks(of: new.id) {
            let key = ObjectIdentifier(task.value.template)
            let template =
                templates[key] ?? task.value.template.changed { $0.spec.restart = policy }
            templates[key] = template
            write(task.changed { $0.template = template }, over: task, stamp)
        }
    }
}
