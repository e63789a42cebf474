import JSONWire
import SwarmCore

/// `/services`.
extension DockerCall {
    func services() throws(DockerFault) -> DockerAnswer {
        try node.checkManager()
        switch (request.method, rest.first, rest.dropFirst().first, rest.count) {
        case ("GET", nil, _, _): return try listServices()
        case ("POST", "create", _, 1):
            try node.checkWriter()
            return try createService(try request.object(), registryAuth: request.registryAuth)
        case ("GET", let name?, _, 1):
            let insertsDefaults = try request.strictFlag("insertDefaults")
            let service = state.shown(try findService(name))
            return .reply(.json(service.json(insertsDefaults: insertsDefaults)))
        case ("DELETE", let name?, _, 1):
            try node.checkWriter()
            let service = try findService(name)
            return .propose([.removeService(service.id)]) { Self.reply($0, or: DockerReply()) }
        case ("POST", let name?, "update", 2): return try updateService(name)
        case ("GET", let name?, "logs", 2):
            return .logs(try LogRequest(of: findService(name), request))
        default: throw .noPage
        }
    }

    private func listServices() throws(DockerFault) -> DockerAnswer {
        let filters = try Filters(request, allowed: ["id", "name", "label", "mode", "runtime"])
        let hasCounts = try request.strictFlag("status")
        let services = state.allServices.filter { service in
            let mode = service.spec.mode ?? .replicated(replicas: 1)
            guard service.isShown,
                filters.admits("id", { service.id.description.hasPrefix($0) }),
                filters.admits("name", { service.name.hasPrefix($0) }),
                filters.admits(labels: service.spec.annotations.labels),
                filters.admits("mode", { mode.name == $0 }),
                filters.admits("runtime", { $0 == "container" })
            else { return false }
            return true
        }
        return .reply(
            .json(
                .array(
                    services.map { service in
                        let counts = hasCounts ? TaskCounts(service, in: state) : nil
                        return state.shown(service).json(counts: counts)
                    }
                )
            )
        )
    }

    /// `more`: commands for the new service in the same entry.
    func createService(
        _ fields: Fields,
        registryAuth: String?,
        more: (ServiceID) -> [Command] = { _ in [] }
    ) throws(DockerFault) -> DockerAnswer {
        var spec = try serviceSpec(fields)
        if spec.annotations.name == "" { spec.annotations.name = GeneratedName.text(for: seed.id) }
        spec.setRegistryAuth(registryAuth)
        try state.checkTasks(spec, after: nil)
        try review.checkTemplates(spec, after: nil)
        try state.checkSizes(spec, after: nil)
        let (notes, offer) = try BuildRequest(call: self).settle(&spec, after: nil)
        let warnings = review.warnings(spec, fields).adding(notes)
        guard let id = ServiceID(seed.id) else { preconditionFailure("\(seed.id) is no id") }
        return .propose([.createService(id, spec)] + offer + more(id)) { outcomes in
            let created = DockerReply.json(
                ["ID": .string("\(id)"), "Warnings": warnings],
                status: 201
            )
            return Self.reply(outcomes, or: created) { rejection in
                guard rejection.kind == .alreadyExists else { return DockerFault(rejection) }
                return DockerFault(
                    409,
                    "name conflicts with an existing object: \(rejection.message)"
                )
            }
        }
    }

    private func updateService(_ name: String) throws(DockerFault) -> DockerAnswer {
        try node.checkWriter()
        let version = try version(of: "service")
        let fields = try request.object()
        var spec = try serviceSpec(fields)
        let old = try findService(name)
        var warnings = review.warnings(spec, fields).adding(spec.idleWarnings(after: old))
        let (notes, offer) = try BuildRequest(call: self).settle(&spec, after: old)
        warnings = warnings.adding(notes)
        let updated = DockerReply.json(["Warnings": warnings])
        switch request.parameter("rollback") ?? "" {
        case "", "none": break
        case "previous":
            if let previous = old.previousSpec { try state.checkTasks(previous, after: old.spec) }
            if let why = old.previousSpec?.scalingRefusal(after: old) {
                throw DockerFault(409, why)
            }
            return .propose([.rollBackService(old.id, version)]) { Self.reply($0, or: updated) }
        case let other: throw DockerFault(500, "unrecognized rollback option \(other)")
        }
        if let why = spec.scalingRefusal(after: old) { throw DockerFault(409, why) }
        try state.checkTasks(spec, after: old.spec)
        try review.checkTemplates(spec, after: old.spec)
        try state.checkSizes(spec, after: old.spec)
        let kept = try request.keptRegistryAuth(of: old)
        if try request.object().fields("Labels")?.text(ServiceLabel.dropsLogin) == "true" {
            spec.setRegistryAuth(nil)
        } else if spec.annotations.isProject, !request.hasLogin,
            request.parameter("registryAuthFrom") != "previous-spec"
        {
            spec.setRegistryAuth(
                old.spec.task.container?.login(for: spec.task.container?.image ?? "")
            )
        } else {
            spec.setRegistryAuth(request.registryAuth ?? kept)
        }
        return .propose([.updateService(old.id, version, spec)] + offer) {
            Self.reply($0, or: updated)
        }
    }

