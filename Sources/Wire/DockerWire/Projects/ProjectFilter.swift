package import JSONWire
package import SwarmCore

/// A request for the containers, volumes or events that have Compose's label for a project.
package struct ProjectFilter: Sendable {
    /// Nil for all projects.
    package let project: String?
    private let filters: Filters
    private let includesStopped: Bool

    /// Returns nil for any other request.
    package init?(_ request: DockerRequest) {
        guard let filters = try? Filters(request, allowed: nil),
            let label = filters.values("label").filter({
                $0.prefix { $0 != "=" } == ComposeLabel.project
            }).max()
        else { return nil }
        project =
            label == ComposeLabel.project
            ? nil : String(label.dropFirst(ComposeLabel.project.count + 1))
        self.filters = filters
        includesStopped = request.flag("all") || !filters.values("status").isEmpty
    }

    /// The engine's containers, with the slots of these projects in place of their tasks.
    package func containers(
        _ listed: [JSONValue],
        with projects: [String],
        in state: ClusterState,
        _ list: ContainerList,
        at now: Timestamp
    ) -> JSONValue {
        let slots = projects.flatMap(state.slots(ofProject:)).map { SlotDescription($0, in: state) }
            .filter(SlotFilter(filters, includesStopped: includesStopped).admits)
        return list.filtered(
            listed.filter { !Self.isTask(labelled: $0["Labels"], of: projects) }
                + slots.map { $0.listed(at: now) }
        )
    }

    /// Images that Compose has built give the project's label to tasks too.
    package static func isTask(labelled labels: JSONValue?, of projects: [String]) -> Bool {
        labels?[ContainerLabel.task] != nil
            && projects.contains(labels?[ServiceLabel.stack]?.stringValue ?? "")
    }

    /// The engine's volumes, with those that a project's services have on any node.
    package func volumes(
        _ listed: [JSONValue],
        of project: String,
        in state: ClusterState
    ) -> JSONValue {
        var known = Set(listed.compactMap { $0["Name"]?.stringValue })
        let mounts = state.slots(ofProject: project).flatMap {
            $0.mounts + ($0.service.spec.task.container?.mounts ?? [])
        }
        return .array(
            listed
                + mounts.compactMap { mount -> JSONValue? in
                    guard var labels = mount.volume?.labels, labels[ServiceLabel.stack] == project,
                        mount.source.isVolumeName
                    else { return .none }
                    labels[ComposeLabel.project] = project
                    labels[ComposeLabel.volume] = String(mount.source.trimmingPrefix(project + "_"))
                    let driver = mount.volume?.driver?.name ?? "local"
                    guard filters.admits(labels: labels),
                        filters.admits("name", { mount.source.contains($0) }),
                        filters.admits("driver", { $0 == driver }),
                        filters.admits("dangling", { ["false", "0"].contains($0) }),
                        known.insert(mount.source).inserted
                    else { return .none }
                    return [
                        "Name": .string(mount.source), "Driver": .string(driver),
                        "Labels": labels.json, "Mountpoint": "", "Scope": "local",
                    ]
                }
        )
    }
}
