import Base
import SwarmCore

/// Machines: they request their tasks, run them step by step, and report.
extension ClusterWorld {
    // MARK: Sessions

    /// Sends a heartbeat every 5 s, each up to half a second early or late.
    func beat(_ place: Int, _ boot: Int) {
        guard agents[place].boot == boot, agents[place].isUp else { return }
        schedule(.beat(place, boot: boot), in: 4_500_000_000 + generator.within(0...1_000_000_000))
        guard agents[place].isLinked, leader != nil, agents[place].session == leaderTerm else {
            return
        }
        leader?.handle(.received(agents[place].id), at: moment)
        execute()
    }

    func reconnect(_ place: Int) {
        guard agents[place].isReachable else { return }
        let backOff: UInt64 = plan.isWild ? 4_000_000_000 : 500_000_000
        schedule(.register(place, boot: agents[place].boot), in: generator.within(0...backOff))
    }

    func register(_ place: Int, _ boot: Int) {
        let agent = agents[place]
        guard agent.boot == boot, agent.isReachable, leader != nil, agent.session != leaderTerm,
            store.state.find(agent.id) != nil
        else { return }
        agents[place].session = leaderTerm
        leader?.handle(.registered(agent.id, address: "192.0.2.\(place % 250 + 1)"), at: moment)
        execute()
        for (id, job) in agent.jobs { send(place, id, job) }
        expectDelivery(to: agent.id)
    }

    // MARK: Assignments

    func expectDelivery(to node: NodeID) {
        guard let place = agentPlaces[node], !agents[place].isExpecting else { return }
        agents[place].isExpecting = true
        schedule(.deliver(place), in: 1_000_000 + generator.within(0...100_000_000))
    }

    /// Gives a node its complete assignment.
    func deliver(_ place: Int) {
        agents[place].isExpecting = false
        guard agents[place].isReachable, agents[place].session == leaderTerm else { return }
        var gone = agents[place].jobs
        for task in store.state.tasks(on: agents[place].id) where task.observed >= .assigned {
            gone[task.id] = nil
            if let job = agents[place].jobs[task.id] {
                guard task.desired > job.desired else { continue }
                agents[place].jobs[task.id]?.desired = task.desired
            } else if task.isLive {
                let image = task.template.value.spec.container?.image ?? ""
                agents[place].jobs[task.id] = ClusterJob(
                    desired: task.desired,
                    service: task.service,
                    image: ClusterImage(image)
                )
            } else {
                continue
            }
            proceed(place, task.id)
        }
        for (id, job) in gone {
            // The managers have forgotten the task, so its container ends at once.
            if job.state == .running { figures.stop(job, id, at: now) }
            bars.close(id, at: now)
            agents[place].jobs[id] = nil
        }
    }

    // MARK: Steps

    /// Starts the next step of a task, if there is one.
    private func proceed(_ place: Int, _ id: TaskID) {
        guard var job = agents[place].jobs[id], !job.state.isTerminal else { return }
        if job.desired >= .shutdown {
            if job.isStopping { return }
            job.isStopping = true
            let isStubborn = generator.isLucky(percent: timings.stubbornPercent)
            begin(
                job,
                place,
                id,
                in: isStubborn ? 10_000_000_000 : generator.within(0...900_000_000)
            )
            return
        }
        switch job.state {
        case .assigned, .accepted: begin(job, place, id, in: 2_000_000)
        case .preparing:
            begin(job, place, id, in: generator.within(timings.pullMilliseconds) * 1_000_000)
        case .ready where job.desired > .ready: begin(job, place, id, in: 1_000_000)
        case .starting: begin(job, place, id, in: 20_000_000 + generator.within(0...300_000_000))
        case .running:
            switch job.image {
            case .crashes(let seconds), .ends(let seconds):
                begin(job, place, id, in: seconds * 1_000_000_000 + 1_000_000)
            case .works, .missing: break
            }
        default: break
        }
    }

    /// Continues a task that a crash or a restart of its machine interrupted.
    func resume(_ place: Int, _ id: TaskID) {
        agents[place].jobs[id]?.isStopping = false
        proceed(place, id)
    }

    private func begin(_ job: ClusterJob, _ place: Int, _ id: TaskID, in delay: UInt64) {
        var job = job
        job.token += 1
        agents[place].jobs[id] = job
        schedule(.step(place, id, token: job.token), in: delay)
    }

    func step(_ place: Int, _ id: TaskID, _ token: Int) {
        guard agents[place].isUp, let job = agents[place].jobs[id], job.token == token else {
            return
        }
        if job.isStopping { return enter(.shutdown, place, id) }
        switch job.state {
        case .assigned: enter(.accepted, place, id)
        case .accepted: enter(.preparing, place, id)
        case .preparing:
            if job.image == .missing {
                enter(.rejected, place, id, "No such image")
            } else {
                enter(.ready, place, id)
            }
        case .ready: enter(.starting, place, id)
        case .starting: enter(.running, place, id)
        case .running:
            if case .ends = job.image {
                enter(.complete, place, id)
            } else {
                enter(.failed, place, id, "task: non-zero exit (1)")
            }
        default: break
        }
    }

    func enter(_ state: TaskState, _ place: Int, _ id: TaskID, _ error: String = "") {
        guard var job = agents[place].jobs[id] else { return }
        if job.state == .running { figures.stop(job, id, at: now) }
        job.state = state
        job.error = error
        job.token += 1
        agents[place].jobs[id] = job
        if state == .running { figures.start(job, id, at: now) }
        bars.note(id, job, on: place, at: now)
        send(place, id, job)
        if !state.isTerminal { proceed(place, id) }
    }

    // MARK: Reports

    private func send(_ place: Int, _ id: TaskID, _ job: ClusterJob) {
        guard agents[place].isReachable, agents[place].session == leaderTerm, job.state > .assigned
        else { return }
        let status = TaskStatus(state: job.state, message: job.state.name, error: job.error)
        let copies = generator.isLucky(percent: timings.lateReportPercent) ? 2 : 1
        for copy in 0..<copies {
            let delay = copy == 0 ? generator.within(1...20) : generator.within(1...3000)
            schedule(.report(place, id, status, leaderTerm: leaderTerm), in: delay * 1_000_000)
        }
    }

    func report(_ place: Int, _ id: TaskID, _ status: TaskStatus, _ leaderTerm: Int) {
        guard leaderTerm == self.leaderTerm, leader != nil, agents[place].isLinked else { return }
        var status = status
        status.time = time
        propose([.report(id, agents[place].id, status)], at: time, .agent)
    }
}
