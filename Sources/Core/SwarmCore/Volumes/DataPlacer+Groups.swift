/// Lets the new volumes that one service mounts together begin on one node.
extension DataPlacer {
    /// What is tied to a new volume by services that mount several, such as a backup job.
    struct VolumeGroup {
        /// Where its other volumes are.
        var nodes: [NodeID] = []
        /// What the first task of each of its other services needs, while no volume has a node.
        var services: [(filter: NodeFilter, weight: TaskWeight?)] = []

        /// Whether a node can take all of them.
        func fits(_ load: NodeLoad, beside task: Shared<SwarmTask>) -> Bool {
            var load = load
            load.add(TaskWeight(task.value.template), claims: [])
            for case (let filter, let weight?) in services {
                guard filter.lacks(of: load).isEmpty else { return false }
                load.add(weight, claims: [])
            }
            // Jobs seldom run at the same time.
            return services.allSatisfy { $0.weight != nil || $0.filter.lacks(of: load).isEmpty }
        }
    }

    /// Returns nil if another service places one of the group's volumes in this turn.
    func group(of task: Shared<SwarmTask>, _ user: VolumeUser, _ turn: inout Turn) -> VolumeGroup? {
        var (group, members) = (VolumeGroup(), [user])
        var (seen, next) = (Set<String>(), 0)
        var joined: Set = [user.name]
        while next < members.count, group.nodes.isEmpty {
            let member = members[next]
            next += 1
            for mount in member.mounts(inSlot: 1)
            where mount.name.isVolumeName && seen.insert(mount.name).inserted {
                if turn.volumes.claimed[mount.name] ?? task.value.service != task.value.service {
                    return nil
                }
                let others = peers(of: member, mounting: [mount], &turn)
                // A volume that is only read may be on each node.
                let isOwned =
                    mount.isOwner
                    || others.contains { $0.mount(mount.name, inSlot: 1)?.isOwner == true }
                guard isOwned else { continue }
                let slot = ServiceSlot(service: member.name, slot: 1)
                let use = turn.state.volumes.use(of: mount.name, by: slot)
                group.nodes += turn.state.places(of: mount, inSlot: 1, use, member).filter {
                    turn.state.volumes[mount.name, $0]?.mark.kind != .remote
                }
                members += others.filter { joined.insert($0.name).inserted }
            }
        }
        guard group.nodes.isEmpty, members.count > 1 else { return group }
        group.services = members.dropFirst().map { member in
            let template = member.service.value.template
            return (
                NodeFilter(turn.needs(of: template, .spread)),
                member.isJob ? nil : TaskWeight(template)
            )
        }
        return group
    }
}