    /// Reads a spec, refuses what cannot be carried out, and replaces names of networks by ids.
    func serviceSpec(_ fields: Fields) throws(DockerFault) -> ServiceSpec {
        var spec = try ServiceSpec(fields)
        spec.annotations.labels[ServiceLabel.dropsLogin] = nil
        try Unsupported.check(spec, Unsupported.service)
        for place in spec.task.networks.indices {
            spec.task.networks[place].target = try networkID(spec.task.networks[place].target)
        }
        for place in spec.networks.indices {
            spec.networks[place].target = try networkID(spec.networks[place].target)
        }
        try review.checkHost(spec)
        try review.checkAttachments(spec)
        try review.settleLabels(of: &spec)
        spec.task = state.pinned(spec.task)
        return spec
    }

    private func networkID(_ target: String) throws(DockerFault) -> String {
        if let network = try? findNetwork(target) { return "\(network.id)" }
        if Self.localNetworks.contains(target) {
            throw DockerFault(
                403,
                "The network \(target) cannot be used with services. Only networks scoped to the "
                    + "swarm can be used, such as those created with the overlay driver."
            )
        }
        throw .missing("network", target)
    }
}

extension JSONValue {
    /// A list of warnings with further ones; null stays if there are none.
    fileprivate func adding(_ warnings: [String]) -> JSONValue {
        warnings.isEmpty ? self : .strings(Optional(self).texts + warnings)
    }
}

extension DockerRequest {
    /// Without a login, `--with-registry-auth` sends credentials with empty fields.
    fileprivate var hasLogin: Bool {
        guard let registryAuth else { return false }
        guard let bytes = Base64.decode(registryAuth), let json = try? JSONValue(parsing: bytes)
        else { return true }
        return (json.objectValue ?? []).contains {
            $0.key.lowercased() != "serveraddress" && $0.value != ""
        }
    }

    /// The credentials that an update without new ones continues with.
    fileprivate func keptRegistryAuth(of service: Service) throws(DockerFault) -> String? {
        switch parameter("registryAuthFrom") ?? "" {
        case "", "spec": return service.spec.task.container?.registryAuth
        case "previous-spec": return service.previousSpec?.task.container?.registryAuth
        default: throw DockerFault(500, "unsupported registryAuthFrom value")
        }
    }
}

extension ServiceSpec {
    fileprivate func idleWarnings(after old: Service) -> [String] {
        if let notice = old.stopNotice { return [notice] }
        return annotations.labels[ServiceLabel.schedule] != nil
            && task.forceUpdate > old.spec.task.forceUpdate
            ? ["--force starts no run of a scheduled job; use 'waggle jobs run \(old.name)'"] : []
    }

    mutating func setRegistryAuth(_ auth: String?) {
        guard var container = task.container else { return }
        container.registryAuth = auth
        task.runtime = .container(container)
    }
}

/// Names for services that get none from their user.
enum GeneratedName {
    private static let first = [
        "amber", "brisk", "calm", "clever", "dusky", "eager", "early", "fond", "gentle", "golden",
        "happy", "keen", "lively", "lucky", "mellow", "merry", "nimble", "patient", "quick",
        "quiet", "rapid", "sunny", "swift", "tidy", "warm", "wise",
    ]
    private static let second = [
        "acacia", "aster", "borage", "briar", "broom", "clover", "comfrey", "cowslip", "daisy",
        "fennel", "gorse", "hazel", "heather", "ivy", "lavender", "lime", "mallow", "mint",
        "poppy", "rosemary", "sage", "sorrel", "thistle", "thyme", "vetch", "willow",
    ]

    /// Two words and four characters of the id, so that names rarely clash.
    static func text(for id: String) -> String {
        let sum = id.utf8.reduce(0 as UInt64) { $0 &* 31 &+ UInt64($1) }
        let words = (
            first[Int(sum % UInt64(first.count))],
            second[Int(sum / UInt64(first.count) % UInt64(second.count))]
        )
        return "\(words.0)-\(words.1)-\(id.suffix(4))"
    }
}
