import HTTPClient
package import Agent
import Base
import FoundationEssentials
import JSONWire
import LinuxSystem
import SwarmCore
import Synchronization
import Waiting

/// Keeps a node's `PulledImages` in a file, and removes images while the engine's disk is filling.
package final class ImageCollector: Sendable {
    private let path: String?
    private let images: Watched<PulledImages>
    /// The repositories that are being pulled; the events of these pulls are no user's.
    private let pulling = Mutex<[String]>([])

    /// `folder`: the node's folder `cluster`; without one, it remembers nothing across a restart.
    init(in folder: String?) {
        path = folder.map { $0 + "/pulled-images" }
        let bytes = path.flatMap { try? TextFile.bytes(path: $0, bytesMax: 16 << 20) }
        images = Watched((try? PulledImages(callBytes: bytes ?? [])) ?? PulledImages())
    }

    private static var now: Int64 { Int64(Date.now.timeIntervalSince1970 * 1e9) }

    /// Runs `pull`, and notes the image that the name has afterwards.
    package func record(
        _ name: String,
        _ engine: EngineClient,
        pull: () async throws -> Void
    ) async throws {
        let repository = ImageName(name).repository
        pulling.withLock { $0.append(repository) }
        defer {
            pulling.withLock { all in _ = all.firstIndex(of: repository).map { all.remove(at: $0) }
            }
        }
        let present = name.contains("@") ? try? await engine.image(name) : nil
        // The pull may only add a name to an image that a user has brought.
        let before = present != nil ? nil : try? await engine.images().map(\.id)
        try await pull()
        guard let image = present != nil ? present : try? await engine.image(name) else { return }
        let isNew = before?.contains(image.id) == false
        images.change { $0.note(image.listed, named: ImageName(name), isNew: isNew, at: Self.now) }
    }

    /// Whether it has images, and the disk is filling.
    func isFull(_ engine: EngineClient) -> Bool {
        guard !images.value.records.isEmpty else { return false }
        let settings = engine.settings
        return ([settings.dataRoot] + (settings.hasContainerdStore ? [settings.imageRoot] : []))
            .contains {
                guard let space = try? DiskSpace(of: settings.root.ownPath(of: $0)) else {
                    return false
                }
                return (space.total - space.free) / UInt64(PulledImages.fullPercent) > space.total
                    / 100
            }
    }

    /// Removes images until the disk has room; `needed`: the names that the swarm has.
    func collect(sparing needed: [String], _ engine: EngineClient) async throws {
        let start = Self.now
        let listed = try await engine.images().map(\.listed)
        images.change { $0.follow(listed, at: start) }
        let used = Set(try await engine.allContainers().compactMap { $0["ImageID"]?.stringValue })
        func removable() -> [String] {
            images.value.removable(among: listed, needed: needed, used: used, at: start)
        }
        // Again for each, since a task or a user may have taken it meanwhile.
        for id in removable() where isFull(engine) && removable().contains(id) {
            // Without force, the engine refuses if a container has it.
            guard (try? await engine.delete("/images/\(id)")) != nil else { continue }
            images.change { $0.release(id, at: .max) }
        }
    }

    /// Stores each change, and follows what users do with the images, until its task is cancelled.
    func run(_ engine: @Sendable () -> EngineClient?) async {
        async let stored: Void = store()
        let filters: JSONValue = ["type": ["image"], "event": ["pull", "tag", "load", "import"]]
        // The engine repeats its last events, which covers a restart of the daemon.
        while await images.values().first(where: { !$0.records.isEmpty }) != nil {
            if let engine = engine(),
                let call = try? await engine.open(
                    "GET",
                    "/events?since=1&filters=" + Percent.encode("\(filters)")
                ).call
            {
                defer { call.close() }
                var lines = JSONLines(call)
                while let event = try? await lines.next() { await follow(event, engine) }
            }
            // Nothing announces that the engine is back.
            guard (try? await Task.sleep(for: .seconds(1))) != nil else { break }
        }
        await stored
    }

    private func follow(_ event: JSONValue, _ engine: EngineClient) async {
        let (subject, name) = (
            event["Actor"]?["ID"]?.stringValue ?? "",
            event["Actor"]?["Attributes"]?["name"]?.stringValue ?? ""
        )
        let isOwn =
            event["Action"] == "pull"
            && pulling.withLock { $0.contains(ImageName(name).repository) }
        guard !isOwn, !name.hasPrefix(ImageBuild.tagPrefix), let time = event["timeNano"]?.intValue,
            let id = try? await engine.image(subject == "" ? name : subject)?.id
        else { return }
        images.change { $0.release(id, at: Int64(time)) }
    }

    private func store() async {
        var stored = images.value
        for await new in images.values() where new != stored {
            // After a failure, an image stays that could have gone; the next change tries again.
            guard let path,
                (try? await onThread({ try DurableFile.replace(path, with: new.callBytes + [0x0a]) }
                )) != nil
            else { continue }
            stored = new
        }
    }
}

extension EngineImage {
    fileprivate var listed: PulledImages.Listed {
        // containerd's store lists a pull by digest among the tags.
        let names = tags.filter { !$0.hasPrefix("<none>") }.map(ImageName.init)
        return .init(id: id, tags: names.filter { $0.digest == nil }, digests: digests + names)
    }
}
