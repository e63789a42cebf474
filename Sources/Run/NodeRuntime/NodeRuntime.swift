package import Base
import Tasks
import Agent
import ClusterPort
import DataPlane
package import DockerWire
import HTTPAPI
import JSONWire
import LinuxSystem
package import Logging
import Manager
package import Node
import Overlay
package import SwarmCore
package import Synchronization
import Waiting

/// This node's part in a swarm, for the daemon and its routes.
package final class NodeRuntime: Sendable {
    package let settings: NodeSettings
    package let machine: any Machine
    package let logger: Logger
    package let driver: NodeDriver
    package let restarts = Mutex(ProjectRestarts())
    /// The swarm's root as nodes report theirs; OpenSSL needs longer to read it than a request.
    private let authority = Mutex<(cluster: Shared<Cluster>, root: NodeDescription.TLS?)?>(nil)

    /// Starts the node's thread; it enters no swarm before `begin`.
    package init(_ settings: NodeSettings, machine: any Machine, logger: Logger) throws {
        (self.settings, self.machine, self.logger) = (settings, machine, logger)
        driver = try NodeDriver(settings, machine: machine, logger: logger)
    }

    package var zone: ZoneService { driver.sources.zone }
    package var checks: CheckResults { driver.sources.checks }
    package var engine: EngineLink { settings.engine }
    /// Nil unless a manager runs here.
    package var manager: SwarmManager? { driver.status.manager }
    /// Nil outside of a swarm.
    package var member: Member? { driver.status.phase.activeMember }
    /// Nil outside of a swarm; a reader that keeps them keeps their descriptors open.
    package var parts: NodeParts? { driver.status.parts }
    /// Nil outside of a swarm.
    package var paths: PathMonitor? { parts == nil ? nil : machine.paths }

    /// Headers added to every response.
    package var headers: [DockerReply.Header] {
        var node = DockerNode()
        node.machine = settings.facts
        node.machine.apiVersion = engine.versions.upperBound
        return DockerAPI.headers(node)
    }

    /// A manager knows all tasks, and a worker its own.
    package func task(named name: TaskName) -> SwarmTask? {
        if let state = manager?.state { return name.task(in: state) }
        return name.task(among: containers.assignment.allTasks) { _ in settings.facts.name }
    }

    /// The destinations of the machine's routes now.
    package func routes() async -> [CIDR] {
        do {
            return try await machine.routedSubnets()
        } catch {
            logger.warning(
                "cannot read the machine's routes; a new network may overlap them",
                metadata: ["why": "\(error)"]
            )
            return []
        }
    }

    // MARK: Start and end of the daemon

    /// Continues the swarm that this node is in; `createsSwarm`: or creates one.
    package func begin(createsSwarm: Bool) async {
        do throws(NodeFault) {
            try await driver.run(.start)
            if createsSwarm, case .inactive = driver.status.phase {
                try await driver.run(.create(NewSwarm()))
            }
        } catch {
            logger.error(
                "cluster.init: no swarm was created",
                metadata: ["why": "\(error)"]
            )
        }
    }

    /// Ends this node's part; its containers keep running.
    package func end() async {
        // It is only refused after an earlier one.
        try? await driver.run(.stop)
    }

    // MARK: What this node knows

    /// Everything that is wrong on this node, each once.
    ///
    /// `isThorough`: whether to read the machine's routes now; otherwise they may be ten seconds old.
    package func problems(isThorough: Bool = false) async -> [Problem] {
        let observed = await driver.sources.observe(driver.status, isThorough: isThorough)
        return driver.status.problems.list(with: observed.filter { $0.service == nil })
            + (manager?.state.problems ?? [])
    }

    /// For the descriptions of this node's containers.
    package var containers: LocalContainers {
        var containers = LocalContainers()
        guard let parts else { return containers }
        containers.assignment = parts.node.orders.value.assignment ?? Assignment()
        containers.standalone = parts.node.containers.standalone.byContainer
        return containers
    }

    /// For `DockerAPI`.
    package func node() async -> DockerNode {
        let engine = await engine.look()
        var node = membership()
        node.machine.engineVersion = engine.version
        node.machine.engineProblem = engine.problem?.description ?? ""
        node.machine.engineHeaders = engine.features
        return node
    }

    /// The same without a question to the engine.
    func membership() -> DockerNode {
        var node = DockerNode()
        node.machine = settings.facts
        node.containers = containers
        node.zoneFile = MachineFacts.zoneFile
        let status = driver.status
        let orders = status.parts?.node.orders.value ?? NodeOrders()
        if let member = status.phase.activeMember {
            node.id = member.id
            node.address = member.host.map { "\($0)" } ?? member.address
            node.taskProblem = status.parts?.obstacle?.cause.description ?? ""
        }
        let obstacle = status.phase.obstacle(
            removal: orders.removal,
            failure: status.failure,
            manager: status.manager?.view
        )
        if let obstacle { node.membership = .pending("\(obstacle)") }
        switch status.phase {
        case .locked(let member, _):
            node.membership = .locked
            node.address = member.host.map { "\($0)" } ?? member.address
        case .worker:
            if obstacle == nil { node.membership = .worker }
            node.managers = (orders.swarm?.managers ?? []).map { other in
                .init(
                    id: other.node,
                    address: other.address,
                    isLeader: false,
                    isReachable: orders.trouble == nil
                )
            }
            node.problem = (orders.trouble ?? status.failure)?.description ?? ""
        case .manager:
            guard obstacle == nil, let manager = status.manager else { break }
            (node.membership, node.managers) = (.manager, manager.members)
            node.problem =
                (orders.removal ?? manager.exclusion ?? status.failure)?.description ?? ""
            node.authority = manager.state.cluster.flatMap(root)
        default: break
        }
        return node
    }

    private func root(of cluster: Shared<Cluster>) -> NodeDescription.TLS? {
        authority.withLock { known in
            if known?.cluster !== cluster {
                known = (cluster, try? NodeDescription.TLS(cluster.value.rootCA))
            }
            return known?.root
        }
    }

    // MARK: Orders

    /// Creates, joins, changes or leaves a swarm.
    package func execute(_ order: SwarmOrder) async -> DockerReply {
        do {
            switch order {
            case .start(let new):
                try await driver.run(new.continuesAlone ? .recover(new) : .create(new))
                return .json(.string("\(driver.status.phase.activeMember?.id ?? .none)"))
            case .join(let join): try await driver.run(.join(join))
            case .leave(let isForced): try await driver.run(.leave(isForced: isForced))
            case .unlock(let key): try await driver.run(.unlock(key))
            case .update(let update): try await renewKeys(update)
            }
            return DockerReply()
        } catch {
            return .failure(error as? DockerFault ?? DockerFault(NodeFault(error)))
        }
    }

    /// Replaces the root certificate, join tokens or the unlock key, together with the swarm's spec.
    private func renewKeys(_ update: UpdateSwarm) async throws {
        guard let cluster = driver.state?.cluster?.value else { throw DockerFault.noLeader }
        if let manager, let hold = UpgradeHold(manager.state, on: manager.node) {
            throw DockerFault(hold)
        }
        var keys = ClusterKeys(version: update.version)
        keys.spec = update.spec
        var root = cluster.rootCA
        if let new = update.newRoot {
            do throws(RootFault) {
                try root.beginRotation(
                    to: new.certificate,
                    key: new.key,
                    at: Clock.unixSeconds()
                )
            } catch { throw DockerFault(400, "\(error)") }
        }
        keys.rootCA = root.renewed(
            worker: update.replacesWorkerToken,
            manager: update.replacesManagerToken
        )
        if !update.spec.locksManagers {
            keys.unlockKeys = []
        } else if update.replacesUnlockKey || cluster.unlockKey == nil {
            keys.unlockKeys = [.unlocking()]
        }
        let results = try await driver.apply([.setKeys(keys)])
        if let refusal = results.refusals.first { throw DockerFault(refusal.rejection) }
        try await driver.run(.awaitLock(results.version))
    }
}
