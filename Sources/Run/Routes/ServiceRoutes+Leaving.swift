import NodeRuntime
import NodeStore
import Waiting
import Base
package import DockerWire
package import HTTPAPI
package import JSONWire
import LinuxSystem
import Node
import OpenSSL
import SwarmCore
import Transfers

/// What the commands that leave Waggle ask of the daemon; none of it needs a leader.
extension ServiceRoutes {
    /// What `waggle import save` needs beyond Docker's API.
    package func export(withSecrets: Bool, to peer: APIPeer?) async throws(DockerFault) -> JSONValue
    {
        if withSecrets { try Self.checkRoot(peer) }
        return try await state(isWriting: false).export(
            withSecrets: withSecrets,
            tag: ImageStore.tag
        )
    }

    /// What `waggle setup --undo --unpark` needs for its roll call, and to stop this node's tasks.
    package func departure(to peer: APIPeer?) async throws(DockerFault) -> JSONValue {
        try Self.checkRoot(peer)
        if await swarm.node().membership == .locked {
            throw DockerFault(503, "this node is locked; run 'docker swarm unlock'")
        }
        let assignment = swarm.containers.assignment
        var grace: JSONValue = [:]
        for task in assignment.allTasks where task.isLive && !task.isAttachment {
            grace[task.serviceSlot.service] = .integer(
                task.template.value.spec.container?.stopGracePeriod?.components.seconds ?? 10
            )
        }
        let peers = swarm.member == nil ? [] : assignment.peers.map(\.value)
        return [
            "nodes": .array(
                peers.map { ["address": .string($0.address), "name": .string($0.name)] }
            ),
            "address": .optional(swarm.member?.tunnel.map { "\($0)" }),
            "keys": .array(
                (swarm.parts?.node.orders.value.swarm?.keys ?? []).map { key in
                    let bytes = key.key
                    return .base64(SHA256.hash(bytes.span))
                }
            ),
            "graceSeconds": grace, "isManager": .bool(swarm.manager != nil),
            "unlockKey": .optional(swarm.manager?.state.unlockKeyText),
            "stateDirectory": .string(swarm.settings.folder.stateDirectory),
        ]
    }

    private static func checkRoot(_ peer: APIPeer?) throws(DockerFault) {
        guard [0, Host.userID].contains(peer?.userID) else {
            throw DockerFault(403, "permission denied: only root gets the swarm's secrets")
        }
    }
}
