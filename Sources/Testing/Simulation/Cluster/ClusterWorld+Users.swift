import Base
import SwarmCore

/// External events and requests of users.
extension ClusterWorld {
    // MARK: The beginning

    func setUp() {
        guard let id = ClusterID("cluster"), let mesh = NetworkID("ingress"),
            let own = NetworkID("network-1")
        else { return }
        var cluster = NewCluster(id: id)
        cluster.spec.annotations.labels["waggle.strategy"] = plan.strategy.rawValue
        var ingress = NetworkSpec(name: "ingress")
        ingress.isIngress = true
        var network = NetworkSpec(name: "network-1")
        // Room for all tasks of a large cluster.
        network.ipam = IPAMOptions()
        network.ipam?.configs = [IPAMConfig(subnet: "172.16.0.0/14")]
        var commands: [Command] = [
            .createCluster(cluster), .createNetwork(mesh, ingress), .createNetwork(own, network),
        ]
        for number in 1...plan.nodes {
            let name = ClusterPlan.nodeName(number)
            guard let id = NodeID(name) else { continue }
            agents.append(ClusterAgent(name, id))
            agentPlaces[id] = number - 1
            var spec = NodeSpec()
            spec.annotations.name = name
            spec.annotations.labels["zone"] = ["a", "b", "c"][number % 3]
            spec.membership = .accepted
            agents[number - 1].version = firstVersion()
            commands.append(.createNode(id, spec, Certificate(), spec.desiredRole))
            commands.append(announcement(at: number - 1))
        }
        store = ClusterStore(.new)
        propose(commands, at: time, .user(nil))
        advance(to: now + 3_000_000_000)
        elect()
        for place in agents.indices {
            schedule(.beat(place, boot: 0), in: generator.within(0...4_000_000_000))
        }
        // All nodes exist before the first task.
        advance(to: now + 5_000_000_000)
        for number in 1...max(1, plan.services) {
            ask(.create(ClusterPlan.serviceName(number), replicas: plan.replicas(of: number)))
        }
    }

    func scheduleEvents() {
        switch plan.events {
        case .none: break
        case .random: schedule(.mischief, in: 25_000_000_000)
        case .script(let events):
            for event in events {
                eventsLeft += 1
                let time = event.milliseconds * 1_000_000
                queue.schedule(.event(event.action), at: max(now, time))
            }
        }
    }

    /// Causes the next random event.
    func mischief() {
        guard now < plan.seconds * 1_000_000_000 else { return }
        let gap = timings.gapMilliseconds
        schedule(.mischief, in: generator.within(1...(2 * gap)) * 1_000_000)
        if extras.isLucky(percent: 30), let place = extras.pick(Array(agents.indices)) {
            upgrade(place)
        }
        guard let action = ClusterMischief.next(in: self, &generator) else { return }
        note(.event(action))
        strike(action)
    }

    // MARK: Events

    func strike(_ action: ClusterEvent.Action) {
        figures.count(action, at: now)
        bars.mark(action, at: now)
        let place = NodeID(action.subject).flatMap { agentPlaces[$0] }
        switch action {
        case .crash: if let place { crash(place) }
        case .back: if let place { bringBack(place) }
        case .isolate: if let place { isolate(place) }
        case .flap: if let place { flap(place) }
        case .fail(let name): fail(name)
        case .leader: depose()
        default: ask(action)
        }
    }

    private func crash(_ place: Int) {
        guard agents[place].isUp else { return }
        for (id, job) in agents[place].jobs where job.state == .running {
            figures.stop(job, id, at: now)
            bars.close(id, at: now, isFailed: true)
        }
        agents[place].isUp = false
        agents[place].boot += 1
        agents[place].session = nil
    }

    private func isolate(_ place: Int) {
        agents[place].isLinked = false
        agents[place].session = nil
    }

    func bringBack(_ place: Int) {
        let wasUp = agents[place].isUp
        if agents[place].isReachable { return }
        agents[place].boot += 1
        agents[place].isUp = true
        agents[place].isLinked = true
        agents[place].session = nil
        schedule(.beat(place, boot: agents[place].boot), in: generator.within(0...4_000_000_000))
        if !wasUp {
            for (id, job) in agents[place].jobs where !job.state.isTerminal {
                // Tasks that ran have failed with the machine; earlier steps start again.
                if job.state >= .starting {
                    agents[place].jobs[id]?.state = .starting
                    enter(.failed, place, id, "the machine went down")
                } else {
                    resume(place, id)
                }
            }
        }
        reconnect(place)
    }

    private func flap(_ place: Int) {
        let name = agents[place].name
        isolate(place)
        var delay: UInt64 = 0
        for _ in 0..<3 {
            delay += generator.within(2000...20_000) * 1_000_000
            queue.schedule(.ask(.back(name)), at: now + delay)
            delay += generator.within(2000...20_000) * 1_000_000
            queue.schedule(.ask(.isolate(name)), at: now + delay)
        }
        queue.schedule(.ask(.back(name)), at: now + delay + 1_000_000_000)
    }

