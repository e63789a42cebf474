import Agent
import Base
import DataPlane
import DockerWire
import HTTPAPI
import JSONWire
import LinuxSystem
import Logging
import Manager
import Overlay
import RaftNode
import SwarmCore

/// This node's part in a swarm: founds, continues and leaves one.
actor SwarmService {
    /// What the service needs of the configuration.
    struct Settings: Sendable {
        var folder: SwarmFolder
        /// Where containers get their secrets and configs from.
        var runtimeDirectory: String
        /// The name that `docker node ls` shows.
        var nodeName: String
        /// The container engine's socket; nil if this node runs no tasks.
        var engineSocket: String?
        var overlay: Board<Configuration.Overlay>
        /// Where managers listen, unless a command says it.
        var listen: SocketEndpoint?
        /// The address that other nodes use; nil to choose one.
        var advertise: SocketEndpoint?
        /// Whether to create a swarm at the start, unless the node is in one.
        var begins: Bool
        /// Keys of the configuration that a swarm decides about itself.
        var conflicts: [String]
    }

    let settings: Settings
    let loop: ControlLoop
    let gossip: GossipControl
    let logger: Logger
    let machine: DockerNode.Machine
    let engineLink: EngineLink
    /// For the node's own manager, whose port needs it.
    let session = Late<ManagerSession>()
    private(set) var membership: SwarmMembership?
    /// Nil unless this node is a manager.
    var office: Office?
    private var work: Task<Void, Never>?
    /// What the node does instead of taking part: it founds, joins, leaves, or cannot begin.
    var pending: String?
    /// The manager that this node is once its files are unlocked.
    var locked: SwarmFolder.Member?
    /// Why a node with a manager's certificate is no manager yet.
    var problem: String?
    /// The swarm's root as nodes report theirs; OpenSSL needs longer to read it than a request.
    private var authority: (cluster: Shared<Cluster>, root: NodeDescription.TLS?)?

    /// A manager and its work.
    struct Office {
        let manager: SwarmManager
        let work: Task<Void, Never>
    }

    init(_ settings: Settings, loop: ControlLoop, gossip: GossipControl, logger: Logger) {
        self.settings = settings
        self.loop = loop
        self.gossip = gossip
        self.logger = logger
        machine = MachineFacts.read(name: settings.nodeName)
        engineLink = EngineLink(socketPath: settings.engineSocket, machine: machine)
    }

    var manager: SwarmManager? { office?.manager }
    nonisolated var engineSocket: String? { settings.engineSocket }

    // MARK: Start and end of the daemon

    /// Continues the swarm that this node is in, if any.
    ///
    /// A swarm that cannot be continued does not keep the daemon from answering names; `docker
    /// info` has the reason.
    func begin() async {
        do {
            if let member = try settings.folder.member()?.atOwnAddress {
                if member.isLocked {
                    locked = member
                    return logger.warning("this manager waits for 'docker swarm unlock'")
                }
                try start(member, isNew: false)
                // So that the first command finds the swarm's state.
                if settings.folder.hasLog { await wait { manager != nil || problem != nil } }
                return
            }
        } catch {
            pending = "\(error)"
            logger.error("this node's swarm is not continued", metadata: ["why": "\(error)"])
            return
        }
        if !settings.begins { return }
        do {
            _ = try await found(NewSwarm())
        } catch {
            let why = (error as? DockerFault)?.message ?? "\(error)"
            logger.error("cluster.init: no swarm was created", metadata: ["why": "\(why)"])
        }
    }

    /// Ends this node's part; its containers live on.
    func end() async {
        work?.cancel()
        await work?.value
        work = nil
        await endManager()
        if let session = membership?.session { await Self.onThread { session.stop() } }
        session.set(nil)
        membership = nil
        problem = nil
    }

    /// Begins to take part in a swarm.
    ///
    /// `manager`: of a swarm that was just created. `isNew`: whether managers do not know yet what
    /// the node is.
    func start(
        _ member: SwarmFolder.Member,
        as manager: SwarmManager? = nil,
        isNew: Bool
    ) throws {
        let membership = try SwarmMembership(member, surroundings, isNew: isNew)
        self.membership = membership
        session.set(membership.session)
        if let manager { begin(manager) }
        work = Task {
            await withDiscardingTaskGroup { group in
                group.addTask { await membership.run() }
                group.addTask { await self.follow(membership.session) }
            }
        }
    }

    private var surroundings: SwarmMembership.Surroundings {
        SwarmMembership.Surroundings(
            engineSocket: settings.engineSocket,
            engineLink: engineLink,
            overlay: settings.overlay,
            machine: machine,
            loop: loop,
            gossip: gossip,
            folder: settings.folder,
            runtimeDirectory: settings.runtimeDirectory,
            logger: logger
        )
    }

    /// Runs code that waits for the disk outside of Swift's own threads.
    static func onThread<Value: Sendable>(
        _ body: @escaping @Sendable () -> Value
    ) async -> Value {
        await withCheckedContinuation { continuation in
            do throws(SystemError) {
                _ = try PinnedThread(name: "waggle-swarm") {
                    continuation.resume(returning: body())
                }
            } catch {
                continuation.resume(returning: body())
            }
        }
    }

    // MARK: What this node knows

    /// For `DockerAPI`.
    func node() async -> DockerNode {
        var node = DockerNode()
        let engine = await engineLink.look()
        node.machine = machine
        node.hiddenLabel = ContainerLabel.network
        node.machine.engineVersion = engine.version
        node.machine.engineProblem = engine.problem
        node.machine.engineHeaders = engine.features
        guard let membership else {
            if let pending {
                node.membership = .pending(pending)
            } else if let locked {
                node.membership = .locked
                node.address = locked.host.map { "\($0)" } ?? locked.address
            }
            return node
        }
        node.containerPorts = await membership.plainContainers?.ports ?? [:]
        node.taskProblem = membership.problem ?? ""
        node.networkWarnings = membership.plane.warnings.map { "\($0)" }
        let member = membership.member
        node.id = member.identity.node
        node.address = membership.address
        node.authority = authority(of: manager?.state.cluster)
        let orders = membership.session.orders.value
        if let manager, manager.failure == nil, !manager.hasState {
            node.membership = .pending("this manager has not received the swarm's state yet")
        } else if let manager, manager.failure == nil {
            node.membership = .manager
            node.managers = manager.members
            node.problem = orders.removal ?? manager.problem ?? ""
        } else if membership.session.identity.value.role == .manager {
            // What a manager knew when it failed may be wrong by now.
            let failure = manager?.failure.map { "\($0)" }
            node.membership = .pending(failure ?? problem ?? "the manager is being prepared")
        } else {
            node.membership = orders.removal.map { .pending($0) } ?? .worker
            node.managers = (orders.swarm?.managers ?? []).map { other in
                DockerNode.Manager(
                    id: other.node,
                    address: other.address,
                    isLeader: false,
                    isReachable: orders.trouble == nil
                )
            }
            node.problem = orders.trouble ?? ""
        }
        return node
    }

    private func authority(of cluster: Shared<Cluster>?) -> NodeDescription.TLS? {
        guard let cluster else { return nil }
        if let authority, authority.cluster === cluster { return authority.root }
        let root = try? NodeDescription.TLS(cluster.value.rootCA)
        authority = (cluster, root)
        return root
    }

    // MARK: Orders

    /// The output of a service's or a task's containers.
    func logs(_ request: LogRequest) -> APIAnswer {
        guard let membership, let manager else {
            return .whole(.failure(503, "this node is not a swarm manager"))
        }
        return SwarmLogs(manager: manager, agent: membership.agent, request: request).answer
    }

    func execute(_ order: SwarmOrder) async -> DockerReply {
        do {
            switch order {
            case .start(let new): return .json(.string("\(try await found(new))"))
            case .join(let join): try await self.join(join)
            case .leave: try await leave()
            case .update(let update): return try await renewKeys(update)
            case .unlock(let key): try await unlock(with: key)
            }
            return DockerReply()
        } catch let fault as DockerFault {
            return .failure(fault)
        } catch {
            return .failure(DockerFault(500, "\(error)"))
        }
    }
}
