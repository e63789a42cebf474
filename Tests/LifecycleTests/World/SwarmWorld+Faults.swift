import Base
import Node
import SwarmCore

@testable import Simulation

/// Users and faults.
extension SwarmWorld {
    // MARK: Users

    /// Makes the first machine a manager, or starts the only one.
    func createSwarm() {
        guard plan.managers == 1 else {
            command(.create(NewSwarm()), on: 0)
            return schedule(.request, at: now.advanced(milliseconds: 1_000))
        }
        logs.current = ModelLog.identity
        logs.histories[ModelLog.identity] = SwarmHistory(
            origin: ModelLog.identity,
            newest: firstState
        )
        managers[0].store = ClusterStore(firstState)
        startManager()
        let (cluster, networks) = newSwarm()
        propose([.createCluster(cluster)] + networks, .user, by: managers[0])
    }

    func createServices() {
        for number in 1...plan.services {
            guard let id = ServiceID("service-\(number)") else { continue }
            var spec = ServiceSpec()
            spec.annotations.name = "service-\(number)"
            spec.mode = .replicated(replicas: plan.replicas)
            spec.task.networks = [NetworkAttachmentConfig(target: "front")]
            var container = ContainerSpec()
            container.image = "app:1"
            spec.task.runtime = .container(container)
            if number == 1 { spec.endpoint = Self.endpoint(port: 8_080) }
            extras.label(&spec)
            submit([.createService(id, spec)])
            if number == 1, extras.hasSchedule { createJob(like: spec) }
        }
    }

    /// Proposes a user's commands through any manager.
    func submit(_ commands: [Command], through chosen: SwarmManager? = nil) {
        guard plan.managers > 1 else { return propose(commands, .user, by: managers[0]) }
        guard let manager = chosen ?? generator.pick(current.filter(\.isUp)),
            let id = ConfigID("request-\(logs.requestCount)")
        else { return }
        var spec = ConfigSpec()
        spec.annotations.name = "\(id)"
        spec.data = [1]
        propose([.createConfig(id, spec)] + commands, .request(id), by: manager)
    }

    /// Writes through any manager, and again later.
    func request() {
        let pause = generator.within(100...1_000)
        schedule(.request, at: now.advanced(milliseconds: pause))
        if !checks.isQuiet { submit([]) }
    }

    private func updateService() {
        guard
            let service = generator.pick(state.allServices.filter { $0.name.hasPrefix("service-") })
        else {
            return
        }
        var spec = service.spec
        if generator.isLucky(percent: 25) {
            let port = generator.within(8_080...8_084)
            spec.endpoint = spec.hasIngressPort ? nil : Self.endpoint(port: UInt32(port))
        } else if generator.isLucky(percent: 50) {
            let least: UInt64 = extras.hasOrder && service.name == SwarmExtras.awaited ? 1 : 0
            spec.mode = .replicated(replicas: generator.within(least...(2 * plan.replicas)))
        } else {
            var container = ContainerSpec()
            container.image = "app:\(generator.below(1_000))"
            spec.task.runtime = .container(container)
        }
        extras.label(&spec)
        submit([.updateService(service.id, service.meta.version, spec)])
    }

    /// Promotes or demotes a node, so that the number of managers stays about the same.
    private func changeDesiredRole(_ place: Int) {
        guard let node = machines[place].node.flatMap({ state.node($0) }) else { return }
        // A promoted node that is too old for the swarm replaces no manager.
        let tooOld = machines.filter { $0.rules < state.rulesVersion }
        let count = state.allNodes.count { other in
            other.spec.desiredRole == .manager && !tooOld.contains { $0.node == other.id }
        }
        let isManager = node.spec.desiredRole == .manager
        guard isManager ? count >= plan.managers : count <= plan.managers else { return }
        submit([node.update(role: isManager ? .worker : .manager)])
    }

    private static func endpoint(port: UInt32) -> EndpointSpec {
        var endpoint = EndpointSpec()
        endpoint.ports = [PortConfig(target: 80, published: port)]
        return endpoint
    }

