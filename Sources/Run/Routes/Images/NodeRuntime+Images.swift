import NodeRuntime
import Agent
import DockerWire
import SwarmCore
import Transfers

extension NodeRuntime {
    /// The answer to a request's `ImageQuestion`.
    func image(
        for request: DockerRequest,
        in state: ClusterState
    ) async throws(DockerFault) -> ManagerImage? {
        guard request.method == "POST", let parts, manager != nil,
            let engine = parts.agent?.engine, let question = ImageQuestion(request, in: state)
        else { return nil }
        return try await parts.images.answer(question, auth: request.registryAuth, engine)
    }

    /// Protects the manager's build before the commands that use it are proposed.
    func hold(_ image: ManagerImage?, for commands: [Command]) async throws(DockerFault) {
        guard let builds = image?.builds, !builds.isEmpty, let parts,
            let engine = parts.agent?.engine
        else { return }
        switch commands.first {
        case .createService(_, let spec), .updateService(_, _, let spec):
            if let container = spec.task.container, container.builds == builds {
                try await parts.images.hold(container, tags: image?.tags ?? [], engine)
            }
        default: break
        }
    }
}
