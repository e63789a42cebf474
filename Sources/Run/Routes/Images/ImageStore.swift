package import Agent
import DockerWire
import JSONWire
package import SwarmCore
import Synchronization
import Waiting

/// The local builds in a node's container engine.
///
/// A copy from another node has a tag of its own, which is all that marks it. Other images are
/// only read.
package final class ImageStore: Sendable {
    /// No registry can have this name (RFC 6761), so nothing ever pulls a copy's tag.
    private static let copyPrefix = "waggle.invalid/"

    /// What never changes for an image's id.
    private struct Facts {
        var layers: [String]?
        var configuration: String?
    }

    /// What the tasks that wait for a build show, by digest.
    struct Notes: Sendable {
        var obstacles: [String: String] = [:]
        var progress: [String: String] = [:]
        /// The builds that the node's description has a note for, and whether it has each.
        var awaited: [ImageBuild: Bool] = [:]

        subscript(build: ImageBuild) -> String? {
            progress[build.digest] ?? obstacles[build.digest]
        }
    }

    let notes = Watched(Notes())
    private let platform: Platform
    private let facts = Mutex<[String: Facts]>([:])
    private let names = Mutex<[String]>([])

    /// `platform`: the node's own.
    package init(platform: Platform) { self.platform = platform }

    /// Adds what the scheduler has to know of the node's images.
    package func describe(_ description: inout NodeDescription) {
        description.ownImages = names.withLock { $0 }
        let notes = notes.value
        for (build, isPresent) in notes.awaited {
            description[note: build] = isPresent ? NodeDescription.buildIsPresent : notes[build]
        }
    }

    /// The tag of a copy, such as `waggle.invalid/myapp:DIGEST`.
    static func tag(of build: ImageBuild, named name: String) -> String {
        let last = ImageName(name).repository.split(separator: "/").last ?? ""
        let words = last.prefix(64).split { !($0.isASCII && ($0.isLowercase || $0.isNumber)) }
        return
            "\(copyPrefix)\(words.isEmpty ? "image" : words.joined(separator: "-")):\(build.digest)"
    }

    /// The digest in the tag of a copy; nil for any other tag.
    private static func digest(inTag tag: String) -> String? {
        tag.hasPrefix(copyPrefix)
            ? ImageBuild.digest(in: "sha256:\(tag.split(separator: ":").last ?? "")") : nil
    }

    // MARK: Finding builds

    /// The name by which a task's container gets its build.
    ///
    /// Throws: `AgentHooks.NotReady` until the node has it.
    package func reference(for spec: ContainerSpec, _ engine: EngineClient) async throws -> String {
        guard let build = spec.build else { return spec.image }
        guard build.runs(on: platform) else {
            if try await hasOwn(spec.image, engine) { return spec.image }
            throw AgentHooks.Refusal(
                description: "the build of \(spec.image) is for \(build.architecture); "
                    + "build it on this node too"
            )
        }
        // Never the spec's name, which the next build may take at any time.
        if notes.value.progress[build.digest] == nil, let id = try await find(build, engine) {
            let tag = Self.tag(of: build, named: spec.image)
            return try await engine.image(tag) == nil ? id : tag
        }
        let note = notes.value[build]
        // The engine is asked again when there is news, and once a second.
        _ = await notes.first(within: .seconds(1)) { $0[build] == note ? nil : true }
        throw AgentHooks.NotReady(
            notes.value[build] ?? "waiting for a copy of \(spec.image) from another node"
        )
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
        // One image that cannot be read must not hide the others.
        for image in all
        where ImageBuild.mark(of: await layers(of: image.id, engine)) == build.lastLayer {
            if (try? await configuration(of: image.id, engine)) == id { return image.id }
        }
        return nil
    }

    /// The digest of an image's configuration, after `sha256:`.
    func configuration(of id: String, _ engine: EngineClient) async throws -> String {
        guard engine.settings.hasContainerdStore else { return id }
        if let known = facts.withLock({ $0[id]?.configuration }) { return known }
        // The API shows it nowhere else.
        let digest = "sha256:\(try await engine.save(id, .scan).digest)"
        facts.withLock { $0[id, default: Facts()].configuration = digest }
        return digest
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

    /// Removes the copies of all other builds, and returns which of these the node has.
    func survey(_ order: ImageCall.Survey, _ engine: EngineClient) async throws -> ImageCall.Stock {
        notes.change { $0.obstacles = order.obstacles }
        let (listed, builds) = (
            try await engine.images(), order.builds.compactMap { ImageBuild($0) }
        )
        let (ids, used) = (Set(listed.map(\.id)), Set(builds.map(\.digest)))
        facts.withLock { all in all = all.filter { ids.contains($0.key) } }
        var (stock, own) = (ImageCall.Stock(), Set<String>())
        for build in builds where notes.value.progress[build.digest] == nil {
            if try await find(build, engine, among: listed) != nil {
                stock.digests.append(build.digest)
            }
        }
        for name in order.foreignNames where (try? await hasOwn(name, engine)) == true {
            own.insert(name)
        }
        names.withLock { $0 = own.sorted() }
        let awaited = order.awaited.compactMap { ImageBuild($0) }.prefix(100)
            .map { ($0, stock.digests.contains($0.digest)) }
        notes.change { $0.awaited = Dictionary(awaited) { first, _ in first } }
        for image in listed {
            for tag in image.tags where Self.digest(inTag: tag).map(used.contains) == false {
                if (try? await remove(tag, of: image, engine)) == nil { stock.hasLeftovers = true }
            }
        }
        return stock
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
