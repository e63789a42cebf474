import Agent
import DockerWire
import JSONWire
import Node
import NodeRuntime
import SwarmCore
import Waiting

/// Lets requests for this node's engine name a project's container as Compose would.
///
/// A real container with that name comes first. `SlotRoutes` has a manager's paths, which reach all nodes.
struct ReplicaRoutes {
    let swarm: NodeRuntime
    let proxy: EngineProxy

    /// Nil on a worker.
    private var state: ClusterState? {
        swarm.manager.map(\.state).flatMap { $0.cluster == nil ? nil : $0 }
    }

    /// Those whose task is on this node.
    func local(among slots: [ProjectSlot]?, named name: String? = nil) -> [Replica] {
        slots?.compactMap(Replica.init).filter { $0.task.node == swarm.member?.id }
            ?? Replica.all(in: swarm.containers.assignment, named: name)
    }

    /// The state and all its slots; nil on a worker.
    var slots: (state: ClusterState, all: [ProjectSlot])? {
        state.map { ($0, $0.slots(ofProject: nil)) }
    }

    /// A body with the ids of tasks' containers in place of replicas' names.
    ///
    /// Throws: for a replica that has no container on this node.
    func resolving(in body: JSONValue) async throws(DockerFault) -> JSONValue {
        var ids: [String: String] = [:]
        for name in ContainerReferences.names(in: body).prefix(64) {
            let slots = state?.slots(named: name)
            let own = local(among: slots, named: name).first
            let refusal = own == nil ? absence(of: name, slots?.first) : nil
            guard own != nil || refusal != nil, try await !proxy.hasContainer(named: name) else {
                continue
            }
            if let refusal { throw refusal }
            ids[name] = own?.container
        }
        return ContainerReferences.replacing(in: body) { ids[$0] }
    }

    /// A worker's request for one container, with the id in place of a replica's name.
    func resolving(
        _ request: ClientRequest,
        for name: String
    ) async throws(DockerFault) -> ClientRequest {
        guard state == nil, name.utf8.count != 64, let own = local(among: nil, named: name).first,
            try await !proxy.hasContainer(named: name)
        else { return request }
        guard request.route.responder == .anyEngine else {
            throw .needsManager(own.task.template.value.serviceAnnotations.stack)
        }
        return request.with(container: own.container)
    }

    /// Refuses a manager's signal if it would stop the task; only this node knows the stop signal of the image.
    func checkSignal(_ request: ClientRequest, for id: String) async throws(DockerFault) {
        guard
            let name = request.query.first(where: { $0.name == ContainerSignal.guardParameter })?
                .value
        else { return }
        guard let container = await proxy.inspect(id),
            let task = swarm.containers.task(of: container)
        else {
            throw DockerFault(503, "the container engine does not show \(name); try again")
        }
        if ContainerSignal(of: request.docker).isStopSignal(of: container) {
            throw DockerFault(refusing: "kill", of: name, task.template.value.serviceAnnotations)
        }
    }

    /// Returns nil if no replica is known to have the name.
    private func absence(of name: String, _ slot: ProjectSlot?) -> DockerFault? {
        guard let state else {
            // A worker knows where the volumes of other nodes' replicas are.
            return swarm.parts?.node.orders.value.swarm?.projectVolumes.first {
                $0.container == name
            }
            .map { .elsewhere(name, on: $0.hostname) }
        }
        guard let slot else { return nil }
        return slot.task?.node.map { .elsewhere(name, on: state.hostname(of: $0)) }
            ?? DockerFault(
                409,
                "\(name) has not started yet; see 'docker service ps \(slot.service.name)'"
            )
    }
}

extension EngineProxy {
    /// Whether a container has exactly this name; the engine also takes `db` for the beginning of an id.
    func hasContainer(named name: String) async throws(DockerFault) -> Bool {
        let reply = await call("GET", ["containers", name, "json"])
        if reply == .noAnswer {
            throw DockerFault(
                503,
                "the container engine does not say whether it has a container \(name); try again"
            )
        }
        return reply.json?["Name"]?.stringValue == "/" + name
    }
}
