/// A node's answer about one volume.
package struct VolumeReport: Hashable, Sendable {
    package var name: String
    /// What the record said when the node was asked; the answer is void if that has changed.
    package var asked: VolumeClaim?
    /// Nil if the node has no such volume.
    package var found: VolumeSighting?

    /// Takes the question and its answer.
    package init(_ name: String, asked: VolumeClaim?, found: VolumeSighting?) {
        (self.name, self.asked, self.found) = (name, asked, found)
    }
}

/// How the records follow the disks.
extension ClusterState {
    mutating func take(_ reports: [VolumeReport], from node: NodeID, _ stamp: Stamp) {
        var formerIDs: Set<NodeID> = []
        for report in reports { take(report, from: node, &formerIDs, stamp) }
        if !formerIDs.isEmpty { rekeyPlanned(of: formerIDs, to: node, stamp) }
    }

    /// `formerIDs`: gets the id that a mark proves the node's machine to have had.
    private mutating func take(
        _ report: VolumeReport,
        from node: NodeID,
        _ formerIDs: inout Set<NodeID>,
        _ stamp: Stamp
    ) {
        if let found = report.found, found.isFolder == true, take(folder: found, from: node, stamp)
        {
            return
        }
        let known = volumes[report.name, node]
        guard known?.claim == report.asked, volumes.move(of: report.name, on: node) == nil else {
            return
        }
        guard let found = report.found else {
            if let known, known.stage != .planned { lose(known, stamp) }
            return
        }
        if let former = formerRecord(of: found, on: node),
            // Restores can leave a machine with a record under each of two ids.
            found.mark == nil
                ? known?.mark.data ?? 0 == 0
                : found.mark != known?.mark
                    || found.mark == former.mark && nodes[former.node] == nil
                        && (volumes.common.isRestored || rulesVersion < .pins)
        {
            // The former node may not count as down yet. After a restore, another machine may have its id.
            let isReplaced =
                hostname(of: former.node) != former.hostname
                || former.isMissing && volumes.common.isRestored
            guard isReplaced || nodes[former.node]?.value.status.state == .down else { return }
            let ownData = known.flatMap { isOfOtherMachine($0) ? nil : $0.mark.data }
            rekey(former, to: node, stamp)
            if found.mark != nil { formerIDs.insert(former.node) }
            point(
                volumes.uses(of: report.name, on: node).filter { $0.data == ownData },
                at: record(of: report.name, on: node)
            )
        }
        var record = record(of: report.name, on: node)
        record.isEmpty = found.isEmpty
        if found.isFolder == true, found.isLocal { record.disk = .own }
        if !found.isLocal {
            (record.mark, record.stage, record.isMissing) = (VolumeMark(.remote), .exists, false)
            point(volumes.uses(of: record.name, on: node), at: record)
            return write(record, stamp)
        }
        compare(record, with: found, stamp)
    }

    /// Gives a machine that has joined again the volumes that it had not created when it left.
    ///
    /// It cannot report these, so their tasks would wait for its former id for good.
    private mutating func rekeyPlanned(of formerIDs: Set<NodeID>, to node: NodeID, _ stamp: Stamp) {
        guard rulesVersion >= .keptData else { return }
        for record in volumes.allRecords
        where formerIDs.contains(record.node) && record.hostname == hostname(of: node)
            && record.name.isVolumeName && record.stage == .planned
            && record.mark.generation == 0 && volumes[record.name, node] == nil
            && volumes.move(of: record.name, on: record.node) == nil
        {
            rekey(record, to: node, stamp)
        }
    }

    private mutating func compare(_ known: VolumeRecord, with found: VolumeSighting, _ stamp: Stamp)
    {
        var record = known
        if record.mark.kind == .remote,
            !volumes.uses(of: record.name, on: record.node, limit: 1).isEmpty
        {
            return erase(record, stamp)
        }
        if record.mark.data == 0, found.mark == nil {
            (record.mark, record.stage) = (VolumeMark(), .exists)
        } else if found.mark == record.mark || !found.canMark {
            (record.stage, record.isMissing, record.hostname) = (
                .marked, false, hostname(of: record.node)
            )
        } else if record.claim.verdict(on: found) == .needsMark {
            record.isMissing = false
        } else if let mark = found.mark,
            mark.generation >= record.mark.generation || !record.isOwned
                || mark.data != record.mark.data && record.stage == .marked
        {
            return adopt(mark, for: record, stamp)
        } else {
            return lose(record, stamp)
        }
        write(record, stamp)
    }

    /// The record that the same machine had before it left the swarm and joined again.
    private func formerRecord(of found: VolumeSighting, on node: NodeID) -> VolumeRecord? {
        volumes.records(of: found.name).first { other in
            guard other.node != node, volumes.move(of: other.name, on: other.node) == nil else {
                return false
            }
            guard other.hostname == hostname(of: node) else {
                return rulesVersion < .pins && other.mark == found.mark && nodes[other.node] == nil
            }
            // It may have left before it wrote its first mark.
            let isUnmarked =
                rulesVersion >= .pins && found.mark == nil && found.isLocal && other.isOwned
                && other.stage != .marked && other.mark.generation == 0
            return (isUnmarked || other.mark.data == found.mark?.data) && !wasBeside(other, node)
        }
    }

    /// Whether a manager was restored under another hostname, and has not yet reported this record's volume there.
    private func isOfOtherMachine(_ record: VolumeRecord) -> Bool {
        rulesVersion >= .oneShots && volumes.common.isRestored && nodes[record.node] != nil
            && record.hostname != hostname(of: record.node)
    }

