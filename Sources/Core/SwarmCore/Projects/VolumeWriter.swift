/// A pinned service or a project's service, as the rule of one writer compares it with containers that are no tasks.
package struct VolumeWriter: Hashable, Sendable, Codable {
    package let service: String
    /// The volumes that it writes to, and a project's folders.
    package var sources: [String]
    private let project: String?
    /// Nil if it may write beside the same program.
    private let repository: String?
    private let entrypoint: [String]
    private let arguments: [String]

    /// Returns nil if the rule does not concern tasks of this template.
    package init?(_ template: TaskTemplate, task: SwarmTask? = nil) {
        let annotations = template.serviceAnnotations
        guard template.hasMounts, let container = template.spec.container,
            case let mounts = LocalMounts(template.spec, annotations.labels),
            mounts.policy.pins || annotations.isProject && mounts.policy != .anywhere
        else { return nil }
        let written = mounts.all.filter(\.isWritten).map(\.name)
        sources = (task.map { mounts.names(written, for: $0) } ?? written).filter(\.isVolumeName)
        if annotations.isProject { sources += MountedFolders(template.spec).written }
        if sources.isEmpty { return nil }
        service = annotations.name
        project = annotations.isProject ? annotations.stack : nil
        repository = mounts.policy == .shared ? nil : Self.repository(of: container.image)
        entrypoint = container.command
        arguments = container.arguments
    }

    /// The first running container that keeps a new task from starting.
    ///
    /// `taskRuns`: when the service's tasks on this node have run.
    package func rival(
        among containers: [WritingContainer],
        taskRuns: [ClosedRange<Timestamp>]
    ) -> RivalContainer? {
        for container in containers where !taskRuns.contains(where: container.hasRun) {
            let isComposes = isRunByCompose(in: container)
            let shared = sources.first {
                container.sources.contains($0) && (isComposes || $0.isVolumeName)
            }
            guard let shared, isComposes || hasProgram(of: container) else { continue }
            return RivalContainer(
                service: service,
                name: container.name,
                source: shared,
                project: isComposes ? project : nil
            )
        }
        return nil
    }

    /// podman shows its own builds under `localhost`.
    private static func repository(of image: String) -> String {
        String(ImageName(image).repository.trimmingPrefix("localhost/"))
    }

    private func isRunByCompose(in container: WritingContainer) -> Bool {
        // Images that Compose has built pass on the other two labels.
        guard let project, container.labels["com.docker.compose.oneoff"] == "False",
            container.labels["com.docker.compose.project"] == project,
            let name = container.labels["com.docker.compose.service"]
        else { return false }
        return "\(project)_\(String(name.map { $0 == "." ? "-" : $0 }))" == service
    }

    private func hasProgram(of container: WritingContainer) -> Bool {
        let command =
            entrypoint.isEmpty
            ? container.imageEntrypoint + (arguments.isEmpty ? container.imageArguments : arguments)
            : entrypoint + arguments
        return repository == Self.repository(of: container.image)
            && command.drop(while: \.isEmpty) == container.command.drop(while: \.isEmpty)
    }
}

/// A running container that is no task.
package struct WritingContainer: Sendable {
    /// A reboot ends all containers within this time.
    private static let shutdownTime = Duration.seconds(60)

    package var name = ""
    package var labels: [String: String] = [:]
    /// The volumes and folders that it can write to.
    package var sources: [String] = []
    package var image = ""
    /// With the entrypoint.
    package var command: [String] = []
    /// The defaults of its image.
    package var imageEntrypoint: [String] = []
    package var imageArguments: [String] = []
    package var created = Timestamp.zero
    package var started = Timestamp.zero
    /// The end of its run before this one.
    package var lastEnd = Timestamp.zero

    /// A container without a name.
    package init() {}

    /// Whether it has shared its data with a task, in this run or in the one before.
    fileprivate func hasRun(beside task: ClosedRange<Timestamp>) -> Bool {
        started < task.upperBound
            || created < task.upperBound && task.lowerBound < lastEnd
                && lastEnd < task.upperBound.advanced(by: Self.shutdownTime)
    }
}

/// A container beside which a service would be a second writer.
package struct RivalContainer: Hashable, Sendable, Codable {
    let service: String
    let name: String
    let source: String
    /// Set if Compose runs the same service in it.
    let project: String?

    /// The reason for users, with what to do.
    package func text(on hostname: String) -> String {
        let fix =
            project.map { "run 'docker compose -p \($0) down' there, and do not add --volumes" }
            ?? "run 'docker stop \(name)' there, or give \(service) the label \(ServiceLabel.volumes)=shared"
        return
            "the container \(name) on \(hostname) writes to \(source), so \(service) would be a second writer; \(fix)"
    }
}
