import Base
import DockerWire
import LinuxSystem
import Logging
import Manager
import SwarmCore

/// `docker swarm init --force-new-cluster`.
extension SwarmService {
    /// Time for the manager to lead alone.
    private static let aloneMilliseconds: UInt64 = 10_000

    /// Continues the swarm with this manager alone, after the others were lost.
    ///
    /// Those that come back are workers; they can be promoted again.
    func continueAlone(_ new: NewSwarm) async throws -> NodeID {
        guard var member = try settings.folder.member(), member.isManager, settings.folder.hasLog
        else {
            throw DockerFault(
                503,
                "This node is not a swarm manager, so it cannot continue a swarm."
            )
        }
        if member.isLocked {
            throw DockerFault(503, "The swarm is locked; use \"docker swarm unlock\" first.")
        }
        let address = try SwarmAddress.choose(
            advertise: new.advertiseAddress,
            listen: new.listenAddress,
            configured: SocketEndpoint(member.address)
        )
        member.address = "\(address)"
        member.dataPath = try SwarmAddress.dataPath(new.dataPathAddress) ?? member.dataPath
        pending = "the swarm continues with this manager alone"
        defer { pending = nil }
        await end()
        do {
            let (log, key) = (settings.folder.log, settings.folder.unlockKey.value)
            let (_, kept) = try await Self.onThread {
                Result { try ClusterRecovery.recover(log, unlockKey: key, isForced: true) }
            }.get()
            logger.info("the log of all managers is kept", metadata: ["at": "\(kept ?? "")"])
            try settings.folder.write(member)
        } catch {
            try start(member, isNew: false)
            throw error
        }
        try start(member, isNew: false)
        await wait(milliseconds: Self.aloneMilliseconds) {
            guard let manager, manager.isLeading else { return false }
            // The new identity of the log changes the other managers' versions.
            return manager.state.cluster?.value.consensus == manager.log.consensus
        }
        guard let manager, manager.isLeading else { throw DockerFault.noLeader }
        let own = member.identity.node
        let others = manager.state.allNodes.filter {
            $0.id != own && $0.spec.desiredRole == .manager
        }
        let commands = others.map { node in
            var spec = node.spec
            spec.desiredRole = .worker
            return Command.updateNode(node.id, node.meta.version, spec)
        }
        if !commands.isEmpty { _ = try await manager.apply(commands) }
        return own
    }
}