    /// The ids that a node's machine may have had before, and that still have records of a volume.
    func formerIDs(of node: NodeID, with name: String) -> [NodeID] {
        guard rulesVersion >= .pins else { return [] }
        return volumes.records(of: name).filter {
            $0.node != node && $0.hostname == hostname(of: node) && !wasBeside($0, node)
        }.map(\.node)
    }

    /// Whether a node has been a member while that of a record, with the same hostname, was alive.
    private func wasBeside(_ record: VolumeRecord, _ node: NodeID) -> Bool {
        record.node != node && record.hostname == hostname(of: node) && record.aliveAfter != .zero
            && nodes[node]?.value.meta.createdAt ?? .zero <= record.aliveAfter
    }

    /// Notes that a node has answered after another one with its hostname had joined.
    mutating func noteAlive(_ node: NodeID, after time: Timestamp, _ stamp: Stamp) {
        guard rulesVersion >= .pins, time != .zero else { return }
        for var record in volumes.allRecords where record.node == node && record.aliveAfter < time {
            record.aliveAfter = time
            write(record, stamp)
        }
    }

    /// Lets a manager that was restored on another node's machine continue that node's data.
    ///
    /// Its id was beside that node, but its machine was not. A node that is alive shows that again.
    mutating func noteNewHostname(of node: NodeID, _ stamp: Stamp) {
        guard volumes.common.isRestored else { return }
        for var record in volumes.allRecords where wasBeside(record, node) {
            record.aliveAfter = .zero
            write(record, stamp)
        }
    }

    /// Notes that the volume of a record is gone.
    private mutating func lose(_ old: VolumeRecord, _ stamp: Stamp) {
        let uses = volumes.uses(of: old.name, on: old.node, limit: 1)
        let isNeeded =
            old.isOwned && old.wasPinned
            || uses.contains { use in
                // Whoever removes a stack and its volume wants to begin anew, unless a label objects.
                services[use.service] != nil
                    || active(use).map { $0.mount.isPinned && $0.mount.swarmDefault != .pins }
                        == true
            }
        guard isNeeded, old.mark.data != 0 else { return erase(old, stamp) }
        if old.isMissing { return }
        var record = old
        // From now on, only a volume with its mark counts as its return.
        (record.isMissing, record.stage) = (true, old.stage == .installed ? .installed : .marked)
        write(record, stamp)
        announce(
            VolumeEvent(kind: .missing, name: old.name, slot: uses.first?.slot, to: old.hostname),
            stamp
        )
        reconcile(old.mark.data, of: old.name, stamp)
    }

    /// Takes a mark that the log does not know, from before a restore or from another swarm.
    private mutating func adopt(_ mark: VolumeMark, for old: VolumeRecord, _ stamp: Stamp) {
        var record = old
        record.hostname = hostname(of: old.node)
        (record.mark, record.stage, record.isMissing, record.isMoved) = (
            mark, .marked, false, false
        )
        // A clone with the original's hostname needs another mark, or it could return as the original.
        if record.isOwned, old.mark.data == 0,
            volumes.records(of: old.name).contains(where: {
                $0.mark == mark && wasBeside($0, old.node)
            })
        {
            let data = Self.dataID(mark.data ^ old.node.mixed)
            record.mark = VolumeMark(data: data, generation: volumes.nextGeneration(of: old.name))
            record.stage = .exists
        }
        write(record, stamp)
        // The id of data that never got its mark was only a guess.
        if old.stage != .marked, old.mark.generation == 0 {
            point(volumes.uses(of: old.name, on: old.node), at: record)
        }
        for data in [old.mark.data, mark.data] where data != 0 {
            reconcile(data, of: old.name, stamp)
        }
    }

    /// Leaves one current copy of a set of data: the one with the latest mark.
    private mutating func reconcile(_ data: UInt64, of name: String, _ stamp: Stamp) {
        let records = volumes.records(of: name)
        func uses(of record: VolumeRecord) -> [VolumeUse] {
            volumes.uses(of: name, on: record.node).filter { $0.data == data }
        }
        let current = records.filter { $0.isOwned && $0.mark.data == data }
        let ranked = current.map { ($0, $0.isMissing ? -1 : uses(of: $0).count) }
        guard
            let best = ranked.max(by: {
                ($0.0.mark.generation, $0.1) < ($1.0.mark.generation, $1.1)
            })?.0
        else { return }
        for var record in records
        where record.node != best.node && volumes.move(of: name, on: record.node) == nil {
            let (users, isCurrent) = (uses(of: record), current.contains(record))
            // Only a later copy takes tasks from theirs, and only after a restore.
            let isDoubted = isCurrent || rulesVersion >= .pins && record.mark.data != data
            let isClone =
                rulesVersion >= .pins && isCurrent && record.hostname != best.hostname
                && record.mark.generation == best.mark.generation
            if !users.isEmpty, isClone || isDoubted && !volumes.common.isRestored { continue }
            if !users.isEmpty {
                // A still later copy is on a node that has not reported yet.
                if record.mark.data == data, record.mark.kind == .outdated,
                    record.mark.generation > best.mark.generation
                {
                    continue
                }
                hold(users, at: best)
                announce(
                    VolumeEvent(
                        kind: .found,
                        name: name,
                        slot: users[0].slot,
                        from: record.hostname,
                        to: best.hostname
                    ),
                    stamp
                )
            }
            guard isCurrent, record.isMissing || record.mark.generation < best.mark.generation
            else { continue }
            record.mark = VolumeMark(.earlier, data: data, generation: record.mark.generation + 1)
            record.stage = .exists
            // Another machine's volume of this name must not get that mark.
            if record.isMissing || isOfOtherMachine(record) {
                erase(record, stamp)
            } else {
                write(record, stamp)
            }
        }
    }
}
