import Base
package import JSONWire
package import SwarmCore

/// What the page shows of the service or the node that is open.
extension SwarmOverview {
    /// Those that need attention come first.
    static let tasksMax = 200

    /// Null if there is no such service.
    package func details(
        ofService name: String,
        events: [PageEvent],
        at time: Timestamp
    ) -> JSONValue {
        guard let service = state.service(named: name), service.isShown else { return .null }
        let labels = service.spec.annotations.labels
        var json = json(state.tasks(of: service.id), waits: state.buildWaits(of: service.id))
        json["schedule"] =
            ScheduledJob(service, in: state).map { job in
                [
                    "text": .optional(labels[ServiceLabel.schedule]),
                    "zone": .string(labels[ServiceLabel.zone] ?? "UTC"),
                    "last": Self.seconds(job.lastRun?.start),
                    "next": Self.seconds(job.nextStart(after: time)),
                ]
            } ?? .null
        json["build"] = .optional(service.spec.task.container?.build?.shortDigest)
        json["homes"] = .array(
            state.homes(of: service.name, limit: Self.tasksMax)
        )
        json["events"] = PageEvent.json(
            events.filter { $0.service == service.name },
            count: Self.eventsMax
        )
        return json
    }

    /// Null if there is no node with this id.
    package func details(ofNode id: String) -> JSONValue {
        guard let node = NodeID(id).flatMap({ state.node($0) }) else { return .null }
        var json = json(state.tasks(on: node.id).filter { !$0.isAttachment }, waits: [:])
        json["engine"] = .optional(node.description?.engine?.version)
        return json
    }

    private func json(_ tasks: [SwarmTask], waits: [TaskID: String]) -> JSONValue {
        func rank(_ task: SwarmTask) -> Int {
            task.isLive
                ? SlotStatus(task, in: state) == .healthy && task.problem == "" ? 2 : 0
                : task.problem == "" ? 3 : 1
        }
        let chosen =
            tasks.count <= Self.tasksMax
            ? tasks : (0...3).flatMap { own in tasks.filter { rank($0) == own } }
        let rows = chosen.prefix(Self.tasksMax).sorted { left, right in
            (left.template.value.serviceAnnotations.name, left.slot, right.meta.createdAt)
                < (right.template.value.serviceAnnotations.name, right.slot, left.meta.createdAt)
        }
        return [
            "taskCount": .integer(tasks.count),
            "tasks": .array(rows.map { json($0, waits[$0.id]) }),
        ]
    }

    private func json(_ task: SwarmTask, _ wait: String?) -> JSONValue {
        let addresses = task.attachments.filter { $0.network != state.ingress }.flatMap(\.addresses)
        return [
            "name": .string(name(of: task)), "id": .string("\(task.id)"),
            "container": .optional(task.status.container.map { _ in task.displayName }),
            "service": .string(task.template.value.serviceAnnotations.name),
            "isLive": .bool(task.isLive),
            "image": .string(
                String(task.template.value.spec.container?.image.prefix { $0 != "@" } ?? "")
            ),
            "node": .optional(task.node.flatMap { state.node($0)?.hostname }),
            "nodeID": .optional(task.node?.description),
            "state": .string(
                task.isLost(in: state) || task.isLive && !node.hasLeader
                    ? "unknown" : task.observed.name
            ),
            "addresses": .strings(task.isLive ? addresses.map { "\($0.address)" } : []),
            "since": Self.seconds(
                state.calendar.date(ofStatus: task)
            ),
            "reason": .string(wait ?? task.shownProblem),
        ]
    }

    /// Such as `web.1`, or with its node's hostname for a global service.
    func name(of task: SwarmTask) -> String {
        task.name(on: task.node.flatMap { state.node($0)?.hostname })
    }

    private static func seconds(_ time: Timestamp?) -> JSONValue {
        time.map { .integer($0.nanoseconds / 1_000_000_000) } ?? .null
    }
}

extension SwarmTask {
    /// A container that runs is only `starting` until its first health check passes.
    var shownProblem: String {
        guard problem == "", SlotStatus(container: self) == .starting else { return problem }
        return template.value.spec.container?.hasHealthCheck == true
            ? "it is starting, and has not passed a health check yet" : "it is starting"
    }
}

extension Service {
    private static let shownPortsMax = 20

    /// Such as `8080:80/tcp` and `127.0.0.1:7000-7009:7000-7009/udp (host)`.
    var shownPorts: [String] {
        var runs: [(first: PortConfig, count: UInt32, address: String)] = []
        for port in endpoint?.ports ?? [] {
            let address =
                spec.annotations.labels[ServiceLabel.publishPrefix + "\(port.published)"].map {
                    "\($0):"
                } ?? ""
            if let (first, count, known) = runs.last,
                (first.transport, first.mode, known) == (port.transport, port.mode, address),
                (first.published &+ count, first.target &+ count) == (port.published, port.target)
            {
                runs[runs.count - 1].count += 1
            } else {
                runs.append((port, 1, address))
            }
        }
        let texts = runs.prefix(Self.shownPortsMax).map { port, count, address in
            func range(_ first: UInt32) -> String {
                count == 1 ? "\(first)" : "\(first)-\(first &+ count &- 1)"
            }
            let published = port.published == 0 ? "" : "\(address)\(range(port.published)):"
            return
                "\(published)\(range(port.target))/\(port.transport)\(port.mode == .host ? " (host)" : "")"
        }
        return texts + (runs.count > texts.count ? ["and \(runs.count - texts.count) more"] : [])
    }
}
