/// A task that runs away from its data, or waits for data that no node has.
package struct VolumeProblem: Hashable, Sendable {
    package let service: String
    /// The cause, and after a semicolon what to do.
    package let text: String
}

extension ClusterState {
    /// What the operator has to decide about volumes; each manager lists it.
    package var volumeProblems: [VolumeProblem] {
        let diverged = divergedCopies
        return services.lazy.map(\.value).filter {
            $0.value.template.value.hasMounts && !$0.value.isPendingDelete
        }
        .flatMap { volumeProblems(of: VolumeUser($0, in: self), diverged) }
    }

    private var divergedCopies: [String: [VolumeRecord]] {
        Dictionary(grouping: volumes.allRecords.filter { $0.mark.kind == .diverged }, by: \.name)
    }

    private func volumeProblems(
        of user: VolumeUser,
        _ diverged: [String: [VolumeRecord]]
    ) -> [VolumeProblem] {
        var texts: [String] = []
        for mount in user.isGlobal ? user.mounts(inSlot: 0) : [] where mount.isPinned {
            texts += volumes.records(of: mount.name).filter(\.isMissing).map {
                "the volume \($0.name) of \(user.name) on \($0.hostname) was removed; restore it if you can, then run 'waggle volume accept \(user.name)'"
            }
        }
        for (slot, uses) in volumes.slots(of: user.name) {
            for (name, use) in uses where user.mount(name, inSlot: slot) != nil {
                let other = diverged[use.name]?.first { $0.mark.data == use.data }
                guard let text = problem(of: use, user, diverged: other) else { continue }
                if user.isJob || slot == 1 || !tasks(in: use.slot).isEmpty { texts.append(text) }
            }
        }
        return texts.map { VolumeProblem(service: user.name, text: $0) }
    }

    private func problem(of use: VolumeUse, _ user: VolumeUser, diverged: VolumeRecord?) -> String?
    {
        let record = record(of: use.name, on: use.node)
        var task: String { name(of: use.slot) }
        func advice(_ hostname: String) -> String {
            "use that data with 'waggle volume move --no-copy \(task) \(hostname)', or go on without it with 'waggle volume accept \(task)'"
        }
        if let node = use.awayOn, use.isWriter || !use.isAccepted {
            return
                "\(task) has started on \(hostname(of: node)), but the data of its volume \(use.name) is on \(record.hostname); \(advice(record.hostname))"
        }
        if record.isMissing || record.wasLost {
            return
                "the volume \(use.name) of \(task) on \(record.hostname) was removed; restore it if you can, then run 'waggle volume accept \(task)'"
        }
        if record.mark.kind != .remote,
            record.mark.kind != .current || record.mark.data != use.data,
            volumes.move(of: use.name, on: use.node) == nil
        {
            return
                "the volume \(use.name) of \(task) on \(record.hostname) is outdated; start the node that has the current copy"
        }
        if let other = use.passedOver != ""
            ? use.passedOver : use.isWriter ? diverged?.hostname : nil
        {
            return
                "\(task) uses the volume \(use.name) on \(record.hostname), which has other data on \(other); \(advice(other))"
        }
        guard let other = conflict(of: use, user) else { return nil }
        let there = self.record(of: use.name, on: other.node).hostname
        return
            "\(task) uses the volume \(use.name) on \(record.hostname), but \(name(of: other.slot)) uses it on \(there); \(advice(there))"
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
