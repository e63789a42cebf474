import NodeRuntime
import DockerWire
import HTTPAPI
import JSONWire
import Manager
import SwarmCore
import Transfers

extension NodeRuntime {
    /// Answers `docker image prune --all` if the engine has or may get a build to keep; else nil.
    ///
    /// The engine's filters know no tags, so the other images are removed one by one.
    func pruneImages(_ request: ClientRequest, _ proxy: EngineProxy) async throws -> DockerReply? {
        guard await node().membership != .inactive,
            case let filter = try PruneFilter(request.docker, at: .now), filter.removesTagged
        else { return nil }
        // A locked node knows no specs, and keeps all builds.
        let store = parts?.images ?? ImageStore(platform: Platform())
        let listed = await proxy.call("GET", ["images", "json"], [.init("shared-size", "1")])
        guard let images = listed.json?.arrayValue else { return listed }
        let others = images.filter { !$0["RepoTags"].texts.contains(where: store.spares) }
        if others.count == images.count, !store.expectsCopies { return nil }
        let containers = await proxy.call("GET", ["containers", "json"], [.init("all", "1")])
        guard let used = containers.json?.arrayValue?.map({ $0["ImageID"] }) else {
            return containers
        }
        var (removed, bytes) = ([JSONValue](), 0)
        for image in others where !used.contains(image["Id"]) && filter.admits(container: image) {
            let names = (image["RepoTags"].texts + image["RepoDigests"].texts).filter {
                !$0.hasPrefix("<none>")
            }
            var lines: [JSONValue] = []
            for name in names.isEmpty ? [image["Id"]?.stringValue ?? ""] : names
            where !store.spares(tag: name) && !lines.contains(where: { $0["Deleted"] != nil }) {
                lines +=
                    await proxy.call(
                        "DELETE",
                        ["images"] + name.split(separator: "/").map { String($0) }
                    ).json?.arrayValue ?? []
            }
            removed += lines
            if lines.contains(where: { $0["Deleted"] != nil }) {
                bytes &+= max(
                    0,
                    (image["Size"]?.intValue ?? 0) &- max(0, image["SharedSize"]?.intValue ?? 0)
                )
            }
        }
        return .json([
            "ImagesDeleted": removed.isEmpty ? .null : .array(removed),
            "SpaceReclaimed": .integer(bytes),
        ])
    }
}
