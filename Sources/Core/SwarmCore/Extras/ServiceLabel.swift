/// The labels by which a service asks for what Docker's swarm does not have.
package enum ServiceLabel {
    /// `docker stack deploy` gives it to all that it creates.
    package static let stack = "com.docker.stack.namespace"
    package static let schedule = "waggle.schedule"
    package static let zone = "waggle.schedule.zone"
    package static let after = "waggle.after"
    /// The published port follows.
    package static let publishPrefix = "waggle.publish."
    /// The port's name follows.
    package static let portPrefix = "waggle.port."
    /// A hidden copy of those labels among the container's, so that a change replaces the tasks.
    package static let taskPorts = "waggle.service.ports"
    package static let devices = "waggle.devices"

    /// A list of `SecurityOption`.
    package static let security = "waggle.security"
    /// Its hidden copy among the container's labels.
    package static let taskSecurity = "waggle.service.security"
    /// What `waggle deploy` remembers of a project begins with this.
    package static let projectPrefix = "waggle.project."
    /// `own` or `all`: whether its tasks have only the interfaces of their own networks.
    package static let interfaces = "waggle.interfaces"
    /// The hidden copy of `own` among the container's labels.
    package static let taskInterfaces = "waggle.service.interfaces"
    /// `started` or `healthy`: from when a single replica gets connections; see `EarlyStart`.
    package static let ready = "waggle.ready"
    /// `local` or `all`.
    package static let balance = "waggle.balance"
    /// The duration of a `TaskDrain`.
    package static let drain = "waggle.drain"
    package static let volumes = "waggle.volumes"
    /// `local` or `pull`.
    package static let image = "waggle.image"
    /// The `ImageBuild`, which the API adds to the container's labels.
    package static let build = "waggle.service.build"
    /// Its builds for other architectures, with commas between them; hidden.
    package static let variants = "waggle.service.variants"
    /// The rule of the time zone, which the API adds and hides: all managers have to use the same.
    package static let zoneRule = "waggle.schedule.rule"
    /// Its `ZoneChanges`, hidden too; older managers could not read them as part of the rule.
    package static let zoneChanges = "waggle.schedule.changes"
    /// A copy of `devices` among the container's labels, so that a change replaces the tasks.
    package static let taskDevices = "waggle.service.devices"
}

extension TaskTemplate {
    /// Whether its service had `waggle.interfaces=own`.
    package var hasOwnInterfaces: Bool {
        spec.container?.labels[ServiceLabel.taskInterfaces] != nil
    }

    /// The lowest level of a node that obeys the labels.
    var labelLevel: NodeLevel {
        if spec.container?.labels[ServiceLabel.taskSecurity] != nil { return .projects }
        if spec.container?.build != nil { return .images }
        let isLimited = serviceAnnotations.labels.entries.contains {
            $0.key.hasPrefix(ServiceLabel.publishPrefix)
        }
        return isLimited || spec.container?.deviceList != nil ? .labels : .first
    }
}
