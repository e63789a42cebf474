/// The labels that `waggle deploy` gives to services. Managers derive a project's rules from them.
extension ServiceLabel {
    /// The id of the node that has deployed the project.
    package static let projectNode = projectPrefix + "node"
    /// The project's directory on that node.
    package static let projectFolder = projectPrefix + "folder"
    /// The id that its image had there.
    package static let projectImage = projectPrefix + "image"
    /// Set if the Compose file asks for replicas that share a named volume.
    package static let sharesVolumes = projectPrefix + "shares"
    /// The service's name in the Compose file, if the swarm has to spell it otherwise.
    package static let projectService = projectPrefix + "service"
    /// Its `container_name`.
    package static let projectContainer = projectPrefix + "container"
    /// The entries of its `expose`, with commas between them.
    package static let projectExpose = projectPrefix + "expose"
    /// The services whose restart restarts this one, with commas between them.
    package static let projectRestarts = projectPrefix + "restarts"
    /// The seconds after which Compose would call a new container unhealthy.
    package static let projectCheck = projectPrefix + "check"
    /// The paths of the Compose files, with commas between them.
    package static let projectFiles = projectPrefix + "files"
    /// `KEY=NAME` for each of its networks that has its own name, with commas between them.
    package static let projectNetworks = projectPrefix + "networks"
    /// Its profiles, with commas between them; empty for a service with ports that is known to have none.
    package static let projectProfiles = projectPrefix + "profiles"
    /// Set if it stays on the deploying node only because it shares a volume with a service that has to.
    package static let projectFollows = projectPrefix + "follows"
    /// Why it should run on the deploying node, if its data and its constraints allow that.
    package static let projectNear = projectPrefix + "near"
    /// The targets of the bind mounts whose folders are created before a start, with colons between them.
    package static let projectCreates = projectPrefix + "creates"
    /// Its `memswap_limit` in bytes; -1 for no limit.
    package static let projectSwap = projectPrefix + "swap"
    /// The date at which its image was created.
    package static let projectImageDate = projectPrefix + "created"
    /// Among the container's labels: it changes with the services whose updates restart this one.
    package static let projectDependencies = projectPrefix + "dependencies"
    /// On a network: its key in the Compose file.
    package static let projectNetwork = projectPrefix + "network"
    /// The `ImageBuild`s of an image that nodes pull, which the API adds and hides.
    package static let pulledBuilds = projectPrefix + "builds"
    /// What the registry has said to a request for its image without a login: a `RegistryAccess`.
    package static let projectAccess = projectPrefix + "access"
    /// Asks the API to drop the service's login; it is not stored.
    package static let dropsLogin = projectPrefix + "logout"
}

extension Annotations {
    /// Whether `waggle deploy` has written the service.
    package var isProject: Bool { labels[ServiceLabel.projectNode] != nil }

    /// What a node may copy from another one if it cannot pull the service's image.
    package var pulledBuilds: [ImageBuild] {
        get {
            (labels[ServiceLabel.pulledBuilds] ?? "").split(separator: ",").compactMap {
                ImageBuild(String($0))
            }
        }
        set {
            labels[ServiceLabel.pulledBuilds] =
                newValue.isEmpty ? nil : newValue.map(\.description).joined(separator: ",")
        }
    }

    /// The name of a project's service in its Compose file.
    package var composeName: String {
        labels[ServiceLabel.projectService] ?? String(name.dropFirst(stack.count + 1))
    }

    /// The name that Compose would give to one of its containers, which count from 1.
    package func containerName(_ number: UInt64) -> String {
        (number == 1 ? labels[ServiceLabel.projectContainer] : nil)
            ?? "\(stack)-\(composeName)-\(number)"
    }

    /// The key in the Compose file of a network with its own name.
    fileprivate func key(ofNetwork name: String) -> String? {
        labels[ServiceLabel.projectNetworks]?.split(separator: ",").first {
            $0.hasSuffix("=" + name)
        }.map { String($0.dropLast(name.count + 1)) }
    }

