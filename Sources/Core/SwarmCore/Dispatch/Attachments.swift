import Base

/// A container outside of services that its node wants on an attachable network.
package struct AttachmentRequest: Hashable, Sendable {
    /// A new random id, which stays while the container uses the network.
    package var task: TaskID
    /// The container's id.
    package var container: String
    /// The network's name or id.
    package var network: String
    /// The address that the user chose; empty for any.
    package var address: String
    /// Set for a container of `docker compose run`.
    package var project: String

    package init(
        task: TaskID,
        container: String,
        network: String,
        address: String = "",
        project: String = ""
    ) {
        self.project = project
        self.task = task
        self.container = container
        self.network = network
        self.address = address
    }

    /// As many requests as fit into one message, which is more than managers grant.
    ///
    /// Those of `earlier` stay. A text that is too long to be valid is cut.
    static func fitted(_ all: [Self], after earlier: [Self]) -> [Self] {
        let countMax = Dispatch.Rules.attachmentsMax * 3 / 2
        let known = Set(earlier.map(\.task))
        let ordered =
            all.count <= countMax
            ? all : all.filter { known.contains($0.task) } + all.filter { !known.contains($0.task) }
        return ordered.prefix(countMax).map { request in
            var request = request
            request.network = request.network.clipped(to: 128)
            request.address = request.address.clipped(to: 64)
            request.project = request.project.clipped(to: 64)
            return request
        }
    }
}

/// What has to change when a node names all containers that it wants on attachable networks.
///
/// Each has a task in the state, which holds its address until the node names it no more.
package struct AttachmentPlan: Sendable {
    package private(set) var commands: [Command] = []
    /// For each request that cannot be granted, a rejected task whose status has the reason.
    package private(set) var refused: [SwarmTask] = []

    package init(_ wanted: [AttachmentRequest], of node: NodeID, in state: ClusterState) {
        let old = Set(state.tasks(on: node).filter(\.isAttachment).map(\.id))
        var room = Dispatch.Rules.attachmentsMax - wanted.count { old.contains($0.task) }
        for request in wanted where !old.contains(request.task) {
            guard room > 0 else {
                let reason =
                    "standalone containers of this node have \(Dispatch.Rules.attachmentsMax) "
                    + "connections to the swarm's networks, which is the limit; use a service"
                refused.append(.refused(request.task, request.container, node, reason))
                continue
            }
            let network =
                NetworkID(request.network).flatMap { state.network($0) }
                ?? state.network(named: request.network)
            var config = NetworkAttachmentConfig(target: network?.id.description ?? request.network)
            if request.address != "" { config.addresses = [request.address] }
            if let network, network.spec.isOfEngine {
                let reason =
                    "network \(network.name) is only for services; create a local network with "
                    + "the same driver"
                refused.append(.refused(request.task, request.container, node, reason))
                continue
            }
            do throws(Rejection) {
                try state.checkAttachment(request.task, to: node, config, project: request.project)
                commands.append(.attach(request.task, node, config, container: request.container))
                room -= 1
            } catch {
                refused.append(.refused(request.task, request.container, node, error.message))
            }
        }
        for task in old.subtracting(wanted.map(\.task)).sorted() {
            commands.append(.removeTask(task))
        }
    }
}

extension SwarmTask {
    /// How a node learns that a container gets no address.
    fileprivate static func refused(
        _ id: TaskID,
        _ container: String,
        _ node: NodeID,
        _ reason: String
    ) -> SwarmTask {
        var template = TaskTemplate()
        template.spec.runtime = .attachment(container: container)
        var task = SwarmTask(id: id, meta: Meta(), template: Shared(template), node: node)
        task.status = TaskStatus(state: .rejected, message: "created", error: reason)
        return task
    }

    /// The task as refused, while it waits for something that its node has to know of.
    package var refusal: SwarmTask? {
        guard case .attachment(let container) = template.value.spec.runtime, let node, let reason,
            observed < .assigned, [.noFreeAddress, .noNodeFits].contains(reason.code)
        else { return nil }
        return .refused(id, container, node, reason.text)
    }
}

extension Dispatch {
    /// Takes all containers that a node wants on attachable networks.
    mutating func attach(_ wanted: [AttachmentRequest], of node: NodeID, on id: LinkID) {
        var change = AssignmentChange()
        // The node may know a refusal, which is not in the state.
        change.removed = Set(links[id]?.attachments.map(\.task) ?? [])
            .subtracting(wanted.map(\.task)).sorted()
            .filter { (state.find($0)?.value.observed ?? .new) < .assigned }
        links[id]?.attachments = wanted
        if !change.isEmpty { put(.send(id, .assign(change))) }
        compareAttachments(of: node, on: id)
    }

    /// Proposes what is missing; also after a proposal, since the node may have changed its mind.
    mutating func compareAttachments(of node: NodeID, on id: LinkID) {
        guard let wanted = links[id]?.attachments else { return }
        let plan = AttachmentPlan(wanted, of: node, in: state)
        var change = AssignmentChange()
        change.tasks = plan.refused
        if !change.isEmpty { put(.send(id, .assign(change))) }
        if plan.commands.isEmpty { return }
        queue.add(.attachments(node), plan.commands, nil, on: id)
    }
}
