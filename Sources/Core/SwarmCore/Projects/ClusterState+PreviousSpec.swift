extension ServiceSpec {
    /// Whether two specs differ at most in their logins, and in what Waggle notes for itself.
    func isSameVersion(as other: ServiceSpec) -> Bool {
        var same = self
        for key in [
            ServiceLabel.sharesVolumes, ServiceLabel.pulledBuilds, ServiceLabel.projectService,
            ServiceLabel.projectContainer, ServiceLabel.projectExpose, ServiceLabel.projectRestarts,
            ServiceLabel.projectCheck, ServiceLabel.projectFiles, ServiceLabel.projectNetworks,
            ServiceLabel.projectProfiles, ServiceLabel.projectFollows, ServiceLabel.projectNear,
            ServiceLabel.projectImageDate,
        ] {
            same.annotations.labels[key] = other.annotations.labels[key]
        }
        if var container = task.container {
            container.registryAuth = other.task.container?.registryAuth
            same.task.runtime = .container(container)
        }
        return same == other
    }
}

extension ClusterState {
    /// Whether an update of a project's service leaves the target of a rollback as it is.
    ///
    /// It does if it changes nothing, or replaces a spec that was held back and never ran.
    func keepsPreviousSpec(of old: Service, at spec: ServiceSpec) -> Bool {
        guard rulesVersion >= .projects, spec.annotations.isProject else { return false }
        if spec.isSameVersion(as: old.spec) { return true }
        guard old.spec.annotations.labels[ServiceLabel.after] != nil, old.spec.mode?.isJob != true
        else { return false }
        let started = sharedTasks(of: old.id).filter(\.value.hasRun)
        return !started.isEmpty && !started.contains { old.keeps($0.value.template) }
    }
}
