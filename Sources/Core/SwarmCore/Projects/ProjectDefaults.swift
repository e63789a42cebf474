/// The labels that make a project's tasks like Compose's containers, unless its file sets them itself.
package enum ProjectDefaults {
    /// Each with its value, and the one that keeps the way of Docker's swarm.
    package static let labels = [
        (key: ServiceLabel.interfaces, value: "own", other: "all"),
        (key: ServiceLabel.ready, value: "started", other: "healthy"),
    ]
    /// Lists those of them that the file has not set; the API reads and removes it.
    package static let marker = ServiceLabel.projectPrefix + "defaults"

    /// What a deploy says of the services that get them now; nil without any.
    static func note(for written: [Service], after state: ClusterState) -> String? {
        let changed = written.filter { new in
            state.service(new.id).map { old in
                labels.contains {
                    old.spec.annotations.labels[$0.key] == nil
                        && new.spec.annotations.labels[$0.key] == $0.value
                }
            } ?? false
        }
        if changed.isEmpty { return nil }
        return changed.map(\.spec.annotations.composeName).joined(separator: ", ")
            + ": tasks now have only their own networks' interfaces, and a single replica is reachable before it is healthy; "
            + "to keep the earlier way, put \(labels.map { "\($0.key)=\($0.other)" }.joined(separator: " or ")) under deploy: labels"
    }
}

extension ServiceSpec {
    /// The spec without the default labels that `old` lacks.
    private func withoutDefaults(missingIn old: Service?) -> ServiceSpec {
        var spec = self
        let marked = (annotations.labels[ProjectDefaults.marker] ?? "").split(separator: ",")
        for (key, _, _) in ProjectDefaults.labels
        where marked.contains(key[...]) && old?.spec.annotations.labels[key] == nil {
            spec.annotations.labels[key] = nil
            guard key == ServiceLabel.interfaces, var container = spec.task.container else {
                continue
            }
            container.labels[ServiceLabel.taskInterfaces] = nil
            spec.task.runtime = .container(container)
        }
        return spec
    }

    /// Keeps the default labels from a service of an earlier release, until a change replaces its tasks anyway.
    package mutating func settleDefaults(after old: Service?) {
        guard annotations.labels[ProjectDefaults.marker] != nil else { return }
        let plain = withoutDefaults(missingIn: old)
        if old?.keeps(Shared(TaskTemplate(plain))) == true { self = plain }
        annotations.labels[ProjectDefaults.marker] = nil
    }
}
