package import Agent
package import DockerWire
import LinuxSystem
package import SwarmCore
import Synchronization
import Waiting

/// What a deploy learns of the manager's own image.
extension ImageStore {
    /// A manager whose engine hangs still takes the changes that do not depend on its images.
    private static let lookTimeout = Duration.seconds(5)

    /// Reads the manager's image; no registry has a say in its origin.
    ///
    /// Throws: `DockerFault` if a local image cannot be read, so that its name is not pulled.
    package func answer(
        _ question: ImageQuestion,
        auth: String?,
        _ engine: EngineClient
    ) async throws(DockerFault) -> ManagerImage {
        if question.isScaling {
            return await withTimeout(.seconds(1)) { try? await self.read(question, engine) }
                ?? ManagerImage(.silent)
        }
        do {
            var own = try await read(question, engine)
            if question.needsPulledBuilds, own.origin != .silent, let digest = question.name.digest,
                let image = try? await engine.image("\(question.name.tagged)@\(digest)")
            {
                // Nodes can still pull an image that cannot be exported.
                own.pulledBuilds = (try? await builds(of: image, engine)) ?? []
            }
            if question.lacksDigest, !question.isLocal, own.origin != .silent {
                own.registryDigest = await engine.registryDigest(
                    of: question.name.tagged,
                    auth: auth ?? question.storedAuth
                )
            }
            return own
        } catch let fault as DockerFault {
            throw fault
        } catch {
            throw DockerFault(
                500,
                "cannot read this manager's image \(question.name.tagged): \(error); build it again"
            )
        }
    }

    /// Whether the manager's image of this name is known to be in its registry.
    package func isFromRegistry(_ name: ImageName, _ engine: EngineClient) async throws -> Bool {
        guard let image = try await engine.image(name.tagged) else { return false }
        return [.registry, .traced].contains(try await origin(of: image, as: name, engine))
    }

    private func read(
        _ question: ImageQuestion,
        _ engine: EngineClient
    ) async throws -> ManagerImage {
        let name = question.name
        let answer = await withTimeout(Self.lookTimeout) { () -> EngineImage?? in
            do throws(EngineFault) { return .some(try await engine.image(name.tagged)) } catch {
                // The swarm's own rules refuse an invalid name.
                return error.status == 400 || "\(error)".contains("invalid reference")
                    ? .some(nil) : nil
            }
        }
        guard let answer else { return ManagerImage(.silent) }
        guard let image = answer, ImageBuild.digest(in: image.id) != nil else {
            return ManagerImage(.missing)
        }
        if !question.isLocal, let digest = name.digest {
            return ManagerImage(
                image.digests.contains { $0.digest == digest } ? .registry : .unknown
            )
        }
        let origin = try await origin(of: image, as: name, engine)
        let builds = try await builds(of: image, engine)
        guard builds.isEmpty else {
            var own = ManagerImage(origin, builds, created: image.created)
            own.tags = image.tags
            return own
        }
        if question.isLocal {
            throw DockerFault(
                409,
                "the engine cannot export \(name.tagged), since it lacks the file of a layer, so other nodes cannot get it; use the name by which you have pulled the image"
            )
        }
        let isPulled = [.registry, .traced].contains(origin)
        return ManagerImage(isPulled ? .registry : .missing, [], created: image.created)
    }

    private func builds(of image: EngineImage, _ engine: EngineClient) async throws -> [ImageBuild]
    {
        var builds: [ImageBuild] = []
        for variant in [nil] + image.variants {
            var own = image
            if variant != nil, let other = try await engine.image(image.id, variant: variant) {
                own = other
            }
            let digest = try await configuration(of: image.id, variant: variant, engine)
            if let build = ImageBuild(
                configuration: digest,
                architecture: own.architecture,
                layers: own.layers
            ) {
                builds.append(build)
            }
        }
        return builds
    }

    private func origin(
        of image: EngineImage,
        as name: ImageName,
        _ engine: EngineClient
    ) async throws -> ManagerImage.Origin {
        guard image.digests.contains(where: { $0.repository == name.repository }) else {
            return .built
        }
        // The other stores give every image a digest. podman keeps what it has built under `localhost`.
        if engine.loadsPartially { return .registry }
        if engine.isPodman { return name.repository.hasPrefix("localhost/") ? .built : .unknown }
        let transfer = await withTimeout(Self.lookTimeout) {
            try? await engine.lastTransfer(of: name, id: image.id)
        }
        if transfer?.isLoad == true { return .built }
        if await engine.pullSources(of: image.id).contains(where: {
            ImageName($0).repository == name.repository
        }) {
            return transfer == nil ? .traced : .registry
        }
        var parts = name.repository.split(separator: "/")
        if let host = parts.first { parts[0] = host.prefix { $0 != ":" } }
        let sources = try await scan(image.id, after: transfer?.time ?? 0, engine).sources
        if sources.contains(where: { ImageName($0).repository == parts.joined(separator: "/") }) {
            return transfer == nil ? .traced : .registry
        }
        // It is not known since when the store names the sources of an image.
        return engine.version >= APIVersion(1, 48) ? .built : .unknown
    }

    /// Gives the builds of a spec Waggle's tag, so that neither the next build nor a prune removes them.
    ///
    /// `tags`: those that their image has just had.
    package func hold(
        _ spec: ContainerSpec,
        tags: [String],
        _ engine: EngineClient
    ) async throws(DockerFault) {
        do {
            for build in spec.builds {
                let tag = Self.tag(of: build, named: spec.image)
                // A clean-up may be removing the tag of an unused one.
                let isHeld = tags.contains(tag) && spares(tag: tag)
                keeper.withLock { $0.hold(build, at: Clock.now()) }
                if isHeld { continue }
                try await engine.tag(
                    try await find(build, engine) ?? "sha256:\(build.digest)",
                    as: tag
                )
            }
        } catch {
            throw DockerFault(
                503,
                "cannot keep this manager's build of \(spec.image): \(error); deploy again"
            )
        }
    }
}