    func remove(_ node: NodeID) {
        guard checks.steadySince != nil else { return }
        let end = Timestamp(nanoseconds: .max)
        submit([.removeNode(node, isForced: true, blacklistUntil: end)])
    }

    // MARK: Faults

    /// Lets a random fault happen, and the next one later.
    func strike() {
        if checks.isQuiet { return }
        let pause = generator.within(0...(2 * plan.faultMilliseconds))
        schedule(.fault, at: now.advanced(milliseconds: pause))
        guard let fault = generator.pick(SwarmPlan.faults(managers: plan.managers)) else { return }
        let longest: UInt64 = generator.pick([2_000, 20_000, 60_000]) ?? 0
        let duration = generator.within(longest / 10...longest)
        let place = Int(generator.below(UInt32(plan.nodes)))
        // The leader above all.
        let isLeader = plan.managers > 1 && generator.isLucky(percent: 40)
        strike(fault, isLeader ? leadingPlace ?? place : place, for: duration)
    }

    /// `place`: counts the machines from 0.
    func strike(_ fault: SwarmFault, _ place: Int, for milliseconds: UInt64) {
        let machine = machines[place]
        let wasWhole = missing == nil
        let away = machines.count { $0.awaySince != nil }
        switch fault {
        case .update, .role:
            guard checks.steadySince != nil else { return }
            if fault == .update { updateService() } else { changeDesiredRole(place) }
        case .manager:
            guard managers[0].isUp else { return }
            stopManager()
        case .disk: machine.faults.insert(.disk)
        default:
            guard machine.awaySince == nil, away * 2 < machines.count else { return }
            if fault != .reset {
                machine.awaySince = now
                machine.faults = [fault]
            }
            machine.replaced = []
        }
        note("\(fault.rawValue) \(machine.name) for \(milliseconds) ms")
        figures[fault.rawValue, default: 0] += 1
        checks.faults += 1
        switch fault {
        case .update, .manager, .cut, .mute, .disk, .role: break
        case .kill:
            killDaemon(place)
            if extras.hasMixedVersions { machine.version = .current }
        case .crash:
            killDaemon(place)
            machine.engine.crash()
        case .reset:
            guard let id = machine.daemon?.link, let link = links.open[id] else { return }
            closeManagerSide(id, "connection reset by peer")
            return tell(.closed(id), managers[link.manager])
        case .remove:
            guard let node = machine.node else { break }
            let pause = generator.within(0...milliseconds)
            schedule(.removal(node), at: now.advanced(milliseconds: pause))
        }
        if wasWhole, machine.awaySince != nil {
            let limit = now.advanced(milliseconds: SwarmChecks.takeoverMilliseconds)
            schedule(.takeover(faults: checks.faults), at: limit)
        }
        if fault == .update || fault == .role { return }
        let end = now.advanced(milliseconds: milliseconds)
        schedule(.recovery(fault, place), at: end)
    }

    func end(_ fault: SwarmFault, _ place: Int) {
        switch fault {
        case .manager: restoreManager()
        case .disk: machines[place].faults.remove(.disk)
        default: restore(place)
        }
    }

    func restoreManager() {
        if plan.managers > 1 || managers[0].isUp { return }
        note("the manager is back")
        checks.faults += 1
        startManager()
    }

    /// Ends what keeps a node from its work.
    func restore(_ place: Int) {
        let machine = machines[place]
        machine.faults.remove(.disk)
        guard let began = machine.awaySince else { return }
        note("\(machine.name) is back")
        checks.faults += 1
        machine.faults = []
        machine.awaySince = nil
        machine.backSince = now
        let milliseconds = now.milliseconds(since: began)
        // Other nodes may have connections to one that does not know itself to be isolated.
        if machine.isIsolated || !machine.isDaemonUp { noteReplaced(machine) }
        release(place, after: milliseconds)
        startDaemon(place)
    }
}
