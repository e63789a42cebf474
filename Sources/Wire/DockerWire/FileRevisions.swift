package import SwarmCore

/// Changes the content of a secret or a config that has the label `waggle.update=rolling`.
///
/// The state cannot change a file's content. So each new content is a hidden file of its own, a
/// revision, which a label of the user's file names. Services refer to a revision, and are shown
/// with the user's file. Nodes and rollbacks need to know nothing of this.
enum FileRevisions {
    static let updateLabel = "waggle.update"
    /// On the user's file: the id of its current revision.
    static let currentLabel = "waggle.revision"
    /// On a revision: the id of the user's file.
    static let ownerLabel = "waggle.revision-of"
}

extension ClusterFile {
    var kind: Kind { if case .secret = self { .secret } else { .config } }
    var isRevision: Bool { annotations.labels[FileRevisions.ownerLabel] != nil }

    var content: (data: [UInt8], templating: Driver?) {
        switch self {
        case .secret(let secret): (secret.spec.data, secret.spec.templating)
        case .config(let config): (config.spec.data, config.spec.templating)
        }
    }

    /// The same with other annotations and content.
    func with(
        _ annotations: Annotations,
        _ content: (data: [UInt8], templating: Driver?)
    ) -> ClusterFile {
        switch self {
        case .secret(var secret):
            (secret.spec.annotations, secret.spec.data, secret.spec.templating) = (
                annotations, content.data, content.templating
            )
            return .secret(secret)
        case .config(var config):
            (config.spec.annotations, config.spec.data, config.spec.templating) = (
                annotations, content.data, content.templating
            )
            return .config(config)
        }
    }

    /// The command that creates a file with this spec under another id.
    func creation(id: String) -> Command {
        switch self {
        case .secret(let secret): .createSecret(SecretID(id) ?? .none, secret.spec)
        case .config(let config): .createConfig(ConfigID(id) ?? .none, config.spec)
        }
    }

    func update(from version: Version) -> Command {
        switch self {
        case .secret(let secret): .updateSecret(secret.id, version, secret.spec)
        case .config(let config): .updateConfig(config.id, version, config.spec)
        }
    }
}

extension ClusterState {
    /// The file that has the current content of a user's file.
    func current(_ file: ClusterFile) -> ClusterFile {
        file.annotations.labels[FileRevisions.currentLabel].flatMap { self.file(file.kind, id: $0) }
            ?? file
    }

    /// The user's file with its current content.
    func shown(_ file: ClusterFile) -> ClusterFile {
        var annotations = file.annotations
        annotations.labels[FileRevisions.currentLabel] = nil
        switch file.with(annotations, current(file).content) {
        case .secret(let secret): return .secret(calendar.dated(secret, \.meta))
        case .config(let config): return .config(calendar.dated(config, \.meta))
        }
    }

    func revisions(of file: ClusterFile) -> [ClusterFile] {
        files(file.kind).filter { $0.annotations.labels[FileRevisions.ownerLabel] == file.id }
    }

    /// The revisions that no service has, goes back to in any rollback, or still has a task with.
    func unusedRevisions(of file: ClusterFile) -> [ClusterFile] {
        let all = revisions(of: file)
        if all.isEmpty { return [] }
        let specs =
            allServices.flatMap { [$0.spec.task, $0.previousSpec?.task] }
            + allTasks.filter(\.isLive).map(\.template.value.spec)
        let used = Set(specs.flatMap { $0?.fileIDs ?? [] } + releases.flatMap(\.files))
        return all.filter { !used.contains($0.id) }
    }

    /// Removes a stack's secrets and configs, except those that another stack's service has.
    package func removalsOfFiles(inStack stack: String) -> [Command] {
        let used = Set(
            allServices.filter { $0.isShown && $0.spec.annotations.stack != stack }.flatMap(
                \.spec.task.fileIDs
            )
        )
        return (files(.secret) + files(.config)).filter {
            $0.annotations.stack == stack && !$0.isRevision
        }
        .map { [$0] + revisions(of: $0) }.filter { used.isDisjoint(with: $0.map(\.id)) }.flatMap {
            $0.map(\.removal)
        }
    }

    /// The spec with the current revisions in place of the user's files.
    func pinned(_ spec: TaskSpec) -> TaskSpec {
        spec.replacingFiles { kind, id in
            file(kind, id: id).map(current).flatMap { $0.id == id ? nil : $0 }
        }
    }

    /// The spec for a project's history, which holds no login and no revision of a secret.
    package func forHistory(_ spec: ServiceSpec) -> ServiceSpec {
        var spec = spec
        spec.setRegistryAuth(nil)
        spec.task = spec.task.replacingFiles { kind, id in
            kind == .secret ? owner(ofRevision: id, kind) : nil
        }
        return spec
    }

    /// A spec of the history with the current content of its secrets.
    package func fromHistory(_ spec: ServiceSpec) -> ServiceSpec {
        var spec = spec
        spec.task = spec.task.replacingFiles { kind, id in
            kind == .secret ? file(kind, id: id).map(current) : nil
        }
        return spec
    }

    private func owner(ofRevision id: String, _ kind: ClusterFile.Kind) -> ClusterFile? {
        file(kind, id: id)?.annotations.labels[FileRevisions.ownerLabel].flatMap {
            file(kind, id: $0)
        }
    }

    /// The spec as its user wrote it.
    func shown(_ spec: TaskSpec) -> TaskSpec {
        var spec = spec.replacingFiles { owner(ofRevision: $1, $0) }
        let build = spec.container?.showsBuild == false ? [ServiceLabel.build] : []
        for label in [
            ServiceLabel.taskDevices, ServiceLabel.taskPorts, ServiceLabel.taskSecurity,
            ServiceLabel.taskInterfaces,
            ServiceLabel.variants,
        ]
            + build
        {
            guard var container = spec.container, container.labels[label] != nil else { continue }
            container.labels[label] = nil
            spec.runtime = .container(container)
        }
        return spec
    }

    func shown(_ spec: ServiceSpec) -> ServiceSpec {
        var spec = spec
        spec.task = shown(spec.task)
        spec.annotations.labels[ServiceLabel.zoneRule] = nil
        spec.annotations.labels[ServiceLabel.zoneChanges] = nil
        spec.annotations.pulledBuilds = []
        return spec
    }
}

extension TaskSpec {
    var fileIDs: [String] {
        (container?.secrets.map(\.id) ?? []) + (container?.configs.map(\.id) ?? [])
    }

    fileprivate func replacingFiles(
        by other: (ClusterFile.Kind, String) -> ClusterFile?
    ) -> TaskSpec {
        guard var container, !container.secrets.isEmpty || !container.configs.isEmpty else {
            return self
        }
        for place in container.secrets.indices {
            guard let new = other(.secret, container.secrets[place].id) else { continue }
            (container.secrets[place].id, container.secrets[place].name) = (
                new.id, new.annotations.name
            )
        }
        for place in container.configs.indices {
            guard let new = other(.config, container.configs[place].id) else { continue }
            (container.configs[place].id, container.configs[place].name) = (
                new.id, new.annotations.name
            )
        }
        var spec = self
        spec.runtime = .container(container)
        return spec
    }
}
