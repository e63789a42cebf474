import Transfers
import Agent
import Base
import DockerWire
import LinuxSystem
import Names
import Node
package import NodeRuntime
import NodeStore
import Overlay
import SwarmCore
import Tasks
import Waiting

/// Reads what `TaskWatch` and `MachineWatch` ask for, for as long as the daemon runs.
package struct NodeChecks {
    private static let period = Duration.seconds(5)

    private let swarm: NodeRuntime
    private var tasks = TaskWatch()
    private var watched: [String] = []
    /// The ports without their address, and when to look again.
    private var addresses: (problems: [Problem], due: Moment) = ([], .zero)
    /// These change only with a restart of the engine, and podman is slow to tell them.
    private var engine: (directory: String, pools: [GatewayChoice.Pool])?

    /// Runs until it is cancelled.
    package static func run(on swarm: NodeRuntime) async {
        var checks = NodeChecks(swarm: swarm)
        // Sockets and disks send no events; the sleep only throws when the task is cancelled.
        while (try? await Task.sleep(for: period)) != nil {
            await checks.checkTasks()
            await checks.checkMachine()
        }
    }

    private init(swarm: NodeRuntime) { self.swarm = swarm }

    private mutating func checkTasks() async {
        let orders = swarm.parts?.node.orders.value
        let (assignment, names) = (
            orders?.assignment ?? Assignment(), orders?.swarm?.askedNames ?? []
        )
        let failed = await swarm.machine.takeFailures(
            watching: names == watched
                ? nil
                : (names + [AskedName.host]).compactMap { try? DomainName(AskedName.name(in: $0)) }
        )
        watched = names
        if failed.hasServerFailure { swarm.checks.withMachine { $0.noteNeed(at: Clock.now()) } }
        tasks.note(failed.queries, among: names, in: assignment, at: Clock.now())
        let images = swarm.parts?.agent?.engine?.exposedPorts
        func exposed(_ task: SwarmTask) -> [String] {
            images?.of(container: task.status.container?.id ?? "") ?? []
        }
        if case let due = tasks.dueTasks(in: assignment, at: Clock.now(), exposed: exposed),
            !due.isEmpty
        {
            let ports = Dictionary(uniqueKeysWithValues: due.map { ($0.id, exposed($0)) })
            for (task, listeners) in zip(
                due,
                await Listeners.read(due, in: assignment, exposed: ports)
            ) {
                tasks.note(listeners, of: task, at: Clock.now())
            }
        }
        if addresses.due <= Clock.now() {
            let found =
                await PortAddresses(of: assignment.allTasks, in: assignment).problems()
                ?? addresses.problems
            addresses = (found, Clock.now().advanced(milliseconds: found.isEmpty ? 30_000 : 10_000))
        }
        swarm.checks.unreadServices = tasks.unreadServices
        swarm.checks.note(ofTasks: addresses.problems + tasks.problems)
    }

    private mutating func checkMachine() async {
        let isConnected = swarm.parts?.agent?.engine != nil
        if let parts = swarm.parts, let engine = parts.agent?.engine {
            parts.images.checkDisk(engine)
        }
        if !isConnected { engine = nil }
        guard swarm.checks.withMachine({ $0.isDue(at: Clock.now()) }) else { return }
        if isConnected, engine == nil, let directory = await swarm.engine.examine().directory {
            engine = (directory, await swarm.engine.addressPools())
        }
        let directories = [swarm.settings.folder.stateDirectory, engine?.directory].compactMap(
            \.self
        )
        var machine = await onThread { [swarm] in swarm.machine.readUsage(directories: directories)
        }
        let (checks, use) = (MachineChecks(swarm: swarm), await swarm.machine.upstreamUse())
        let hasDomains = await !swarm.machine.upstreams().domains.isEmpty
        if swarm.checks.withMachine({
            $0.wantsUpstreamProbes(
                isConfigured: use.isConfigured || hasDomains,
                failures: use.failures
            )
        }) {
            machine.upstreams = await checks.upstreams()
        }
        machine.known += engine.map { checks.engineFindings(pools: $0.pools) } ?? []
        await checks.explainDisks(of: &machine)
        checks.note(machine)
    }
}
