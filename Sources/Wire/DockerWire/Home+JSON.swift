package import JSONWire
package import SwarmCore

extension Home {
    /// As `waggle volume ls` and the page show it.
    package func json(in state: ClusterState) -> JSONValue {
        let others = others.map { other -> JSONValue in
            [
                "node": .string(other.hostname), "volumes": .strings(other.volumes),
                "kind": .string("\(other.kind)"),
            ]
        }
        let labels = state.service(named: key.service)?.spec.annotations.labels ?? Labels()
        return [
            "task": .string(state.name(of: key)), "node": .string(place.hostname),
            "volumes": .strings(place.volumes),
            "state": .string(condition(in: state)),
            "pinned": .bool(VolumePolicy(labels) == .pinned), "others": .array(others),
        ]
    }

    private func condition(in state: ClusterState) -> String {
        if let move { return "moving to \(state.node(move.target)?.hostname ?? "")" }
        guard let node = state.node(place.node) else { return "node removed" }
        if node.status.state == .down { return "node down" }
        return state.task(task)?.isLive == true ? "in use" : "unused"
    }
}

extension ClusterState {
    /// The slot that a user means by `SERVICE.SLOT`, or by another name of its task.
    package func homeKey(named text: String) throws(DockerFault) -> Home.Key {
        let name = TaskName(text)
        if case .place(let service, let place)? = name, let slot = UInt32(place) {
            let found = self.service(named: service)
            return Home.Key(
                service: found?.name ?? service,
                slot: UInt64(slot) + (found?.spec.mode?.isJob == true ? 1 : 0)
            )
        }
        guard let task = name?.task(in: self) else {
            throw DockerFault(
                404,
                "no task \(text); name it as in 'waggle volume ls', such as db.1"
            )
        }
        return task.homeKey
    }

    /// A node by its id or hostname; an old record of the same machine does not count.
    package func moveTarget(named text: String) throws(DockerFault) -> Node {
        var found = nodes(named: text)
        if found.isEmpty, let id = NodeID(text) { found = nodes(prefix: id) }
        if found.count > 1 { found.removeAll { $0.status.state == .down } }
        guard found.count == 1 else {
            throw DockerFault(
                404,
                found.isEmpty
                    ? "no node \(text); see 'docker node ls'"
                    : "several nodes are named \(text); use an id"
            )
        }
        return found[0]
    }
}
