package import Agent
import Base
import LinuxSystem
package import SwarmCore
import Synchronization
import Waiting

extension ImageStore {
    /// Gets an image by `pull`, or else as a copy of one of its builds; returns the engine's name for it.
    ///
    /// Throws: `TaskNotReady` while the copy is on its way.
    package func reference(
        for spec: ContainerSpec,
        orCopyOf builds: [ImageBuild],
        _ engine: EngineClient,
        pull: () async throws -> Void
    ) async throws -> String {
        guard let build = builds.best(for: Array(architectures.prefix(1))) else {
            try await pull()
            return spec.image
        }
        if try await engine.image(spec.image) != nil { return spec.image }
        if let name = try await reference(to: build, named: spec.image, engine) { return name }
        switch pulls.withLock({ $0.action(for: build, at: Clock.now()) }) {
        case .reject(let error): throw TaskRefusal(description: error)
        case .wait(let error): throw waiting(for: build, after: error)
        case .pull:
            do {
                try await pull()
                return spec.image
            } catch {
                try Task.checkCancellation()
                pulls.withLock { $0.fail(build, "\(error)", at: Clock.now()) }
                throw waiting(for: build, after: "\(error)")
            }
        }
    }

    private func waiting(for build: ImageBuild, after error: String) -> TaskNotReady {
        TaskNotReady(
            "\(notes.value[build]?.description ?? "waiting for a copy from another node"); the pull has failed: \(error)"
        )
    }
}
