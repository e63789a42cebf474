import Base

extension ClusterState {
    /// What the operator has to decide about volumes; each manager lists it.
    package var volumeProblems: [ServiceProblem] {
        var copies = OtherCopies(
            diverged: Dictionary(
                grouping: volumes.allRecords.filter { $0.mark.kind == .diverged },
                by: \.name
            )
        )
        return services.map(\.value).filter {
            $0.value.template.value.hasMounts && !$0.value.isPendingDelete
        }
        .flatMap { volumeProblems(of: VolumeUser($0, in: self), &copies) }
    }

    /// By the names of volumes.
    private struct OtherCopies {
        let diverged: [String: [VolumeRecord]]
        /// Filled as the names come up.
        var unused: [String: [VolumeRecord]] = [:]
    }

    /// The copies with files that no service uses, and of which the operator does not know that.
    func unusedCopies(of name: String) -> [VolumeRecord] {
        guard name.isVolumeName else { return [] }
        return volumes.records(of: name).filter { record in
            record.mark.kind == .current && record.stage != .planned && !record.isEmpty
                && !record.isMissing && !record.isAccepted
                && volumes.move(of: name, on: record.node) == nil && hasNoWriter(record)
                && volumes.uses(of: name, on: record.node, limit: 1).allSatisfy {
                    active($0) == nil
                }
                && liveTasks(mounting: [name], on: record.node).isEmpty
        }
    }

    /// The hostname of a node with data that a service may be meant to run on, and does not.
    private func passedOver(
        _ mount: DataMount,
        by user: VolumeUser,
        _ copies: inout OtherCopies
    ) -> String? {
        // Replicas without a pin leave copies on many nodes, as in Docker.
        guard mount.isOwner, user.isSingle || mount.isPinned && mount.isWritten else { return nil }
        let found = copies.unused[mount.name] ?? unusedCopies(of: mount.name)
        copies.unused[mount.name] = found
        return found.first?.hostname
    }

    private func volumeProblems(
        of user: VolumeUser,
        _ copies: inout OtherCopies
    ) -> [ServiceProblem] {
        var complaints: [Complaint] = []
        for mount in user.isGlobal ? user.mounts(inSlot: 0) : [] where mount.isPinned {
            complaints += volumes.records(of: mount.name).filter(\.isMissing).map {
                Complaint(
                    "the volume \($0.name) of \(user.name) on \($0.hostname) was removed",
                    fix: "restore it if you can, then run 'waggle volume accept \(user.name)'"
                )
            }
            if let other = passedOver(mount, by: user, &copies),
                countTasks(of: user.service.value.id, where: { $0.value.isServing }) > 0
            {
                complaints.append(
                    Complaint(
                        "\(user.name) has no task on \(other), which has data in its volume \(mount.name)",
                        fix:
                            "let it run there, or go on without that data with 'waggle volume accept \(user.name)'"
                    )
                )
            }
        }
        // One task speaks for all replicas.
        var named: Set<String> = []
        for (slot, uses) in user.isGlobal ? SortedMap() : volumes.slots(of: user.name) {
            for (name, use) in uses {
                guard let mount = user.mount(name, inSlot: slot) else { continue }
                let isKnown = !named.insert(name).inserted
                let diverged = copies.diverged[name]?.first { $0.mark.data == use.data }
                let other =
                    (use.isWriter ? diverged?.hostname : nil)
                    ?? (isKnown ? nil : passedOver(mount, by: user, &copies))
                guard let complaint = problem(of: use, user, otherData: other) else { continue }
                if user.isJob || slot == 1 || !tasks(in: use.slot).isEmpty {
                    complaints.append(complaint)
                }
            }
        }
        return complaints.map { ServiceProblem(service: user.name, problem: Problem(.volume, $0)) }
    }

    private func problem(of use: VolumeUse, _ user: VolumeUser, otherData: String?) -> Complaint? {
        let record = record(of: use.name, on: use.node)
        var task: String { name(of: use.slot) }
        func advice(_ hostname: String) -> String {
            "use that data with 'waggle volume move --no-copy \(task) \(hostname)', or go on without it with 'waggle volume accept \(task)'"
        }
        if let node = use.awayOn, use.isWriter || !use.isAccepted {
            return
                Complaint(
                    "\(task) has started on \(hostname(of: node)), but the data of its volume \(use.name) is on \(record.hostname)",
                    fix: advice(record.hostname)
                )
        }
        if record.disk == .covered {
            return Complaint(
                "\(task) has written \(use.name) to the disk of \(record.hostname), and a shared file system now hides these files",
                fix:
                    "copy what you need from below that mount, then run 'waggle volume accept \(task)'"
            )
        }
        if record.isMissing || record.wasLost {
            return
                Complaint(
                    "the volume \(use.name) of \(task) on \(record.hostname) was removed",
                    fix: nodes[record.node] == nil
                        ? "that node has left the swarm, so run \(freshStart(of: use.slot))"
                        : "restore it if you can, then run 'waggle volume accept \(task)'"
                )
        }
        if record.mark.kind != .remote,
            record.mark.kind != .current || record.mark.data != use.data,
            volumes.move(of: use.name, on: use.node) == nil
        {
            return
                Complaint(
                    "the volume \(use.name) of \(task) on \(record.hostname) is outdated",
                    fix: "start the node that has the current copy"
                )
        }
        if let split = splitProblem(of: use) { return split }
        if let other = otherData {
            return
                Complaint(
                    "\(task) uses the volume \(use.name) on \(record.hostname), which has other data on \(other)",
                    fix: advice(other)
                )
        }
        guard let other = conflict(of: use, user) else { return nil }
        let there = self.record(of: use.name, on: other.node).hostname
        return
            Complaint(
                "\(task) uses the volume \(use.name) on \(record.hostname), but \(name(of: other.slot)) uses it on \(there)",
                fix: advice(there)
            )
    }

    /// The use of another service that should mean the same data, but is on another node.
    private func conflict(of use: VolumeUse, _ user: VolumeUser) -> VolumeUse? {
        guard user.isSingle, use.slot.slot == 1, !use.isAccepted, use.name.isVolumeName,
            use.data != 0
        else { return nil }
        return volumes.services(using: use.name).lazy
            .compactMap { volumes.use(of: use.name, by: ServiceSlot(service: $0, slot: 1)) }
            .first { other in
                // Nobody should be advised to take a database to the copy of its job.
                other.node != use.node && other.data != 0 && (other.isWriter || !use.isWriter)
                    && active(other)?.user.isSingle == true && !isSeparate(other, from: user)
            }
    }
}
