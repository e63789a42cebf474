import JSONWire
import Synchronization
import LinuxSystem
package import Agent
package import ClusterPort
import DockerWire
import SwarmCore
import Waiting

/// A node's end of the leader's calls about local builds; the leader passes the data on.
///
///     source                                  target
///     Order -> the build's layers             Order with the layers -> how many it has
///     that number -> archive without them     archive -> true
package struct ImageCall: Sendable {
    enum Order: Codable {
        case survey(ImageCourier.Survey)
        case send(build: ImageBuild)
        case receive(build: ImageBuild, name: String, source: String, layers: [String])
    }

    let call: IncomingCall
    let store: ImageStore
    let engine: EngineClient

    /// Answers one call.
    package static func serve(
        _ call: IncomingCall,
        _ store: ImageStore,
        _ engine: EngineClient
    ) async throws {
        try await call.accept()
        let end = ImageCall(call: call, store: store, engine: engine)
        switch try await call.readMessage() as Order {
        case .survey(let survey):
            try await call.writeMessage(try await store.survey(survey, engine))
        case .send(let build): try await end.send(build)
        case .receive(let build, let name, let source, let layers):
            try await end.receive(build, named: name, from: source, layers: layers)
        }
    }

    private func send(_ build: ImageBuild) async throws {
        try await ImageSource(store, engine).send(build) { layers in
            try await call.writeMessage(layers)
            return try await call.readMessage()
        } to: {
            try await call.write($0)
        }
        try await call.finishReply()
    }

    private func receive(
        _ build: ImageBuild,
        named name: String,
        from source: String,
        layers: [String]
    )
        async throws
    {
        let tag = ImageStore.tag(of: build, named: name)
        defer { store.notes.change { $0.progress[build.digest] = nil } }
        func show(_ status: BuildStatus) {
            store.notes.change { $0.progress[build.digest] = status }
        }
        store.keeper.withLock { $0.hold(build, at: Clock.now()) }
        show(.copying(source: source, bytes: 0))
        let base = try await store.base(for: layers, engine)
        try await call.writeMessage(base.count)
        do {
            try await engine.load { write in
                let own = try await pass(write) {
                    show(.copying(source: source, bytes: $0))
                }
                guard own.digest == build.digest else {
                    throw CallFailure.refused("the image that arrived is another one")
                }
                show(.unpacking)
                try await write(try await complete(own, on: base, tag: tag, write))
            }
            guard try await engine.image(tag)?.layers == layers else {
                throw CallFailure.refused("the engine has loaded another image")
            }
        } catch {
            // In a task of its own, since this one may be cancelled.
            await Task { try? await engine.delete("/images/\(tag)?noprune=1") }.value
            throw error
        }
        store.notes.change { $0.obstacles[build.digest] = nil }
        try await call.writeMessage(true)
    }

    /// Passes the source's files to the engine; `progress` gets the number of bytes once a second.
    private func pass(
        _ write: ([UInt8]) async throws -> Void,
        progress: (Int) -> Void
    )
        async throws -> ImageArchive.Contents
    {
        var (archive, bytes) = (ImageArchive(.number("new")), 0)
        // The engine stores the archive and then unpacks it, and no source may fill the disk.
        let free = [engine.settings.dataRoot, engine.settings.imageRoot].compactMap {
            try? DiskSpace(of: engine.settings.root.ownPath(of: $0)).usable
        }
        let limit = (free.min() ?? 64 << 30) / 2
        var next = ContinuousClock.now + .seconds(1)
        while let part = try await call.read() {
            let passed = try archive.read(part)
            if !passed.isEmpty { try await write(passed) }
            bytes += part.count
            guard bytes <= limit else {
                throw CallFailure.refused(
                    "no space left: the image has more than \(limit >> 20) MiB, which is half of the free space"
                )
            }
            if .now < next { continue }
            next = .now + .seconds(1)
            progress(bytes)
        }
        return try archive.contents()
    }

    /// Returns the archive's end; an engine that wants all layers gets the others from itself.
    private func complete(
        _ own: ImageArchive.Contents,
        on base: (id: String, count: Int),
        tag: String,
        _ write: ([UInt8]) async throws -> Void
    ) async throws -> [UInt8] {
        var known = [String?](repeating: "known", count: base.count)
        if base.count > 0, !engine.loadsPartially {
            known = Array(
                try await engine.save(base.id, .number("old"), to: write).layers.prefix(base.count)
            )
        }
        let layers = own.layers.indices.compactMap { place in
            own.layers[place] ?? (place < known.count ? known[place] : nil)
        }
        guard layers.count == own.layers.count else {
            throw CallFailure.refused("the archive lacks a layer")
        }
        return ImageArchive.ending(configuration: own.configuration, layers: layers, tag: tag)
    }
}
