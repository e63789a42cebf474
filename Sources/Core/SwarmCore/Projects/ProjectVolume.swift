/// Where a volume of a Compose project has its data; each node's socket guards it by this.
package struct ProjectVolume: Hashable, Sendable {
    package var name = ""
    package var project = ""
    /// Its home; a volume with several homes has one entry for each.
    package var node = NodeID.none
    package var hostname = ""
    /// The mark of the copy there.
    package var mark = VolumeMark()
    /// A task that uses or has used it, such as `shop_db.1`; empty for a global service.
    package var task = ""
    /// Compose's name for the replica that mounts it now; empty without one.
    package var container = ""
    /// Whether a service of the project mounts it now.
    package var isDeployed = false

    /// An entry without a name.
    package init() {}
}

/// The entries of one name.
extension [ProjectVolume] {
    /// Why a node must not delete its copy by name.
    package func refusalToDelete(_ copy: VolumeSighting?, on node: NodeID) -> String? {
        // A node that has joined again has the home's mark before it has its id.
        first { $0.isDeployed && ($0.node == node || $0.mark == copy?.mark) }.map {
            "the volume \($0.name) has the data of the deployed project \($0.project); to delete it, run 'waggle project down -p \($0.project)' first, which also takes --volumes"
        }
    }

    /// What a node has to remember once it has deleted its copy by name; nil if no deploy will ask.
    package func deletion(of copy: VolumeSighting, on node: NodeID) -> VolumeReset.Deletion? {
        // The first task may have ended before the home got its mark.
        let mark = copy.mark ?? first { $0.node == node }?.mark
        return mark == nil && isEmpty ? nil : VolumeReset.Deletion(copy.name, mark ?? VolumeMark())
    }

    /// Why a new container must not mount a node's copy, which is nil if the node has none.
    ///
    /// `isOneOff`: whether it is from `docker compose run`, which workers refuse.
    package func refusalToMount(
        _ copy: VolumeSighting?,
        on node: NodeID,
        named hostname: String,
        isOneOff: Bool = false
    ) -> String? {
        let label = "add the label \(ServiceLabel.volumes)=anywhere to the container"
        // A mark may be newer than the last known homes.
        let homes = filter {
            copy?.mark?.isBarred != true || $0.mark.generation >= copy?.mark?.generation ?? 0
        }
        if homes.contains(where: { $0.node == node }) { return nil }
        guard let home = homes.first(where: { $0.task != "" }) else {
            guard let copy, copy.mark?.isBarred == true else { return nil }
            return
                "the volume \(copy.name) is not the current copy; 'waggle volume ls' on a manager shows its home. To use this copy anyway, \(label)"
        }
        let isOutdated =
            copy?.mark.map {
                $0.isBarred || $0.kind == .earlier
                    || $0.data == home.mark.data && $0.generation < home.mark.generation
            } ?? false
        guard isOutdated || copy?.isEmpty != false else { return nil }
        let move =
            "waggle volume move \(copy?.isEmpty == false ? "--replace " : "")\(home.task) \(hostname)"
        // A move takes what a service mounts now, or all volumes of a removed one.
        let first =
            home.isDeployed ? "" : ", after you have removed a service that no longer mounts it"
        let there =
            isOneOff && home.container != ""
            ? "run the command with 'docker compose exec' or 'docker exec \(home.container)'"
            : "run the container on \(home.hostname)"
        return
            "the volume \(home.name) of the project \(home.project) has its data on \(home.hostname), and is \(isOutdated ? "outdated" : "empty") on this node; \(there), or get the data with '\(move)'\(first). To use this node's copy anyway, \(label)"
    }
}

extension ClusterState {
    /// A quarter of a `Welcome`.
    private static let projectVolumesBytesMax = 256 << 10

    /// The homes of a volume if it is a project's, also a removed one's.
    package func projectVolumes(named name: String) -> [ProjectVolume] {
        volumes.records(of: name).compactMap(projectVolume)
    }

    /// As many of all as fit into a message to nodes, those of deployed projects first.
    var projectVolumes: [ProjectVolume] {
        let all = volumes.allRecords.compactMap(projectVolume)
        var bytes = 0
        return (all.filter(\.isDeployed) + all.filter { !$0.isDeployed }).filter {
            bytes += [$0.name, $0.project, $0.hostname, $0.task, $0.container].reduce(64) {
                $0 + $1.utf8.count
            }
            return bytes <= Self.projectVolumesBytesMax
        }
    }

    /// Whether `projects` and `projectVolumes` have to be derived again.
    func mayChangeProjects(_ change: Change) -> Bool {
        switch change.content {
        case .volume: true
        case .secret(let step): (step.new ?? step.old)?.value.project != nil
        case .service(let step):
            (step.old?.value.isOfProject == true) != (step.new?.value.isOfProject == true)
                || [step.old, step.new].contains {
                    $0?.value.template.value.hasMounts == true
                        && $0?.value.spec.annotations.isProject == true
                }
        case .task(let step):
            step.new?.value.observed == .assigned && step.new?.value.volumes.isEmpty == false
        default: false
        }
    }

    private func projectVolume(_ record: VolumeRecord) -> ProjectVolume? {
        guard record.wasPinned, record.isOwned, !record.isMissing, record.name.isVolumeName else {
            return nil
        }
        let uses = volumes.uses(of: record.name, on: record.node, limit: 1)
        let users = uses.compactMap { active($0)?.user } + activeGlobalWriters(of: record)
        let deployed = users.map(\.service.value.spec.annotations).first(where: \.isProject)
        guard deployed != nil || record.projects.user != "" else { return nil }
        var volume = ProjectVolume()
        volume.name = record.name
        volume.project = deployed?.stack ?? record.projects.user
        volume.node = record.node
        volume.hostname = record.hostname
        volume.mark = record.mark
        volume.task =
            (uses.first { active($0) != nil } ?? uses.first).map { name(of: $0.slot) } ?? ""
        volume.isDeployed = deployed != nil
        if let deployed, let use = uses.first(where: { $0.slot.service == deployed.name }) {
            volume.container = deployed.containerName(use.slot.slot)
        }
        return volume
    }

    /// Lets the volumes of a service remember their project, before the service changes or goes.
    mutating func noteProject(of service: Service) {
        guard rulesVersion >= .projects, service.spec.annotations.isProject else { return }
        for (name, use) in volumes.slots(of: service.name).flatMap(\.value) {
            volumes[name, use.node]?.projects.user = service.spec.annotations.stack
        }
    }
}
