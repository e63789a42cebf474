import Base
import Node
import SwarmCore

@testable import Simulation

/// What a seed has added to its swarm, and what the checks of that remember.
struct SwarmExtras {
    static let job = ServiceID("job")
    /// With a start order, the first service waits for the last.
    static let (waiting, awaited) = ("service-1", "service-3")

    var hasSchedule = false
    var hasOrder = false
    var hasLimits = false
    var hasMixedVersions = false

    /// The names of the services of which a container has started.
    var started: Set<String> = []
    /// When the job's command has last exited.
    var lastRun = Moment.zero
    var quietSince = Moment.zero
    var data = SwarmData()
    var project = SwarmProject()
    var builds = SwarmBuilds()

    /// Gives a spec the labels that fit its name and its ports.
    func label(_ spec: inout ServiceSpec) {
        var labels = Labels()
        if hasOrder, spec.annotations.name == Self.waiting {
            labels[ServiceLabel.after] = Self.awaited
        }
        for port in spec.endpoint?.ports ?? [] where hasLimits {
            labels["\(ServiceLabel.publishPrefix)\(port.published)"] = "127.0.0.1"
        }
        spec.annotations.labels = labels
    }
}

extension SwarmWorld {
    func chooseExtras() {
        extras.hasSchedule = generator.isLucky(percent: 50)
        extras.hasOrder = generator.isLucky(percent: 50)
        extras.hasLimits = generator.isLucky(percent: 50)
        extras.hasMixedVersions =
            generator.isLucky(percent: 40) && !plan.hasVolumes && !plan.hasBuilds
        if extras.hasMixedVersions { mixVersions() }
    }

    /// Creates a job that is due every minute.
    func createJob(like other: ServiceSpec) {
        guard let id = SwarmExtras.job else { return }
        var spec = ServiceSpec()
        spec.annotations.name = "job"
        spec.annotations.labels[ServiceLabel.schedule] = "* * * * *"
        spec.mode = .replicatedJob(concurrentMax: 1, completions: 1)
        spec.task = other.task
        submit([.createService(id, spec)])
    }

    /// Checks a container that has started, and lets that of the job exit later.
    func didStart(_ task: SwarmTask, on place: Int) {
        let service = task.template.value.serviceAnnotations
        if service.isProject { return checkProject(task, on: place) }
        checkData(of: task, on: place)
        extras.started.insert(service.name)
        if let other = service.labels[ServiceLabel.after] {
            figures["ordered", default: 0] += 1
            if !extras.started.contains(other) { fail("\(service.name) starts before \(other)") }
        }
        if !service.portLimits.isEmpty, machines[place].version.level < .labels {
            fail("\(machines[place].name) cannot limit the port of \(service.name)")
        }
        guard task.service == SwarmExtras.job else { return }
        // Some runs last beyond the next minute.
        later(generator.pick([500, 5_000, 70_000]) ?? 0) { world in
            guard world.machines[place].engine.running.contains(task.id) else { return }
            world.machines[place].engine.complete(task)
            world.extras.lastRun = world.now
            world.postEvents(of: place)
        }
    }

    /// Checks that a node never knows a port without its limit.
    func checkLimits(in orders: NodeOrders?, on machine: SwarmMachine) {
        guard extras.hasLimits, let services = orders?.assignment?.services else { return }
        for (id, service) in services {
            for port in service.ports {
                figures["limited", default: 0] += 1
                if service.limits.contains(where: { $0.port == port.published }) { continue }
                fail("\(machine.name) opens port \(port.published) of \(id) without its limit")
            }
        }
    }

    /// Checks the run that an entry has started, if any.
    func checkRun(from before: ClusterState, to after: ClusterState) {
        guard let job = SwarmExtras.job.flatMap(before.service),
            let status = after.service(job.id)?.jobStatus, status != job.jobStatus
        else { return }
        figures["runs", default: 0] += 1
        if let flaw = LabelJudge.flaw(ofRun: status, of: job, in: before) {
            fail("the job \(flaw)")
        }
    }

    /// Nil once the job has run after the last fault, or if there is none.
    var idleJob: String? {
        SwarmExtras.job.flatMap(state.service) != nil && extras.lastRun < extras.quietSince
            ? "the job does not run" : nil
    }
}
