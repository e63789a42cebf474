/// How a service's tasks keep to their data, by the label `waggle.volumes`.
package enum VolumePolicy: Hashable, Sendable {
    /// A task goes to its home whenever that can take it.
    case preferred
    /// It waits for its home.
    case pinned
    /// Like `pinned`, but another service may run the same program on its volumes.
    case shared
    case anywhere

    package init(_ labels: Labels) {
        switch labels[ServiceLabel.volumes] {
        case "pinned": self = .pinned
        case "shared": self = .shared
        case "anywhere": self = .anywhere
        default: self = .preferred
        }
    }

    /// Whether the label pins the service's volumes.
    var pins: Bool { self == .pinned || self == .shared }
}

extension Labels {
    /// Whether a service with these labels does without the pins of the swarm's default.
    var failsOver: Bool { self[ServiceLabel.volumes] == "failover" }
}

/// The mounts of a spec whose data is on one node.
package struct LocalMounts: Equatable, Sendable {
    /// With other types, such as `nfs` and `tmpfs`, the driver `local` keeps no data on the node.
    private static let localTypes = ["", "none", "bind", "ext4", "xfs", "btrfs", "zfs"]

    package let policy: VolumePolicy
    /// Whether the label keeps the swarm's default from pinning anything.
    let failsOver: Bool
    /// The sources that give a task a home, as the spec has them.
    package private(set) var kept: [String] = []
    /// All local volumes, also those that are only read.
    private(set) var volumes: [String] = []
    private(set) var hasTemplates = false
    /// The local volumes, and the bind mounts of a pinned service.
    private(set) var all: [DataMount] = []
    /// The written bind mounts that only the swarm's default can pin.
    private(set) var folders: [DataMount] = []
    private var folderNames: Set<String> = []
    /// The place of each source in `all`.
    private var places: [String: Int] = [:]
    /// The places of those with templates.
    private var templates: [Int] = []

    /// Whether a volume with this driver and this option `type` keeps its data on one node.
    package static func isLocal(driver: String, type: String) -> Bool {
        ["", "local"].contains(driver) && localTypes.contains(type)
    }

    /// `labels`: the service's current ones.
    package init(_ spec: TaskSpec, _ labels: Labels) {
        policy = VolumePolicy(labels)
        failsOver = labels.failsOver
        var keptNames: Set<String> = []
        for mount in spec.container?.mounts ?? [] where mount.source != "" {
            let driver = mount.volume?.driver
            let isVolume =
                mount.kind == .volume
                && Self.isLocal(driver: driver?.name ?? "", type: driver?.options["type"] ?? "")
            let isTemplate = mount.source.utf8.contains(UInt8(ascii: "{"))
            // Each task gets a new volume then.
            if isTemplate,
                [".Task.ID", ".Task.Name"].contains(where: { mount.source.contains($0) })
            {
                continue
            }
            hasTemplates = hasTemplates || isTemplate
            if isVolume { volumes.append(mount.source) }
            let isKept =
                policy == .pinned
                ? isVolume || mount.kind == .bind
                : policy != .anywhere && isVolume && !mount.isReadOnly
            if isKept, keptNames.insert(mount.source).inserted { kept.append(mount.source) }
            if policy == .preferred, mount.kind == .bind, !mount.isReadOnly, mount.source.isPath,
                MountedFolders.holdsData(mount.source), folderNames.insert(mount.source).inserted
            {
                folders.append(DataMount(folder: mount.source))
            }
            let isPinned = policy.pins
            guard policy != .anywhere, isVolume || isPinned && mount.kind == .bind else { continue }
            if let known = places[mount.source] {
                all[known].isWritten = all[known].isWritten || !mount.isReadOnly
            } else {
                places[mount.source] = all.count
                if isTemplate { templates.append(all.count) }
                all.append(
                    DataMount(name: mount.source, isWritten: !mount.isReadOnly, isPinned: isPinned)
                )
                all[all.count - 1].isFolder = !isVolume || driver?.options["device"] != nil
            }
        }
    }

    package init(_ spec: ServiceSpec) { self.init(spec.task, spec.annotations.labels) }

    /// The mounts that may have this name for some task, in their order.
    func candidates(for name: String) -> [DataMount] {
        (templates + (places[name].map { [$0] } ?? [])).sorted().map { all[$0] }
    }

    /// The same for `folders`.
    func folders(for name: String) -> [DataMount] {
        if folderNames.contains(name) { return [DataMount(folder: name)] }
        return hasTemplates && name.isPath ? folders.filter { $0.name.contains("{") } : []
    }

    /// The work of expanding the names of a spec's volumes for one task.
    package static func templateSteps(of spec: ServiceSpec) -> Int {
        let mounts = spec.task.container?.mounts ?? []
        guard mounts.contains(where: { $0.source.utf8.contains(UInt8(ascii: "{")) }) else {
            return 0
        }
        let local = LocalMounts(spec)
        var expander = TemplateExpander(TemplateContext(checking: spec))
        for place in local.templates {
            _ = try? expander.expand(Template(Array(local.all[place].name.utf8), isStrict: false))
        }
        return expander.steps
    }

    /// Expands the names of mounts for one task.
    func expanded(_ mounts: [DataMount], for task: SwarmTask) -> [DataMount] {
        guard hasTemplates else { return mounts }
        return zip(mounts, names(mounts.map(\.name), for: task)).map {
            var mount = $0
            mount.name = $1
            return mount
        }
    }

    /// Expands sources for one task; a name that depends on the node stays a template.
    func names(_ sources: [String], for task: SwarmTask) -> [String] {
        guard hasTemplates else { return sources }
        var expander = TemplateExpander(
            TemplateContext(task, on: .none, hostname: "", platform: Platform())
        )
        return sources.map { source in
            guard !source.contains(".Node"),
                let bytes = try? expander.expand(Template(Array(source.utf8), isStrict: false))
            else { return source }
            return String(decoding: bytes, as: UTF8.self)
        }
    }
}
