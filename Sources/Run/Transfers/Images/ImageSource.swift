package import Agent
import ClusterPort
import DockerWire
import SwarmCore

/// Reads a local build from this node's engine for another node.
package struct ImageSource: Sendable {
    private let store: ImageStore
    private let engine: EngineClient

    /// Takes the node's images and its engine.
    package init(_ store: ImageStore, _ engine: EngineClient) {
        (self.store, self.engine) = (store, engine)
    }

    /// Gives `write` the build's archive without the layers that the other node has.
    ///
    /// `known` gets the build's layers, and returns how many of them that node has.
    func send(
        _ build: ImageBuild,
        known: ([String]) async throws -> Int,
        to write: ([UInt8]) async throws -> Void
    ) async throws {
        guard let id = try await store.find(build, engine), let whole = try await engine.image(id),
            case let variant = whole.variants.first(where: { $0 == build.architecture }),
            let image = try await engine.image(id, variant: variant)
        else { throw CallFailure.refused("it does not have the image any more") }
        let count = max(0, try await known(image.layers))
        var names = image.layers.map { ImageBuild.digest(in: $0) ?? $0 }
        if count > 0, !engine.namesLayersByDigest {
            names = try await engine.save(id, .scan, variant: variant).layers.map { $0 ?? "" }
        }
        // A layer may occur twice.
        let leftOut = Set(names.prefix(count)).subtracting(names.dropFirst(count) + [""])
        try await engine.save(
            id,
            .filter { name in leftOut.contains { name.contains($0) } },
            variant: variant,
            to: write
        )
        try await write(TarWriter.trailer)
    }
}
