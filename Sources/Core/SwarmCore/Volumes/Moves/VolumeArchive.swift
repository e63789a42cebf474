/// One `waggle volume export` or `import`, and when a node refuses it.
package struct VolumeArchive: Hashable, Sendable, Codable {
    /// Which of the two it is.
    package enum Direction: Hashable, Sendable, Codable {
        /// `isLive`: whether containers may write meanwhile.
        case export(isLive: Bool)
        /// `replaces`: whether other data may be set aside.
        case `import`(replaces: Bool)
    }

    package let name: String
    package let direction: Direction

    /// Takes the volume's name.
    package init(_ name: String, _ direction: Direction) {
        (self.name, self.direction) = (name, direction)
    }

    /// Throws why a node does not go on; `volume`: nil if it has none of that name.
    ///
    /// An export passes only the writers as the volume's users.
    package func check(_ volume: MoveEnd.Volume?) throws(CallFailure) {
        guard let volume else {
            if case .export = direction { throw .refused("there is no volume \(name)") }
            return
        }
        guard volume.isPlain else {
            throw .refused(
                "the volume \(name) has a driver or options of its own; copy its files where they are stored"
            )
        }
        switch (direction, volume.users.first?.name) {
        case (.export(isLive: false), let user?):
            throw .refused(
                "the container \(user) writes to the volume \(name); stop it first, or add --live if a changing copy will do"
            )
        case (.import, let user?):
            throw .refused("the container \(user) uses the volume \(name); stop it first")
        case (.import(replaces: false), nil) where !volume.sighting.isEmpty:
            throw .refused("the volume \(name) has data; add --replace to set that aside")
        default: break
        }
    }

    /// What to ask the nodes before an export without `--node`.
    package func questions(in state: ClusterState) -> [NodeID: DataInspection] {
        let nodes = state.allNodes.filter(\.reportsVolumes)
        return Dictionary(nodes.map { ($0.id, DataInspection(volumes: [name])) }) { $1 }
    }

    /// The node with the only copy; one that has not answered counts by the managers' records.
    package func source(
        in state: ClusterState,
        _ answers: [NodeID: DataInspection.Answer]
    ) throws(Rejection) -> NodeID {
        let copies = state.allNodes.compactMap { node -> (id: NodeID, isEmpty: Bool)? in
            guard let answer = answers[node.id] else {
                let record = state.volumes[name, node.id]
                return record?.mark.isBarred == false ? (node.id, false) : nil
            }
            return answer.volumes.first { $0.mark?.isBarred != true }.map { (node.id, $0.isEmpty) }
        }
        let filled = copies.filter { !$0.isEmpty }
        if filled.count > 1 {
            let names = filled.map { state.hostname(of: $0.id) }.sorted().joined(separator: ", ")
            throw Self.refusal("the volume \(name) has copies on \(names); choose one with --node")
        }
        if let only = filled.first { return only.id }
        // An empty volume must not pass for the data of a node that has left.
        if let home = homes(in: state).first(where: { state.node($0.node) == nil }) {
            throw Self.refusal("the volume \(name) is on \(home.hostname), which is no member")
        }
        guard let empty = copies.first else {
            let who = answers.count < state.allNodes.count ? "no node that has answered" : "no node"
            throw Rejection(.notFound, "\(who) has a volume \(name); see 'waggle volume ls'")
        }
        return empty.id
    }

    /// The node of an import without `--node`: the volume's home, or else this manager.
    package func target(in state: ClusterState, from manager: NodeID) throws(Rejection) -> NodeID {
        let homes = homes(in: state)
        guard let home = homes.first else { return manager }
        guard homes.count == 1, state.isAtHand(home.node) else {
            let names = homes.map(\.hostname).sorted().joined(separator: ", ")
            let why = homes.count == 1 ? ", which is lost" : ""
            throw Self.refusal("the volume \(name) is on \(names)\(why); choose a node with --node")
        }
        return home.node
    }

    /// Throws why the swarm does not allow it on a node.
    package func check(on id: NodeID, in state: ClusterState) throws(Rejection) {
        guard let node = state.node(id), state.isAtHand(id) else {
            throw Self.refusal("\(state.hostname(of: id)) is down")
        }
        guard node.takesArchives else {
            throw Self.refusal("upgrade Waggle on \(node.callName) first")
        }
        try state.checkNoMove(of: name, on: [id])
        guard case .import(let replaces) = direction else { return }
        let uses = try state.usesFollowingImport(of: name, on: id)
        for use in uses {
            let runs = state.tasks(in: use.slot).contains {
                $0.observed == .running && !$0.isLost(in: state)
            }
            if runs {
                throw Self.refusal(
                    "the task \(state.name(of: use.slot)) uses the volume \(name); stop it first"
                )
            }
            if !replaces, use.node != id, state.isAtHand(use.node),
                let home = state.volumes[name, use.node], home.isOwned, !home.isMissing
            {
                throw Self.refusal(
                    "the volume \(name) has data on \(home.hostname); add --replace to leave that there unused"
                )
            }
        }
        _ = try state.trying(adoption(on: id, id: 1))
    }

    /// The change that makes the node the volume's home; `id` is a random number.
    package func adoption(on node: NodeID, id: UInt64) -> VolumeChange {
        var change = VolumeChange(.adopt, node: node, id: id)
        change.reports = [VolumeReport(name, asked: nil, found: nil)]
        return change
    }

    private func homes(in state: ClusterState) -> [VolumeRecord] {
        state.volumes.records(of: name).filter {
            $0.isOwned && !state.volumes.uses(of: name, on: $0.node, limit: 1).isEmpty
        }
    }

    private static func refusal(_ text: String) -> Rejection {
        Rejection(.failedPrecondition, text)
    }
}

extension ClusterState {
    fileprivate func isAtHand(_ node: NodeID) -> Bool {
        nodes[node].map { $0.value.status.state != .down } ?? false
    }

    /// Of replicas with copies of their own, only those whose copy is on that node or lost.
    fileprivate func usesFollowingImport(
        of name: String,
        on node: NodeID
    ) throws(Rejection) -> [VolumeUse] {
        let all = volumes.services(using: name).flatMap { volumes.uses(of: name, by: $0) }
        let places = Set(all.filter(\.isWriter).map(\.node))
        if places.count <= 1 { return all }
        let lost = places.sorted().filter { !isAtHand($0) }
        guard let home = places.contains(node) ? node : lost.first else {
            let names = places.map(hostname).sorted().joined(separator: ", ")
            throw Rejection(
                .failedPrecondition,
                "the volume \(name) has a home on each of \(names); name one of them with --node"
            )
        }
        return all.filter { $0.node == home }
    }

    /// Unlike `choose`, it leaves the other volumes of these tasks where they are.
    mutating func adopt(_ change: VolumeChange, _ stamp: Stamp) throws(Rejection) {
        guard nodes[change.node] != nil else { throw .missing("node", change.node) }
        let name = change.reports.first?.name ?? ""
        let uses = try usesFollowingImport(of: name, on: change.node)
        try checkNoMove(of: name, on: uses.map(\.node) + [change.node])
        for listed in uses.filter(\.isWriter) + uses.filter({ !$0.isWriter }) {
            let use = volumes.use(of: name, by: listed.slot) ?? listed
            settle(use, on: change.node, leaving: .earlier, id: change.id, stamp)
            endSplit(of: name, in: use.slot, stamp)
        }
        if uses.isEmpty, let record = volumes[name, change.node] {
            renew(record, as: Self.dataID(change.id), stamp)
        }
        acceptUnusedCopies(of: name, stamp)
    }
}
