import Base
import HTTPClient
import LinuxSystem
package import Agent
import DockerWire
import JSONWire
package import SwarmCore
import Synchronization
import Waiting

/// The local builds in a node's container engine.
///
/// Each build of a service has a tag of Waggle's, also on its builder. Other images are only read.
package final class ImageStore: Sendable {
    /// What is known of an image's id.
    private struct Facts {
        var layers: [String]?
        /// The digests of the configurations of its variants.
        var configurations: Set<String> = []
        /// By variant, with the time of the last push or pull before each.
        var scans: [String?: (contents: ImageArchive.Contents, after: Int)] = [:]
    }

    /// What the tasks that wait for a build show, by digest.
    struct Notes: Sendable {
        var obstacles: [String: BuildStatus] = [:]
        var progress: [String: BuildStatus] = [:]
        /// The builds that the node's description has a note for, and whether it has each.
        var awaited: [ImageBuild: Bool] = [:]
        /// The images of the builds in use, and how often one of them has lost a tag.
        var usedIDs: Set<String> = []
        var losses = 0
        var isFull = false

        subscript(build: ImageBuild) -> BuildStatus? {
            progress[build.digest] ?? obstacles[build.digest]
        }
    }

    let notes = Watched(Notes())
    let keeper = Mutex(BuildKeeper())
    let pulls = Mutex(PullFallback())
    private let platform: Platform
    private let facts = Mutex<[String: Facts]>([:])
    private let names = Mutex<[String]>([])

    /// The images that are pulled.
    package let collector: ImageCollector

    /// Creates the store of a node with that platform; `folder` is its folder `cluster`.
    package init(platform: Platform, folder: String? = nil) {
        (self.platform, collector) = (platform, ImageCollector(in: folder))
    }

    /// Lets the leader know, by a survey, when the engine's disk begins to fill.
    package func checkDisk(_ engine: EngineClient) {
        guard case let isFull = collector.isFull(engine), isFull != notes.value.isFull else {
            return
        }
        notes.change { ($0.isFull, $0.losses) = (isFull, $0.losses + (isFull ? 1 : 0)) }
    }

    /// Adds what the scheduler has to know of the node's images.
    package func describe(_ description: inout NodeDescription) {
        description.ownImages = names.withLock { $0 }
        let notes = notes.value
        (description.architectures, description.lostImages) = (architectures, notes.losses)
        for (build, isPresent) in notes.awaited {
            description[note: build] = isPresent ? .present : notes[build]
        }
    }

    /// The tag of a copy, such as `waggle.invalid/myapp:DIGEST`.
    package static func tag(of build: ImageBuild, named name: String) -> String {
        let last = ImageName(name).repository.split(separator: "/").last ?? ""
        let words = last.prefix(64).split { !($0.isASCII && ($0.isLowercase || $0.isNumber)) }
        return
            "\(ImageBuild.tagPrefix)\(words.isEmpty ? "image" : words.joined(separator: "-")):\(build.digest)"
    }

    /// The digest in the tag of a copy; nil for any other tag.
    private static func digest(inTag tag: String) -> String? {
        tag.hasPrefix(ImageBuild.tagPrefix)
            ? ImageBuild.digest(in: "sha256:\(tag.split(separator: ":").last ?? "")") : nil
    }

    var architectures: [String] { Architectures.runnable(on: platform.architecture) }

    /// Whether a prune has to keep an image with this tag.
    package func spares(tag: String) -> Bool {
        Self.digest(inTag: tag).map { digest in keeper.withLock { $0.spares(digest) } } ?? false
    }

    /// Whether the engine's own prune could hit a build that is arriving.
    package var expectsCopies: Bool { keeper.withLock { $0.expectsCopies } }

    // MARK: Finding builds

    /// The name by which a task's container gets its build.
    ///
    /// Throws: `TaskNotReady` until the node has it.
    package func reference(for spec: ContainerSpec, _ engine: EngineClient) async throws -> String {
        guard let first = spec.build else { return spec.image }
        if spec.builds.best(for: [platform.architecture]) == nil,
            try await hasOwn(spec.image, engine)
        {
            return spec.image
        }
        guard let build = spec.builds.best(for: architectures) else {
            throw TaskRefusal(
                description: "the build of \(spec.image) is for \(first.architecture); "
                    + "build it on this node too"
            )
        }
        // Never the spec's name, which the next build may take at any time.
        if let name = try await reference(to: build, named: spec.image, engine) { return name }
        let note = notes.value[build]
        // The engine is asked again when there is news, and once a second.
        _ = await notes.first(within: .seconds(1)) { $0[build] == note ? nil : true }
        throw TaskNotReady(
            notes.value[build]?.description
                ?? "waiting for a copy of \(spec.image) from another node"
        )
    }

    /// Nil until the node has all of the build.
    func reference(
        to build: ImageBuild,
        named name: String,
        _ engine: EngineClient
    ) async throws -> String? {
        guard notes.value.progress[build.digest] == nil, let id = try await find(build, engine)
        else { return nil }
        let tag = Self.tag(of: build, named: name)
        return try await engine.image(tag) == nil ? id : tag
    }

    private func hasOwn(_ name: String, _ engine: EngineClient) async throws -> Bool {
        (try await engine.image(name))?.architecture == platform.architecture
    }

    /// The id of the image that is this build; `listed`: the engine's images, if they are known.
    func find(
        _ build: ImageBuild,
        _ engine: EngineClient,
        among listed: [EngineImage]? = nil
    )
        async throws -> String?
    {
        let id = "sha256:\(build.digest)"
        guard engine.settings.hasContainerdStore else {
            if let listed { return listed.first { $0.id == id }?.id }
            return try await engine.image(id)?.id
        }
        var all = listed ?? []
        if listed == nil { all = try await engine.images() }
        if let copy = all.first(where: { $0.tags.map(Self.digest).contains(build.digest) }) {
            return copy.id
        }
        let scanned = facts.withLock { facts in
            all.first {
                facts[$0.id]?.configurations.contains(build.digest) == true
            }
        }
        if let scanned { return scanned.id }
        // One image that cannot be read must not hide the others.
        for image in all
        where ImageBuild.mark(of: await layers(of: image.id, engine)) == build.lastLayer {
            if (try? await configuration(of: image.id, engine)) == id { return image.id }
        }
        return nil
    }

    /// The digest of an image's configuration, after `sha256:`.
    func configuration(
        of id: String,
        variant: String? = nil,
        _ engine: EngineClient
    ) async throws -> String {
        guard engine.settings.hasContainerdStore else { return id }
        var digest = await engine.storedConfiguration(of: id, variant: variant) ?? ""
        if digest == "" { digest = try await scan(id, variant: variant, engine).digest }
        facts.withLock { _ = $0[id, default: Facts()].configurations.insert(digest) }
        return "sha256:\(digest)"
    }

    /// Reads an image's archive for what the API does not show; again only after a push or a pull.
    func scan(
        _ id: String,
        variant: String? = nil,
        after time: Int = 0,
        _ engine: EngineClient
    ) async throws -> ImageArchive.Contents {
        if let known = facts.withLock({ $0[id]?.scans[variant] }), known.after >= time {
            return known.contents
        }
        let contents = try await engine.save(id, .scan, variant: variant)
        facts.withLock { $0[id, default: Facts()].scans[variant] = (contents, time) }
        return contents
    }

    private func layers(of id: String, _ engine: EngineClient) async -> [String] {
        if let known = facts.withLock({ $0[id]?.layers }) { return known }
        let layers = (try? await engine.image(id))?.layers
        facts.withLock { $0[id, default: Facts()].layers = layers }
        return layers ?? []
    }

    /// The image that has most of these layers from the lowest up, and their number.
    func base(for layers: [String], _ engine: EngineClient) async throws -> (id: String, count: Int)
    {
        var best = (id: "", count: 0)
        for image in try await engine.images() {
            let own = await self.layers(of: image.id, engine)
            let count = Array(zip(own, layers).prefix { $0 == $1 }).count
            if count > best.count { best = (image.id, count) }
        }
        return best
    }

    // MARK: Surveys

    /// Tags the builds in use, removes those that have expired, and returns which the node has.
    func survey(
        _ order: ImageCourier.Survey,
        _ engine: EngineClient
    ) async throws -> ImageCourier.Stock {
        pulls.withLock { $0.take(order) }
        notes.change { $0.obstacles = order.obstacles }
        let listed = try await engine.images()
        let ids = Set(listed.map(\.id))
        facts.withLock { all in all = all.filter { ids.contains($0.key) } }
        var (found, own) = ([String: String](), Set<String>())
        let tagged = Set(listed.flatMap(\.tags).compactMap(Self.digest))
        for build in order.builds where notes.value.progress[build.digest] == nil {
            guard let id = try await find(build, engine, among: listed) else { continue }
            found[build.digest] = id
            // An earlier version has deployed it, or a user has removed the tag.
            if !tagged.contains(build.digest) {
                try? await engine.tag(
                    id,
                    as: Self.tag(of: build, named: order.names?[build.digest] ?? "")
                )
            }
        }
        for name in order.foreignNames where (try? await hasOwn(name, engine)) == true {
            own.insert(name)
        }
        names.withLock { $0 = own.sorted() }
        let awaited = order.awaited.prefix(100).map { ($0, found[$0.digest] != nil) }
        notes.change { ($0.awaited, $0.usedIDs) = (Dictionary(awaited) { $1 }, Set(found.values)) }
        await cleanUp(listed, order, engine)
        if let needed = order.images { try await collector.collect(sparing: needed, engine) }
        checkDisk(engine)
        return ImageCourier.Stock(
            digests: Set(found.keys),
            hasLeftovers: !tagged.isSubset(of: found.keys),
            isFull: notes.value.isFull
        )
    }

    private func cleanUp(
        _ listed: [EngineImage],
        _ order: ImageCourier.Survey,
        _ engine: EngineClient
    ) async {
        var all: [BuildKeeper.Held: (tag: String, image: EngineImage)] = [:]
        for image in listed {
            for tag in image.tags {
                guard let digest = Self.digest(inTag: tag) else { continue }
                all[
                    .init(
                        digest: digest,
                        name: ImageName(tag).repository,
                        created: Int(image.created.nanoseconds / 1_000_000_000)
                    )
                ] = (tag, image)
            }
        }
        for held in keeper.withLock({ $0.expired(among: Array(all.keys), order, at: Clock.now()) })
        {
            // A deploy may have taken it meanwhile. After a failure, the next survey tries again.
            if let (tag, image) = all[held], !spares(tag: tag) {
                try? await remove(tag, of: image, engine)
            }
        }
    }

    /// Follows what users do with builds and pulled images at the engine's socket, until its task is cancelled.
    package func watch(_ engine: @escaping @Sendable () -> EngineClient?) async {
        async let collecting: Void = collector.run(engine)
        await countLosses(engine)
        await collecting
    }

    private func countLosses(_ engine: @Sendable () -> EngineClient?) async {
        let filters = Percent.encode("\(["type": ["image"]] as JSONValue)")
        // After the events have ended, the next survey opens them again.
        for await notes in notes.values() where !notes.usedIDs.isEmpty {
            guard let call = try? await engine()?.open("GET", "/events?filters=" + filters).call
            else { continue }
            defer { call.close() }
            var lines = JSONLines(call)
            while let event = try? await lines.next() {
                let id = "sha256:" + (event["Actor"]?["ID"]?.stringValue ?? "").suffix(64)
                guard ["untag", "delete", "remove"].contains(event["Action"]),
                    self.notes.value.usedIDs.contains(id)
                else { continue }
                self.notes.change { $0.losses += 1 }
            }
        }
    }

    /// Removes a copy's tag, and with its last tag the image; throws while a container needs it.
    private func remove(_ tag: String, of image: EngineImage, _ engine: EngineClient) async throws {
        let users = (try await engine.get("/containers/json?all=1").arrayValue ?? []).filter {
            $0["ImageID"]?.stringValue == image.id
        }
        // Ended tasks keep their containers for their logs, which podman would remove too.
        let isForced =
            !engine.isPodman && !users.isEmpty
            && users.allSatisfy {
                $0["State"] == "exited" && $0["Labels"]?[ContainerLabel.task] != nil
            }
        try await engine.delete("/images/\(tag)?noprune=1&force=\(isForced)")
    }
}
