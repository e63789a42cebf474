package import JSONWire
package import SwarmCore

extension ClusterState {
    /// The rows of `waggle volume ls` for a service: one for each slot and node.
    package func homes(of service: String, limit: Int = .max) -> [JSONValue] {
        let user = volumeUser(named: service)
        var copies: [String: [VolumeRecord]] = [:]
        return volumes.slots(of: service).prefix(limit).flatMap { slot, byName in
            let uses = byName.map(\.value)
            let mounts = Dictionary(grouping: user?.mounts(inSlot: slot) ?? [], by: \.name)
            for use in uses where copies[use.name] == nil {
                copies[use.name] = volumes.records(of: use.name).filter { $0.mark.kind != .current }
            }
            // Volumes that it no longer mounts get rows of their own, after the others.
            let rows = Dictionary(
                grouping: uses.filter { volumes[$0.name, $0.node]?.mark.kind != .remote }
            ) { use in
                "\(mounts[use.name] == nil ? 1 : 0) \(use.awayOn ?? use.node)"
            }
            return rows.sorted { $0.key < $1.key }.map { home(of: $0.value, mounts, copies) }
        }
    }

    private func home(
        of uses: [VolumeUse],
        _ mounts: [String: [DataMount]],
        _ copies: [String: [VolumeRecord]]
    ) -> JSONValue {
        let node = uses[0].awayOn ?? uses[0].node
        var others: [(node: String, kind: String, volumes: [String])] = []
        for use in uses {
            let all =
                [volumes[use.name, use.node]].compactMap(\.self).filter { $0.mark.kind == .current }
                + (copies[use.name] ?? [])
            for copy in all
            where copy.node != node && copy.mark.data == use.data && copy.mark.kind != .remote {
                let hostname = self.node(copy.node)?.hostname ?? copy.hostname
                let kind = copy.mark.isBarred ? "\(copy.mark.kind)" : "earlier"
                if let known = others.firstIndex(where: {
                    $0.node == hostname && $0.kind == kind
                }) {
                    others[known].volumes.append(use.name)
                } else {
                    others.append(
                        (hostname, kind, [use.name])
                    )
                }
            }
        }
        let isPinned = uses.contains { use in
            volumes[use.name, use.node]?.pins.isEmpty == false
                || mounts[use.name, default: []].contains { self.isPinned($0, on: use.node) }
        }
        return [
            "task": .string(name(of: uses[0].slot)),
            "node": .string(
                self.node(node)?.hostname ?? volumes[uses[0].name, node]?.hostname ?? "\(node)"
            ),
            "volumes": .strings(uses.map(\.name)), "state": .string(condition(of: uses, on: node)),
            "pinned": .bool(isPinned),
            "others": .array(
                others.map {
                    [
                        "node": .string($0.node), "volumes": .strings($0.volumes),
                        "kind": .string($0.kind),
                    ]
                }
            ),
        ]
    }

    private func condition(of uses: [VolumeUse], on id: NodeID) -> String {
        if let move = uses.compactMap({ volumes.move(of: $0.name, on: id) }).first {
            return "moving to \(hostname(of: move.target))"
        }
        guard let node = node(id) else { return "node removed" }
        if node.status.state == .down { return "node down" }
        let records = uses.compactMap { volumes[$0.name, id] }
        if records.contains(where: \.isMissing) { return "volume removed" }
        if let barred = records.first(where: \.mark.isBarred) { return "\(barred.mark.kind)" }
        let isUsed = tasks(in: uses[0].slot).contains { task in
            task.isLive && task.node == id
                && volumeUser(of: task)?.mount(uses[0].name, inSlot: task.slot) != nil
        }
        return isUsed ? "in use" : "unused"
    }

    /// The slot that a user means by `SERVICE.SLOT`, or by another name of its task.
    package func serviceSlot(named text: String) throws(DockerFault) -> ServiceSlot {
        let name = TaskName(text)
        if case .place(let service, let place)? = name, let slot = UInt32(place) {
            let found = self.service(named: service)
            return ServiceSlot(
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
        return task.serviceSlot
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
