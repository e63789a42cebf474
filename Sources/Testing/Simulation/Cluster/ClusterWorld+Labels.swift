import Base
import SwarmCore

/// Users who give their services schedules, a start order and limited ports.
extension ClusterWorld {
    /// Every minute of the first seven after `start`, so that the swarm comes to rest.
    static let schedule = "14-20 22 14 11 *"
    /// The last of these minutes.
    static let lastDue = Timestamp(nanoseconds: start).advanced(by: 400)

    /// Adds labels to a new service.
    func addLabels(to spec: inout ServiceSpec) {
        guard plan.isWild, plan.hasExtras else { return }
        if spec.mode?.isJob == true, extras.isLucky(percent: 60) {
            spec.annotations.labels[ServiceLabel.schedule] = Self.schedule
        }
        // Only after a lower name, so that there is no cycle.
        let other = ClusterPlan.serviceName(Int(extras.within(1...3)))
        if other < spec.annotations.name, extras.isLucky(percent: 40) {
            spec.annotations.labels[ServiceLabel.after] = other
        }
        if spec.endpoint?.mode != .dnsrr, extras.isLucky(percent: 20) {
            let port = UInt32(9000 + servicesMade)
            spec.endpoint = spec.endpoint ?? EndpointSpec()
            spec.endpoint?.ports.append(PortConfig(target: 5432, published: port))
            spec.annotations.labels["\(ServiceLabel.publishPrefix)\(port)"] = "127.0.0.1"
        }
    }

    /// Removes the start order of services that wait for one which has not come up.
    func removeBlockedOrders() {
        for service in state.allServices
        where !service.isPendingDelete && !LabelJudge.mustStart(service, in: state) {
            let command = update(service: service.name) {
                $0.annotations.labels[ServiceLabel.after] = nil
            }
            if let command { propose([command], at: time, .user(nil)) }
        }
    }
}

extension ClusterChecks {
    /// Checks a task that the leader has placed, knowing that state.
    mutating func checkLabels(of task: SwarmTask, on node: Node, _ state: ClusterState) {
        guard let service = task.service.flatMap(state.service) else { return }
        let subjects = ["\(task.id)", "\(service.id)"]
        if !task.template.value.serviceAnnotations.portLimits.isEmpty {
            expect(
                .limitsObeyed,
                node.level >= .labels,
                "task \(task.id) went to \(node.id), which cannot limit its port",
                subjects
            )
        }
        if service.spec.annotations.labels[ServiceLabel.after] != nil, task.cause == .wanted {
            expect(
                .orderKept,
                LabelJudge.mayStart(service, in: state),
                "task \(task.id) was placed before the service that it waits for was up",
                subjects
            )
        }
    }

    /// Checks a run that the leader has started, knowing that state.
    mutating func checkRun(of job: ServiceID, _ status: JobStatus, _ state: ClusterState) {
        guard let service = state.service(job), service.hasSchedule else { return }
        let flaw = LabelJudge.flaw(ofRun: status, of: service, in: state)
        expect(.scheduleKept, flaw == nil, "job \(job) \(flaw ?? "")", ["\(job)"])
    }

    /// A job at rest has had its last run, unless it was changed later or was still running.
    mutating func checkLastRun(of job: Service, _ state: ClusterState) {
        let isBusy = state.tasks(of: job.id).contains {
            $0.isLive || $0.status.appliedAt >= ClusterWorld.lastDue
        }
        expect(
            .scheduleKept,
            isBusy || job.jobStatus?.lastExecution ?? .zero >= ClusterWorld.lastDue,
            "job \(job.id) has missed its last run",
            ["\(job.id)"]
        )
    }
}
