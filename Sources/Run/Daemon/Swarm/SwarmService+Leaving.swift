import Agent
import Base
import DataPlane
import DockerWire
import Logging
import Manager
import Overlay
import SwarmCore

/// `docker swarm leave`.
extension SwarmService {
    /// Time for the containers to be removed when the node leaves.
    private static let leaveMilliseconds = 60_000
    /// Time for the other managers to go on without this one.
    private static let demotionMilliseconds: UInt64 = 10_000
    /// The same while the container engine does not answer.
    private static let absentMilliseconds = 2_000

    /// Removes the swarm's containers, networks, names and state.
    ///
    /// Also for a swarm that cannot be continued, as far as its files tell which node this is.
    func leave() async throws {
        let node = membership?.member.identity.node
        let member = node ?? (try? settings.folder.member())?.identity.node
        if let manager { await giveUpPlace(manager) }
        pending = "the node leaves its swarm"
        defer { pending = nil }
        await membership?.plainContainers?.leaveSwarm()
        if let agent = membership?.agent { await clear(agent) }
        await membership?.session.leave()
        let own = membership?.plane
        await end()
        if let member {
            let folders = TaskFolders(of: member, in: settings.runtimeDirectory)
            let plane = own ?? SwarmMembership.plane(of: member)
            if own == nil { await clear(member, plane, folders) }
            do throws(OverlayProblem) {
                try await plane.removeAll()
            } catch {
                logger.warning("networks of the swarm are left", metadata: ["why": "\(error)"])
            }
            do {
                try folders.removeAll()
            } catch {
                logger.warning("secrets of the swarm are left", metadata: ["why": "\(error)"])
            }
        }
        await gossip.leave()
        try settings.folder.remove()
        locked = nil
        logger.info("left the swarm")
    }

    /// Makes the node a worker, so that the other managers do not wait for its votes.
    ///
    /// It stays a member if they would lose their majority; the user was warned.
    private func giveUpPlace(_ manager: SwarmManager) async {
        guard let node = membership?.member.identity.node, manager.state.managers.count > 1,
            let own = manager.state.node(node)
        else { return }
        var spec = own.spec
        spec.desiredRole = .worker
        let results = try? await manager.apply([.updateNode(node, own.meta.version, spec)])
        guard results?.refusals.isEmpty == true else { return }
        let identity = membership?.session.identity
        await wait(milliseconds: Self.demotionMilliseconds) {
            identity?.value.role == .worker || manager.state.node(node)?.reason?.code == .quorum
        }
    }

    /// Removes the containers of a node whose agent does not run.
    private func clear(
        _ node: NodeID,
        _ plane: DataPlane,
        _ folders: TaskFolders
    ) async {
        guard let socket = settings.engineSocket else { return }
        let agent = Agent(
            socketPath: socket,
            node: AgentNode(id: node, hostname: machine.name, platform: machine.platform),
            hooks: TaskLeftovers(loop: loop, plane: plane, folders: folders).hooks
        )
        let work = Task { await agent.run() }
        await clear(agent)
        work.cancel()
        await work.value
    }

    private func clear(_ agent: Agent) async {
        let isThere = (try? await engineLink.proxy(within: .seconds(1))) != nil
        let milliseconds = isThere ? Self.leaveMilliseconds : Self.absentMilliseconds
        if await agent.leave(timeoutMilliseconds: milliseconds) { return }
        logger.warning(
            "containers of the swarm are left",
            metadata: ["why": "\(agent.status.problem ?? "the container engine is slow")"]
        )
    }
}
