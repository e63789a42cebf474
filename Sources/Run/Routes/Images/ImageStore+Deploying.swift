import Agent
import DockerWire
import SwarmCore
import Waiting

/// What a deploy learns of the manager's own image.
extension ImageStore {
    /// A manager whose engine hangs still takes the changes that do not depend on its images.
    private static let lookTimeout = Duration.seconds(5)

    /// Returns nil if the engine has no such image.
    ///
    /// Throws: `DockerFault` if a local image cannot be read, so that its name is not pulled.
    func answer(
        _ question: ImageQuestion,
        auth: String?,
        _ engine: EngineClient
    )
        async throws(DockerFault) -> ManagerImage?
    {
        let name = question.name
        let answer = await withTimeout(Self.lookTimeout) { () -> EngineImage?? in
            .some(try? await engine.image(name.tagged))
        }
        guard let answer else { return .unknown }
        guard let image = answer, ImageBuild.digest(in: image.id) != nil else { return nil }
        if !question.isLocal {
            if let digest = name.digest {
                return image.digests.contains { $0.digest == digest } ? .pulled : .other
            }
            if await isPulled(image, as: name, auth: auth, engine) { return .pulled }
        }
        do {
            return ImageBuild(
                configuration: try await configuration(of: image.id, engine),
                architecture: image.architecture,
                layers: image.layers
            ).map { .local($0) }
        } catch {
            throw DockerFault(
                500,
                "cannot read this manager's image \(name.tagged): \(error); build it again"
            )
        }
    }

    private func isPulled(
        _ image: EngineImage,
        as name: ImageName,
        auth: String?,
        _ engine: EngineClient
    ) async -> Bool {
        guard image.digests.contains(where: { $0.repository == name.repository }) else {
            return false
        }
        // The other stores give every image a digest. podman keeps what it has built under `localhost`.
        if engine.loadsPartially { return true }
        if engine.isPodman, name.repository.hasPrefix("localhost/") { return false }
        return await engine.registryMayHave(name.tagged, auth: auth)
    }
}

extension LocalNode {
    /// The answer to a request's `ImageQuestion`.
    func image(
        for request: DockerRequest,
        in state: ClusterState
    ) async throws(DockerFault) -> ManagerImage? {
        guard request.method == "POST", case let parts = running, parts.manager != nil,
            let engine = parts.agent?.engine, let question = ImageQuestion(request, in: state)
        else { return nil }
        return try await parts.images?.answer(question, auth: request.registryAuth, engine)
    }
}