    private func fail(_ name: String) {
        var running: [(Int, TaskID)] = []
        let service = store.state.findService(named: name)?.value.id
        for place in agents.indices where agents[place].isUp {
            for (id, job) in agents[place].jobs where job.state == .running && !job.isStopping {
                if job.service == service { running.append((place, id)) }
            }
        }
        guard let (place, id) = generator.pick(running) else { return }
        enter(.failed, place, id, "task: non-zero exit (137)")
    }

    // MARK: Users

    /// Makes a user's request from the current state.
    ///
    /// A repeated request has the same result.
    func ask(_ action: ClusterEvent.Action) {
        switch action {
        case .back, .isolate:
            // Part of a flapping machine.
            guard let place = NodeID(action.subject).flatMap({ agentPlaces[$0] }) else { return }
            if case .back = action { bringBack(place) } else if !isQuiet { isolate(place) }
            return
        default: break
        }
        guard leader != nil else {
            schedule(.ask(action), in: 200_000_000)
            return
        }
        if let command = command(for: action) { propose([command], at: time, .user(action)) }
    }

    private func command(for action: ClusterEvent.Action) -> Command? {
        switch action {
        case .drain(let name): return update(name) { $0.availability = .drain }
        case .pause(let name): return update(name) { $0.availability = .pause }
        case .activate(let name): return update(name) { $0.availability = .active }
        case .label(let name, let key, let value):
            return update(name) { $0.annotations.labels[key] = value == "" ? nil : value }
        case .create(let name, let replicas): return create(name, replicas)
        case .remove(let name):
            return store.state.findService(named: name).map { .removeService($0.value.id) }
        case .rollBack(let name):
            return store.state.findService(named: name)
                .map { .rollBackService($0.value.id, $0.value.meta.version) }
        case .scale(let name, let replicas):
            return update(service: name) { spec in
                if case .replicated = spec.mode { spec.mode = .replicated(replicas: replicas) }
            }
        case .update(let name):
            let seconds = generator.within(1...10)
            return update(service: name) { spec in
                let isJob = spec.mode?.isJob ?? false
                let tag = isJob ? "exit-\(seconds)-\(log.index)" : "\(log.index)"
                ServiceFashion.setImage("app:\(tag)", &spec)
                if plan.isWild { ServiceFashion.change(&spec, &generator) }
                if isInsisting { spec.update?.failureAction = .proceed }
            }
        case .badImage(let name):
            let crashes = plan.isWild && generator.isLucky(percent: 50)
            let tag = crashes ? "crash-\(generator.within(0...8))" : "missing"
            return update(service: name) {
                ServiceFashion.setImage("app:\(tag)-\(log.index)", &$0)
            }
        case .crash, .back, .isolate, .flap, .fail, .leader: return nil
        }
    }

    private func update(_ name: String, _ change: (inout NodeSpec) -> Void) -> Command? {
        guard let node = NodeID(name).flatMap({ store.state.find($0) })?.value else { return nil }
        var spec = node.spec
        change(&spec)
        return spec == node.spec ? nil : .updateNode(node.id, node.meta.version, spec)
    }

    func update(service name: String, _ change: (inout ServiceSpec) -> Void) -> Command? {
        guard let service = store.state.findService(named: name)?.value else { return nil }
        var spec = service.spec
        change(&spec)
        return spec == service.spec ? nil : .updateService(service.id, service.meta.version, spec)
    }

    private func create(_ name: String, _ replicas: UInt64) -> Command? {
        if store.state.findService(named: name) != nil { return nil }
        servicesMade += 1
        guard let id = ServiceID("\(name)_\(servicesMade)") else { return nil }
        var spec = ServiceSpec()
        spec.annotations.name = name
        spec.mode = .replicated(replicas: replicas)
        ServiceFashion.dress(&spec, in: plan, &generator)
        addLabels(to: &spec)
        return .createService(id, spec)
    }

    // MARK: Recovery

    /// Machines come back, nodes accept tasks again, and images that no node has are replaced.
    func heal() {
        guard violation == nil else { return }
        isQuiet = true
        for place in agents.indices { bringBack(place) }
        if leader == nil { advance(to: now + 25_000_000_000) }
        for place in agents.indices { upgrade(place) }
        for service in store.state.allServices where !service.isPendingDelete {
            let state = service.updateStatus?.state
            if state == .paused || state == .rollbackPaused { ask(.update(service.name)) }
        }
        mend()
    }

    /// Replaces images that do not work.
    ///
    /// A failed update may have rolled back to one.
    func mend() {
        for service in store.state.allServices where !service.isPendingDelete {
            let image = service.spec.task.container?.image ?? ""
            // If no node can take the better image, the leader may return to the bad one each
            // time.
            let isTaken = store.state.allNodes.contains { node in
                PlacementJudge.flaw(of: node, for: service.spec.task) == nil
            }
            if isTaken, ClusterImage(image).isBad { ask(.update(service.name)) }
        }
    }
}
