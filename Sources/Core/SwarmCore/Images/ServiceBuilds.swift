/// The local builds that a service's current and previous specs name.
struct ServiceBuilds: Equatable, Sendable {
    let current: [ImageBuild]
    let previous: [ImageBuild]
    /// The names of both images.
    let currentName: String
    let previousName: String
    /// Nodes copy a project's image also if they cannot pull it.
    let isProject: Bool

    /// Nil if nodes never copy an image for the service.
    init?(of service: Service) {
        let (new, old) = (service.spec.task.container, service.previousSpec?.task.container)
        (current, previous) = (new?.builds ?? [], old?.builds ?? [])
        (currentName, previousName) = (new?.image ?? "", old?.image ?? "")
        isProject = service.spec.annotations.isProject
        if current.isEmpty, previous.isEmpty, !isProject { return nil }
    }
}
