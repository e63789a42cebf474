package import NodeRuntime
import Transfers
import Base
package import DockerWire
package import JSONWire
import Manager
import SwarmCore

/// What `waggle jobs` and `waggle rebalance` ask of a manager.
package struct ServiceRoutes: Sendable {
    let swarm: NodeRuntime

    package init(swarm: NodeRuntime) { self.swarm = swarm }

    func state(isWriting: Bool) async throws(DockerFault) -> ClusterState {
        let newest = await swarm.manager?.current(isWriting: isWriting)
        try await swarm.node().checkManager()
        if isWriting, newest == nil { throw swarm.manager?.faultWithoutLeader ?? .noLeader }
        if isWriting, let newest, let own = swarm.manager?.node,
            let hold = UpgradeHold(newest, on: own)
        {
            throw DockerFault(hold)
        }
        return newest ?? swarm.manager?.state ?? ClusterState()
    }

    package func jobs() async throws(DockerFault) -> JSONValue {
        let state = try await state(isWriting: false)
        func time(_ time: Timestamp?) -> JSONValue {
            time.map { .time(nanoseconds: $0.nanoseconds / 1_000_000_000 * 1_000_000_000) } ?? .null
        }
        let services = state.allServices.filter { !$0.isPendingDelete }.sorted { $0.name < $1.name }
        return .array(
            services.compactMap { service in
                guard let job = ScheduledJob(service, in: state) else { return nil }
                let labels = service.spec.annotations.labels
                let result =
                    job.isRunning
                    ? "running" : job.lastRun?.hasFailed == true ? "failed" : "complete"
                return [
                    "name": .string(service.name),
                    "schedule": .optional(labels[ServiceLabel.schedule]),
                    "zone": .string(labels[ServiceLabel.zone] ?? "UTC"),
                    "last": time(job.lastRun?.start),
                    "result": job.lastRun == nil ? .null : .string(result),
                    "next": time(service.isStopped ? nil : job.nextStart(after: .now)),
                ]
            }
        )
    }

    /// Starts a run of a scheduled job now.
    package func run(job name: String) async throws(DockerFault) {
        let state = try await state(isWriting: true)
        guard
            let service = state.service(named: name)
                ?? ServiceID(name).flatMap({ state.service($0) }),
            let job = ScheduledJob(service, in: state)
        else {
            throw DockerFault(
                404,
                "no scheduled job \(name); see 'waggle jobs', and run any other job with 'docker service update --force'"
            )
        }
        if let notice = service.stopNotice { throw DockerFault(409, notice) }
        if job.isRunning {
            throw DockerFault(409, "\(name) is running; see 'docker service ps \(name)'")
        }
        let outcomes = try await swarm.manager?.propose(
            [.setJobStatus(service.id, job.status(ofRunDue: nil, at: .now))],
            mayUseReservedDisk: false
        )
        if let rejection = outcomes?.first?.rejection { throw DockerFault(rejection) }
    }

    /// `name`: empty for all replicated services.
    package func rebalance(_ name: String) async throws -> JSONValue {
        let state = try await state(isWriting: true)
        var services = state.allServices.filter { service in
            if case .replicated? = service.spec.mode { !service.isPendingDelete } else { false }
        }
        if name != "" {
            guard
                let one = state.service(named: name)
                    ?? ServiceID(name).flatMap({ state.service($0) })
            else {
                throw DockerFault(404, "no service \(name); see 'docker service ls'")
            }
            guard services.contains(where: { $0.id == one.id }) else {
                throw DockerFault(
                    400,
                    "\(name) is not a replicated service, so its tasks cannot move"
                )
            }
            services = [one]
        } else {
            services = services.filter(Rebalance.includes)
        }
        if !services.isEmpty {
            _ = try await swarm.manager?.propose(
                services.map { .rebalance($0.id, isWanted: true) },
                mayUseReservedDisk: false
            )
        }
        let moves = Rebalance.forecast(for: services, in: state).map { move -> JSONValue in
            [
                "task": .string("\(move.service).\(move.slot)"),
                "from": .string(state.hostname(of: move.from)),
                "to": .string(state.hostname(of: move.to)),
            ]
        }
        return ["services": .strings(services.map(\.name).sorted()), "moves": .array(moves)]
    }
}
