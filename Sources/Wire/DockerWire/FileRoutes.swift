import JSONWire
import SwarmCore

/// `/secrets` or `/configs`.
struct FileRoutes {
    let call: DockerCall
    let kind: ClusterFile.Kind

    private var request: DockerRequest { call.request }
    private var state: ClusterState { call.state }

    func answer() throws(DockerFault) -> DockerAnswer {
        try call.node.checkManager()
        switch (request.method, call.rest.first, call.rest.count) {
        case ("GET", nil, _): return try list()
        case ("POST", "create", 1): return try create()
        case ("GET", let name?, 1): return .reply(.json(state.shown(try find(name)).json))
        case ("DELETE", let name?, 1):
            try call.node.checkWriter()
            return try remove(try find(name))
        case ("POST", let name?, 2) where call.rest.last == "update": return try update(name)
        default: throw .noPage
        }
    }

    private func find(_ text: String) throws(DockerFault) -> ClusterFile {
        try call.find(
            kind.rawValue,
            text,
            id: { state.file(kind, id: $0).flatMap { $0.isRevision ? nil : $0 } },
            named: { state.file(kind, named: $0).map { $0.isRevision ? [] : [$0] } ?? [] },
            prefix: { state.files(kind, prefix: $0).filter { !$0.isRevision } }
        )
    }

    private func list() throws(DockerFault) -> DockerAnswer {
        let filters = try Filters(request, allowed: ["id", "name", "names", "label"])
        let files = state.files(kind).filter { file in
            !file.isRevision && filters.admits("id", { file.id.hasPrefix($0) })
                && filters.admits("name", { file.annotations.name.hasPrefix($0) })
                && filters.admits("names", { file.annotations.name == $0 })
                && filters.admits(labels: file.annotations.labels)
        }
        return .reply(.json(.array(files.map { state.shown($0).json })))
    }

    private func create() throws(DockerFault) -> DockerAnswer {
        try call.node.checkWriter()
        let fields = try request.object()
        try checkLabels(try fields.labels("Labels"))
        let id = call.seed.id
        let command: Command
        switch kind {
        case .secret:
            let spec = try SecretSpec(fields)
            if let driver = spec.driver {
                throw DockerFault(500, "plugin \"\(driver.name)\" not found")
            }
            guard let id = SecretID(id) else { preconditionFailure("\(id) is no id") }
            command = .createSecret(id, spec)
        case .config:
            guard let id = ConfigID(id) else { preconditionFailure("\(id) is no id") }
            command = .createConfig(id, try ConfigSpec(fields))
        }
        let created = DockerReply.json(["ID": .string(id)], status: 201)
        return .propose([command]) { DockerCall.reply($0, or: created) }
    }

    private func update(_ name: String) throws(DockerFault) -> DockerAnswer {
        try call.node.checkWriter()
        let version = try call.version(of: kind.rawValue)
        let fields = try request.object()
        let old = try find(name)
        let wanted: ClusterFile
        switch old {
        case .secret(var secret):
            secret.spec = try SecretSpec(fields)
            wanted = .secret(secret)
        case .config(var config):
            config.spec = try ConfigSpec(fields)
            wanted = .config(config)
        }
        var annotations = wanted.annotations
        try checkLabels(annotations.labels)
        annotations.labels[FileRevisions.currentLabel] =
            old.annotations.labels[FileRevisions.currentLabel]
        let (content, known) = (wanted.content, state.current(old))
        var commands: [Command] = []
        // `docker` omits the data of an empty file; a change of labels is the other reason to.
        if content.data.isEmpty, annotations.labels[FileRevisions.updateLabel] != nil,
            annotations == old.annotations, content.templating == known.content.templating
        {
            try state.checkContent(of: wanted)
        }
        // Reading a secret does not return its data, so an update may omit it.
        if content.templating != known.content.templating
            || !content.data.isEmpty && content.data != known.content.data
        {
            guard annotations.labels[FileRevisions.updateLabel] != nil else {
                let advice =
                    "to change the content, add the label \(FileRevisions.updateLabel)=rolling"
                throw DockerFault(
                    Rejection(.invalidArgument, "only updates to Labels are allowed; \(advice)")
                )
            }
            let own = Annotations(
                name: "revision-\(call.seed.id)",
                labels: [FileRevisions.ownerLabel: old.id]
            )
            let data = content.data.isEmpty ? known.content.data : content.data
            try state.checkContent(of: old.with(own, (data, content.templating)))
            commands = state.unusedRevisions(of: old).filter { $0.id != known.id }.map(\.removal)
            commands.append(old.with(own, (data, content.templating)).creation(id: call.seed.id))
            annotations.labels[FileRevisions.currentLabel] = call.seed.id
        }
        // The state itself refuses other changes, such as that of the name.
        commands.append(wanted.with(annotations, old.content).update(from: version))
        return .propose(commands) { DockerCall.reply(Array($0.suffix(1)), or: DockerReply()) }
    }

    private func remove(_ file: ClusterFile) throws(DockerFault) -> DockerAnswer {
        let revisions = state.revisions(of: file)
        let ids = Set(revisions.map(\.id) + [file.id])
        let users =
            revisions.isEmpty
            ? []
            : state.allServices.filter { $0.isShown && !ids.isDisjoint(with: $0.spec.task.fileIDs) }
        guard users.isEmpty else {
            let text =
                "\(kind.rawValue) '\(file.annotations.name)' is in use by the following "
                + "\(users.count == 1 ? "service" : "services"): \(users.map(\.name).joined(separator: ", "))"
            throw DockerFault(Rejection(.invalidArgument, text))
        }
        return .propose(([file] + revisions).map(\.removal)) {
            DockerCall.reply($0, or: DockerReply(status: 204))
        }
    }

    private func checkLabels(_ labels: Labels) throws(DockerFault) {
        for key in [FileRevisions.currentLabel, FileRevisions.ownerLabel] where labels[key] != nil {
            throw DockerFault(400, "the label \(key) is reserved; leave it out")
        }
        guard let value = labels[FileRevisions.updateLabel] else { return }
        if value.withoutQuotes != "rolling" {
            throw SpecReview.invalid(
                FileRevisions.updateLabel,
                "it has only one value",
                example: "rolling"
            )
        }
    }
}

extension ClusterState {
    /// A file must not come to name a revision that the state then refuses.
    fileprivate func checkContent(of file: ClusterFile) throws(DockerFault) {
        do {
            switch file {
            case .secret(let secret): try check(secret.spec)
            case .config(let config): try check(config.spec)
            }
        } catch { throw DockerFault(error) }
    }
}
