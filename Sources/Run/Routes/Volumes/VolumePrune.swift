import Base
import Node
import NodeRuntime
import Agent
import DockerWire
import HTTPAPI
import JSONWire
import LinuxSystem
import Logging
import SwarmCore
import Transfers
import Waiting

extension NodeRuntime {
    /// Answers `docker volume prune` if the engine has a volume to keep; nil if it has none.
    ///
    /// The engine's filters know no names, so the other volumes are removed one by one.
    func pruneVolumes(_ request: ClientRequest) async throws -> DockerReply? {
        if await node().membership == .inactive { return nil }
        let filter = try VolumePruneFilter(request.docker)

        guard let engine = parts?.agent?.engine else {
            throw DockerFault(
                503,
                "cannot tell which volumes the swarm's services use; try again once 'waggle status' shows no problem"
            )
        }
        let sources =
            await manager?.current(isWriting: false)?.volumeSources
            ?? parts?.node.orders.value.swarm?.listedVolumes
        let names = sources.map(VolumeNames.init)
        let all = try await engine.volumes().filter(\.isPlain)
        let kept = await onThread {
            Set(
                all.filter { volume in
                    let sighting = (try? volume.sighting()) ?? VolumeSighting(volume.name)
                    // Without a list from the leader, any volume with a name or a mark may be a service's.
                    return names?.spares(sighting) ?? (!volume.isAnonymous || sighting.mark != nil)
                }.map(\.name)
            )
        }
        if kept.isEmpty { return nil }
        var (removed, spared, bytes) = ([String](), [String](), UInt64(0))
        for volume in try await engine.volumes(["dangling": ["true"]])
        where volume.isPlain && filter.admits(volume.labels) {
            if kept.contains(volume.name) {
                spared.append(volume.name)
            } else if all.contains(where: { $0.name == volume.name }) {
                let size = await onThread { try? FileTree(volume.path).measure().bytes }
                guard
                    (try? await engine.delete("/volumes/" + Percent.encode(volume.name)))
                        != nil
                else { continue }
                removed.append(volume.name)
                bytes &+= size ?? 0
            }
        }
        if !spared.isEmpty {
            logger.info(
                "a prune has kept volumes of services",
                metadata: ["volumes": "\(spared.joined(separator: ","))"]
            )
        }
        let notes = spared.sorted().map {
            "(kept \($0), which a service \(names == nil ? "may use" : "uses"))"
        }
        // The `docker` command prints nothing but that list.
        let isCommand = request.http.header("User-Agent")?.hasPrefix("Docker-Client/") == true
        return .json([
            "VolumesDeleted": .strings(removed + (isCommand ? notes : [])),
            "SpaceReclaimed": .integer(bytes), "VolumesKept": .strings(spared.sorted()),
        ])
    }
}

extension LocalVolume {
    fileprivate var isAnonymous: Bool { name.utf8.count == 64 && name.allSatisfy(\.isHexDigit) }
}
