/// The move of a project's tied services to another node or folder.
///
/// It is part of a `VolumeMove`, whose last entry changes the homes and the specs together. So an
/// interrupted take-over leaves everything where it was, and a finished one is never undone.
package struct TakeOver: Hashable, Sendable, Codable {
    /// A folder or file of the old node, and the one in its place.
    package struct Path: Hashable, Sendable, Codable {
        package var old = ""
        package var new = ""
        /// Whether both must have the same contents.
        package var isCompared = false

        /// A pair of empty paths.
        package init() {}
    }

    package var stack = ""
    /// The id of the node that has deployed the project so far.
    package var oldNode = ""
    /// The project's new directory.
    package var folder = ""
    package var services: [String] = []
    package var paths: [Path] = []

    /// A take-over of nothing.
    package init() {}

    var source: NodeID { NodeID(oldNode) ?? .none }

    /// Returns nil unless one of the `written` services was deployed from elsewhere.
    init?(by written: [Service], in state: ClusterState) {
        guard let new = written.first?.spec.annotations,
            let target = new.projectNode.flatMap(state.node)
        else { return nil }
        let specs =
            written.compactMap { state.service($0.id)?.spec }
            + (written.contains { state.service($0.id) != nil }
                ? [] : state.services(inStack: new.stack).map(\.value.spec))
        // After an interrupted take-over, only the tied services name the node with the data.
        let owners = (specs.filter { $0.tiedNode != nil } + specs).map(\.annotations)
        guard
            let old = owners.first(where: {
                $0.isProject
                    && ($0.projectNode != target.id || $0.projectFolder != new.projectFolder)
            }),
            let source = old.projectNode
        else { return nil }
        stack = new.stack
        oldNode = "\(source)"
        folder = new.projectFolder
        for service in state.services(inStack: stack).map(\.value).sorted(by: { $0.name < $1.name })
        {
            let next = written.first { $0.id == service.id }?.spec
            let isStranded =
                state.node(source) == nil
                && state.slotsWithData(of: service.name).flatMap(state.currentUses).contains {
                    $0.node == source
                }
            guard service.spec.tiedNode == source || isStranded,
                next.map({ PlacementCheck($0).fits(target) }) ?? true
            else { continue }
            let own = paths(of: service.spec, becoming: next).filter {
                source != target.id || $0.old != $0.new
            }
            if source == target.id, own.isEmpty { continue }
            services.append(service.name)
            for path in own where !paths.contains(path) { paths.append(path) }
        }
    }

    private func paths(of spec: ServiceSpec, becoming next: ServiceSpec?) -> [Path] {
        let written = MountedFolders(spec.task).written
        return (spec.task.container?.mounts ?? []).compactMap { mount in
            guard let old = mount.localPath else { return nil }
            var path = Path()
            path.old = old
            path.new =
                next?.task.container?.mounts.first { $0.target == mount.target }?.localPath
                ?? relocated(old, of: spec)
            path.isCompared = mount.kind == .bind ? written.contains(old) : !mount.isReadOnly
            return path
        }
    }

    private func relocated(_ path: String, of spec: ServiceSpec) -> String {
        let old = spec.annotations.projectFolder
        return old.count > 1 && path.isPath(in: old) ? folder + path.dropFirst(old.count) : path
    }

    /// The spec as if it had been deployed from the new node and folder.
    func moved(_ spec: ServiceSpec, to target: NodeID, under rules: RulesVersion) -> ServiceSpec {
        var new = spec
        new.annotations.labels[ServiceLabel.projectNode] = "\(target)"
        new.annotations.labels[ServiceLabel.projectFolder] = folder
        new.task.placement?.constraints = (spec.task.placement?.constraints ?? []).map {
            $0 == ServiceSpec.constraint(to: source) ? ServiceSpec.constraint(to: target) : $0
        }
        // Earlier rules leave the folders of a job as they are.
        guard var container = spec.task.container,
            rules >= .oneShots || spec.mode?.isJob != true
                || spec.annotations.labels[ServiceLabel.schedule] != nil
        else { return new }
        for (index, mount) in container.mounts.enumerated() where mount.kind == .bind {
            container.mounts[index].source =
                paths.first { $0.old == mount.source }?.new ?? relocated(mount.source, of: spec)
        }
        new.task.runtime = .container(container)
        return new
    }

    /// The command that begins it.
    package func change(to target: NodeID, id: UInt64) -> VolumeChange {
        var change = VolumeChange(
            .begin,
            ServiceSlot(service: stack, slot: 0),
            node: target,
            id: id
        )
        change.takeOver = self
        return change
    }
}

extension Mount {
    /// The source of a bind mount, or the folder or disk that a volume's options name.
    var localPath: String? {
        if kind == .bind { return source }
        guard let driver = volume?.driver,
            LocalMounts.isLocal(driver: driver.name, type: driver.options["type"] ?? "")
        else { return nil }
        return driver.options["device"]
    }
}
