extension ServiceSpec {
    /// 0 for a global service.
    var replicaCount: UInt64 {
        switch mode {
        case .replicated(let count), .replicatedJob(_, let count): count
        default: 0
        }
    }

    /// The local volumes that a project's replicas all write to under one name.
    private var commonVolumes: [String] {
        guard annotations.isProject, replicaCount > 1 else { return [] }
        return LocalMounts(self).all.filter { $0.isWritten && $0.name.isVolumeName }.map(\.name)
    }

    /// Why a service must not change to this spec: it would split a volume, or add a writer to it.
    package func scalingRefusal(after old: Service) -> String? {
        guard let volume = commonVolumes.first else { return nil }
        if tiedNode != nil {
            // 0.2.0 did not set the label.
            let hasShared = [old.spec, old.previousSpec].contains {
                $0?.tiedNode != nil && $0?.commonVolumes.isEmpty == false
                    && $0?.annotations.labels[ServiceLabel.sharesVolumes] == nil
            }
            if hasShared || annotations.labels[ServiceLabel.sharesVolumes] != nil { return nil }
        } else if old.spec.tiedNode == nil, replicaCount <= old.spec.replicaCount,
            commonVolumes.allSatisfy(old.spec.commonVolumes.contains)
        {
            // 0.2.0 has split it already.
            return nil
        }
        return
            "\(old.name) writes to the volume \(volume), so it cannot be scaled this way; if its program can share that volume, set 'scale: \(replicaCount)' in the Compose file and run 'waggle deploy'"
    }
}