    var restartsWith: [String] {
        (labels[ServiceLabel.projectRestarts] ?? "").split(separator: ",").map { String($0) }
    }

    var projectNode: NodeID? { labels[ServiceLabel.projectNode].flatMap { NodeID($0) } }
    var projectFolder: String { labels[ServiceLabel.projectFolder] ?? "" }
}

extension SwarmTask {
    /// The sources of the bind mounts that Compose would create at each start.
    package var createdFolders: [String] {
        let labels = template.value.serviceAnnotations.labels
        let targets = Set((labels[ServiceLabel.projectCreates] ?? "").split(separator: ":"))
        return (template.value.spec.container?.mounts ?? [])
            .filter { $0.kind == .bind && targets.contains($0.target[...]) }.map(\.source)
    }
    /// The name that Compose would give to its container; nil outside projects, and without a slot.
    package var containerName: String? {
        let service = template.value.serviceAnnotations
        return slot > 0 && service.isProject ? service.containerName(slot) : nil
    }
}

extension ServiceSpec {
    /// How long Compose would wait for a first healthy check; the start period for a project of 0.2.0.
    var checkSeconds: Int {
        let seconds =
            annotations.labels[ServiceLabel.projectCheck].flatMap { Int64($0) }
            ?? task.container?.healthCheck?.startPeriod?.components.seconds
        return Int(min(max(seconds ?? 0, 0), 1 << 30))
    }

    /// The constraint that keeps a service on one node.
    static func constraint(to node: NodeID) -> String { "node.id==\(node)" }

    /// The node that has deployed the service, if the service has to stay there.
    var tiedNode: NodeID? {
        annotations.projectNode.flatMap {
            task.placement?.constraints.contains(Self.constraint(to: $0)) == true ? $0 : nil
        }
    }
}

extension ClusterState {
    /// Whether `waggle deploy` has written a service of this stack.
    package func isDeployed(_ project: String) -> Bool {
        services.contains { $1.value.spec.annotations.stack == project && $1.value.isOfProject }
    }

    /// Those services.
    package func services(ofProject project: String) -> [Service] {
        services(inStack: project).map(\.value).filter(\.isOfProject)
    }

    /// The services of projects that were written after a version, by name.
    func projectServices(writtenSince version: Version) -> [Service] {
        allServices.filter { $0.isOfProject && $0.meta.version > version }.sorted {
            $0.name < $1.name
        }
    }

    /// The names of all such stacks.
    package var projects: [String] {
        Set(services.filter(\.value.value.isOfProject).map(\.value.value.spec.annotations.stack))
            .sorted()
    }
}

extension Service {
    var isOfProject: Bool { !isPendingDelete && spec.annotations.isProject }
}

extension Sequence<Annotations> {
    /// The key of a project's network in the Compose file, as the project's services record it.
    package func key(ofNetwork name: String, in project: String) -> String {
        filter { $0.stack == project }.compactMap { $0.key(ofNetwork: name) }.first
            ?? String(name.trimmingPrefix(project + "_"))
    }
}

/// Whether nodes without a login can pull an image.
package enum RegistryAccess: String, Sendable {
    case open, login
    /// The registry has not answered.
    case unknown
}

extension ServiceSpec {
    /// Nil unless a deploy has asked the registry, and the service has no login.
    var accessWithoutLogin: RegistryAccess? {
        guard task.container?.registryAuth == nil else { return nil }
        return annotations.labels[ServiceLabel.projectAccess].flatMap(RegistryAccess.init)
    }
}

extension String {
    /// Whether it is a path at which nodes have their own time zone, so that a mount ties no service.
    package var isOfTimeZone: Bool {
        ["/etc/localtime", "/etc/timezone"].contains(self) || hasPrefix("/usr/share/zoneinfo")
    }
}
