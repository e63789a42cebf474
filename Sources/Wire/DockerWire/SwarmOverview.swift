import Base
package import JSONWire
package import SwarmCore

/// The swarm at a glance, for `waggle ui`.
///
/// It names each value that it shows, so that no secret, config or environment value gets in.
package struct SwarmOverview {
    /// The pending and failed tasks that are shown for each service.
    private static let problemsMax = 5
    static let eventsMax = 30

    let state: ClusterState
    let node: DockerNode
    private let health: SwarmHealth
    /// The texts of shortfalls by service; those of nodes are under nil.
    private let short: [String?: [String]]

    package init(_ state: ClusterState, _ node: DockerNode, shortfalls: [Shortfall] = []) {
        short = Dictionary(grouping: shortfalls, by: \.service).mapValues { $0.map(\.text) }
        self.state = state
        self.node = node
        health = SwarmHealth(state, hasLeader: node.hasLeader)
    }

    package func json(events: [PageEvent]) -> JSONValue {
        let peers = state.peers
        return [
            "nodes": .array(
                state.allNodes.sorted { $0.hostname < $1.hostname }.map { json($0, peers) }
            ),
            "services": .array(services.map(json)),
            "networks": .array(
                state.allNetworks.filter(\.isListed).sorted { $0.name < $1.name }.map(json)
            ),
            "events": PageEvent.json(events, count: Self.eventsMax),
        ]
    }

    private var services: [Service] {
        state.allServices.filter(\.isShown).sorted { $0.name < $1.name }
    }

    private func json(_ other: SwarmCore.Node, _ peers: [String: NodePeer]) -> JSONValue {
        var counts: [TaskState: Int] = [:]
        var reserved = (cpus: 0.0, bytes: 0.0)
        for task in state.tasks(on: other.id) where !task.isAttachment {
            counts[task.observed, default: 0] += 1
            guard task.isLive, task.observed >= .assigned,
                let own = task.template.value.spec.resources?.reservations
            else { continue }
            reserved = (
                reserved.cpus + Double(own.nanoCPUs), reserved.bytes + Double(own.memoryBytes)
            )
        }
        func amounts(_ reserved: Double, _ total: Int64?) -> JSONValue {
            [
                "reserved": .integer(Int64(min(max(reserved, 0), 1e18))),
                "total": .integer(total ?? 0),
            ]
        }
        let manager = node.managers.first { $0.id == other.id }
        let role = manager.map {
            $0.isLeader ? "leader" : $0.isReachable ? "manager" : "unreachable manager"
        }
        let paths = other.description?.brokenPaths ?? []
        return [
            "id": .string("\(other.id)"), "address": .string(other.status.address),
            "name": .string(other.hostname), "role": .string(role ?? "worker"),
            "state": .string(node.hasLeader ? "\(other.status.state)" : "unknown"),
            "availability": .string("\(other.spec.availability)"),
            "problem": .optional(other.description?.problem),
            "faults": health.byNode[other.id].map { .strings($0.map(\.problem.text)) } ?? .null,
            "tasks": .object(
                counts.sorted { $0.key < $1.key }.map { state, count in
                    let isLost =
                        state == .running && (other.status.state == .down || !node.hasLeader)
                    return JSONMember(isLost ? "unknown" : state.name, .integer(count))
                }
            ),
            "nanoCPUs": amounts(reserved.cpus, other.description?.resources?.nanoCPUs),
            "memoryBytes": amounts(reserved.bytes, other.description?.resources?.memoryBytes),
            "brokenPaths": .strings(paths.map { peers[$0]?.name ?? $0 }),
        ]
    }

    private func json(_ service: Service) -> JSONValue {
        let (counts, tasks) = (TaskCounts(service, in: state), state.sharedTasks(of: service.id))
        let problems = tasks.filter {
            $0.value.shownProblem != "" && SlotStatus($0.value, in: state) != .stopped
        }
        .sorted { $0.value.meta.createdAt > $1.value.meta.createdAt }
        let faults = (short[service.name] ?? []) + (health.byService[service.name] ?? [])
        // The newest task speaks for all with the same state and reason.
        var merged: [(task: SwarmTask, reason: String, count: Int)] = []
        for task in problems {
            let reason = task.value.shownProblem
            let status = SlotStatus(task.value, in: state)
            if let known = merged.firstIndex(where: {
                SlotStatus($0.task, in: state) == status && $0.reason == reason
            }) {
                merged[known].count += 1
            } else if merged.count < Self.problemsMax {
                merged.append((task.value, reason, 1))
            }
        }
        let current = tasks.count {
            SlotStatus($0.value, in: state) == .healthy
                && $0.value.template.value.spec == service.spec.task
        }
        return [
            "name": .string(service.name),
            "image": .string(String(service.spec.task.container?.image.prefix { $0 != "@" } ?? "")),
            "mode": .string((service.spec.mode ?? .replicated(replicas: 1)).name),
            "running": .integer(counts.running), "desired": .integer(counts.desired),
            "completed": .integer(counts.completed),
            "atRest": .bool(service.isStopped || state.isAtRest(service)),
            "stopped": .bool(service.isStopped), "stack": .string(service.spec.annotations.stack),
            "failed": .bool(
                state.failedTask(ofJob: service) != nil
                    || ScheduledJob(service, in: state).map {
                        !$0.isRunning && $0.lastRun?.hasFailed == true
                    } == true
            ),
            "ports": .strings(service.shownPorts),
            "update": service.updateStatus.map { status -> JSONValue in
                [
                    "state": .string(status.state.words), "message": .string(status.message),
                    "current": .integer(current),
                ]
            } ?? .null,
            "homes": .array(
                Array(
                    state.homes(of: service.name, limit: Self.tasksMax).filter {
                        $0["others"] != []
                    }.prefix(Self.problemsMax)
                )
            ),
            "faults": node.hasLeader ? .strings(faults.prefix(Self.problemsMax)) : .null,
            "faultCount": .integer(faults.count),
            "problemCount": .integer(problems.count),
            "problems": .array(
                merged.map { task, reason, count -> JSONValue in
                    [
                        "task": .string(task.displayName),
                        "state": .string(
                            task.isLive && SlotStatus(task, in: state) == .lost
                                ? "lost" : task.observed.name
                        ),
                        "reason": .string(reason), "name": .string(name(of: task)),
                        "count": .integer(count),
                    ]
                }
            ),
        ]
    }

    private func json(_ network: Network) -> JSONValue {
        let names = state.services(on: network.id).filter(\.isShown).sorted { $0.name < $1.name }
            .map { service -> JSONValue in
                let config = service.spec.attachments.first { $0.target == "\(network.id)" }
                let virtual = service.endpoint?.virtualIPs.first { $0.network == network.id }
                return [
                    "name": .string(service.name), "aliases": .strings(config?.aliases ?? []),
                    "address": .optional(virtual.map { "\($0.address.address)" }),
                ]
            }
        return [
            "name": .string(network.name), "encrypted": .bool(network.spec.isEncrypted),
            "subnets": .strings((network.subnets ?? []).map { "\($0.block)" }),
            "names": .array(names),
        ]
    }
}
