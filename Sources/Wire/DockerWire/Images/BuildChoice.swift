import JSONWire
package import SwarmCore

/// What a manager has to find out about its own image before it answers a request.
package struct ImageQuestion: Hashable, Sendable {
    /// The spec's image.
    package let name: ImageName
    /// Whether the label `waggle.image=local` is set.
    package let isLocal: Bool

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
            spec.annotations.labels[ServiceLabel.image] != "pull",
            !BuildChoice(call: call).isScaling(spec, old)
        else { return nil }
        (name, isLocal) = (ImageName(image), spec.annotations.labels[ServiceLabel.image] == "local")
    }
}

/// The image that a manager's engine has under the name in an `ImageQuestion`.
package enum ManagerImage: Hashable, Sendable {
    /// It came from its registry or was pushed there, and nodes pull it.
    case pulled
    /// The spec has a digest, which is not this image's.
    case other
    case local(ImageBuild)
    /// The engine is connected, and has not answered in time.
    case unknown
}

extension ContainerSpec {
    /// Whether the API shows the build among the labels, which programs compare with their own.
    ///
    /// A stack needs it: only by that label does `docker service scale` differ from a deploy.
    var showsBuild: Bool { labels["com.docker.stack.namespace"] != nil }
}

/// Decides which local build a spec gets.
struct BuildChoice {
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

    /// An edit keeps the build, unless it replaces the tasks anyway or only names the image again.
    private func keepsBuild(_ spec: ServiceSpec, _ old: Service) -> Bool {
        guard isEdit(spec, of: old.spec), var container = spec.task.container else { return false }
        var same = spec
        container.build = old.spec.task.container?.build
        container.registryAuth = old.spec.task.container?.registryAuth
        same.task.runtime = .container(container)
        if same == old.spec { return !isUpdateCommand }
        same.task.placement = old.spec.task.placement
        return spec.mode != old.spec.mode || same.task == old.spec.task
    }

    /// Records the build in the spec, and returns what to tell the user.
    func settle(_ spec: inout ServiceSpec, after old: Service?) throws(DockerFault) -> [String] {
        guard var container = spec.task.container, call.request.parameter("rollback") != "previous"
        else { return [] }
        defer { spec.task.runtime = .container(container) }
        let policy = spec.annotations.labels[ServiceLabel.image]
        guard [nil, "local", "pull"].contains(policy) else {
            throw SpecReview.invalid(
                ServiceLabel.image,
                "it is neither local nor pull",
                example: "local"
            )
        }
        if let old, keepsBuild(spec, old) {
            container.build = old.spec.task.container?.build
            return []
        }
        let (name, given) = (ImageName(container.image), container.build)
        container.build = nil
        if policy == "pull" { return [] }
        if name.digest != nil, policy == nil {
            return call.node.image != .other
                ? []
                : [
                    "this manager's own \(name.tagged) is another image than the registry's, which "
                        + "the tasks get; push it, or add the label \(ServiceLabel.image)=local"
                ]
        }
        if call.node.image == .unknown {
            let why =
                "this manager's engine does not answer, so it cannot tell whether \(name.tagged) "
                + "is a local build"
            // Only a name that the service pulls already is safe to pull.
            if policy == nil, let own = old?.spec.task.container, own.image == container.image,
                own.build == nil
            {
                return [why + "; nodes go on pulling it"]
            }
            throw DockerFault(
                503,
                why
                    + "; try again, use another manager, or add the label \(ServiceLabel.image)=pull"
            )
        }
        var build = call.node.image == nil ? recorded(name, old) ?? given : nil
        if case .local(let own)? = call.node.image { build = own }
        guard let build else {
            if policy == nil { return [] }
            throw DockerFault(
                400,
                "\(ServiceLabel.image)=local: this manager has no image \(name.tagged); build or load it here"
            )
        }
        if let older = olderManager {
            let why = "cannot copy \(name.tagged) to other nodes: upgrade Waggle on \(older) first"
            if policy == nil { return [why] }
            throw DockerFault(409, why)
        }
        // `docker` has added both for an image of the same name at a registry.
        if name.digest != nil { spec.task.placement?.platforms = [] }
        (container.image, container.build) = (name.tagged, build)
        return [
            call.node.image == nil
                ? "this manager has no \(name.tagged); keeping its local build \(build.shortDigest)"
                : "using the local build \(build.shortDigest) of \(name.tagged); nodes copy it from each other"
        ]
    }

    /// The service's own build of this name, or else that of the service that changed last.
    private func recorded(_ name: ImageName, _ old: Service?) -> ImageBuild? {
        func build(of service: Service?) -> ImageBuild? {
            guard let container = service?.spec.task.container, let build = container.build else {
                return nil
            }
            return ImageName(container.image).key == name.key ? build : nil
        }
        return build(of: old)
            ?? build(
                of: call.state.allServices.filter { build(of: $0) != nil }
                    .max { $0.meta.updatedAt < $1.meta.updatedAt }
            )
    }

    /// As a leader it would give the tasks to nodes that pull the name.
    private var olderManager: String? {
        call.review.possibleLeaders.first {
            $0.id != call.node.id && $0.description != nil && $0.level < .images
        }?.hostname
    }
}
