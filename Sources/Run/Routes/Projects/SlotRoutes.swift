import DockerWire
import HTTPAPI
import JSONWire
import NodeRuntime
import SwarmCore
import Synchronization

/// A request for one container, whose name or id is that of a project's slot.
struct SlotRoutes {
    private let compose: ComposeRoutes
    private let name: String
    private let action: DockerRoute.ContainerAction
    private let state: ClusterState
    private let slots: [ProjectSlot]

    /// Returns nil for any other request.
    init?(_ compose: ComposeRoutes) {
        switch compose.request.route {
        case .container(let name, let action): (self.name, self.action) = (name, action)
        case .commit:
            (name, action) = (
                compose.request.query.first { $0.name == "container" }?.value ?? "", .other
            )
        default: return nil
        }
        guard let manager = compose.swarm.manager else { return nil }
        state = manager.state
        slots = state.slots(named: name).map { slot in
            compose.swarm.restarts.withLock { $0.applied(to: slot, at: manager.time) }
        }
        if slots.isEmpty { return nil }
        self.compose = compose
    }

    /// Returns nil if a container of the engine, or a service, has that name too.
    func answer(
        by pass: (ClientRequest, SwarmTask) async throws(DockerFault) -> APIAnswer
    ) async throws(DockerFault) -> APIAnswer? {
        var request = compose.request
        let slot = slots[0]
        if name == slot.name, try await isOtherObject() { return nil }
        guard slots.count == 1 else {
            throw DockerFault(
                409,
                "\(name) is ambiguous; use \(slots.map { "\($0.service.name).\($0.number)" }.joined(separator: " or "))"
            )
        }
        let entry = SlotDescription(slot, in: state)
        if action == .inspect {
            return .whole(APIResponse(.json(entry.inspected), common: compose.swarm.headers))
        }
        if action == .kill, !ContainerSignal(of: request.docker).isKill {
            request.query.append((ContainerSignal.guardParameter, slot.name))
        } else if request.route.responder != .anyEngine {
            throw DockerFault(
                refusing: action == .remove ? "remove" : request.docker.path.last ?? "",
                of: slot
            )
        }
        guard let task = slot.task,
            slot.condition == .running || entry.lostNode != nil
                || ![.exec, .top, .kill].contains(action)
        else {
            if action == .logs {
                return .whole(APIResponse(DockerReply(), common: compose.swarm.headers))
            }
            throw DockerFault(
                409,
                slot.service.stopNotice
                    ?? "\(slot.name) is not running; see 'docker service ps \(slot.service.name)'"
            )
        }
        // Compose asks for the lines since a start, of which the managers have heard a moment later.
        if action == .logs, (try? request.docker.time("since")) == entry.startedAt,
            case let start = ContainerRun(of: task, in: state).start,
            start != nil || task.origin == nil
        {
            request.query.removeAll { $0.name == "since" }
            if let start { request.query.append(("since", start.queryText)) }
        }
        do throws(DockerFault) {
            if let node = entry.lostNode {
                throw DockerFault(503, "cannot reach \(slot.name), since \(node) is down")
            }
            return try await pass(request, task)
        } catch {
            // With this status, Compose warns and goes on with the other logs.
            throw action == .logs && error.status == 503 ? DockerFault(501, error.message) : error
        }
    }

    private func isOtherObject() async throws(DockerFault) -> Bool {
        if state.service(named: name) != nil, compose.request.isOfInspectCommand { return true }
        // A manager needs no engine of its own to reach other nodes.
        guard let proxy = try? await compose.swarm.engine.proxy() else { return false }
        return try await proxy.hasContainer(named: name)
    }
}
