import JSONWire
package import SwarmCore

/// What a manager has to find out about its own image before it answers a request.
package struct ImageQuestion: Hashable, Sendable {
    /// The spec's image.
    package let name: ImageName
    /// Whether the label `waggle.image=local` is set.
    package let isLocal: Bool
    /// Whether the answer is only for a warning.
    package let isScaling: Bool
    /// Whether the service has a digest that the request lacks, and its stored credentials.
    package let lacksDigest: Bool
    package let storedAuth: String?
    /// Whether the service has to record the builds of an image that nodes pull.
    package let needsPulledBuilds: Bool

    /// Returns nil if the answer to the request does not depend on the manager's images.
    package init?(_ request: DockerRequest, in state: ClusterState) {
        guard request.route == .swarm(.services), request.method == "POST",
            request.parameter("rollback") != "previous"
        else { return nil }
        let call = DockerCall(
            request: request,
            state: state,
            node: DockerNode(),
            seed: DockerSeed(id: "", time: .zero)
        )
        guard var spec = try? ServiceSpec(try request.object()) else { return nil }
        spec.annotations.labels.removeQuotes()
        let old = request.path.count == 3 ? try? call.findService(request.path[1]) : nil
        guard let image = spec.task.container?.image,
            spec.annotations.labels[ServiceLabel.image] != "pull"
        else { return nil }
        let before = old?.spec.task.container
        isScaling = BuildRequest(call: call).isScaling(spec, old)
        if isScaling, before?.build == nil { return nil }
        lacksDigest = before?.image.hasPrefix(image + "@") == true
        storedAuth = before?.registryAuth
        needsPulledBuilds =
            spec.annotations.isProject
            && (before?.image != image || old?.spec.annotations.pulledBuilds == [])
        (name, isLocal) = (ImageName(image), spec.annotations.labels[ServiceLabel.image] == "local")
    }
}

extension ContainerSpec {
    /// Whether the API shows the build among the labels, which programs compare with their own.
    ///
    /// A stack needs it: only by that label does `docker service scale` differ from a deploy.
    var showsBuild: Bool { labels["com.docker.stack.namespace"] != nil }
}

/// Applies `BuildChoice` to a request that creates or updates a service.
struct BuildRequest {
    let call: DockerCall

    /// Only `docker service update` sends this parameter.
    private var isUpdateCommand: Bool { call.request.parameter("registryAuthFrom") != nil }

    /// Whether the client has changed a spec that it read; a stack's deploy sends one without the build.
    private func isEdit(_ spec: ServiceSpec, of old: ServiceSpec) -> Bool {
        guard spec.task.container?.image == old.task.container?.image,
            spec.annotations.labels[ServiceLabel.image]
                == old.annotations.labels[ServiceLabel.image]
        else { return false }
        return isUpdateCommand || spec.task.container?.showsBuild == false
            || spec.task.container?.build != nil
            || old.task.container?.build == nil && spec.mode != old.mode
    }

    func isScaling(_ spec: ServiceSpec, _ old: Service?) -> Bool {
        old.map { spec.mode != $0.spec.mode && isEdit(spec, of: $0.spec) } ?? false
    }

    private func occasion(of spec: ServiceSpec, after old: Service?) -> BuildChoice.Occasion {
        guard let old, isEdit(spec, of: old.spec), var container = spec.task.container else {
            return .deploy
        }
        var same = spec
        container.builds = old.spec.task.container?.builds ?? []
        container.registryAuth = old.spec.task.container?.registryAuth
        same.task.runtime = .container(container)
        if same == old.spec { return isUpdateCommand ? .deploy : .edit }
        same.task.placement = old.spec.task.placement
        return spec.mode != old.spec.mode || same.task == old.spec.task ? .edit : .replacement
    }

    /// Records the choice in the spec; returns what to tell the user, and what else to log.
    func settle(
        _ spec: inout ServiceSpec,
        after old: Service?
    ) throws(DockerFault) -> (notes: [String], commands: [Command]) {
        // Only with the build is it known whether the tasks are replaced.
        defer {
            let isDeploy = spec.annotations.labels[ProjectDefaults.marker] != nil
            spec.settleDefaults(after: old)
            if isDeploy { call.state.settlePlacement(of: &spec, after: old) }
        }
        guard var container = spec.task.container, call.request.parameter("rollback") != "previous"
        else { return ([], []) }
        defer { spec.task.runtime = .container(container) }
        let known =
            old?.spec.task.container?.image == container.image
            ? old?.spec.annotations.pulledBuilds ?? [] : []
        spec.annotations.pulledBuilds = known.isEmpty ? call.node.image?.pulledBuilds ?? [] : known
        let label = spec.annotations.labels[ServiceLabel.image]
        let policy = label.flatMap(BuildChoice.Policy.init)
        if label != nil, policy == nil {
            throw SpecReview.invalid(
                ServiceLabel.image,
                "it is neither local nor pull",
                example: "local"
            )
        }
        let (name, own, occasion) = (
            ImageName(container.image), call.node.image ?? ManagerImage(.missing),
            occasion(of: spec, after: old)
        )
        let choice = BuildChoice(
            occasion,
            policy,
            for: container,
            after: old,
            own: own,
            in: call.state
        )
        container.builds = []
        switch choice.outcome {
        case .refuse(let isPassing): throw DockerFault(isPassing ? 503 : 400, choice.notes.joined())
        case .pull(let reference):
            // `--no-resolve-image` drops the digest on purpose.
            if isUpdateCommand, own.registryDigest != nil { break }
            if reference != container.image {
                spec.task.placement?.platforms = old?.spec.task.placement?.platforms ?? []
            }
            container.image = reference
        case .keep(let builds), .take(let builds):
            // `docker` has added both for an image of the same name at a registry.
            if name.digest != nil { spec.task.placement?.platforms = [] }
            (container.image, container.builds) = (name.tagged, builds)
            guard builds == own.builds else { break }
            return (choice.notes, [.offerBuild(builds[0].digest, created: own.created)])
        }
        return (choice.notes, [])
    }
}
