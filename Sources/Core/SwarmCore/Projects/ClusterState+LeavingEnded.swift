/// A command that has ended keeps no volume from moving: it stays behind, and ties no other service.
extension ClusterState {
    /// The `begin` of a move, with the services that it has to leave behind.
    func leavingEnded(_ change: VolumeChange) -> VolumeChange {
        guard change.step == .begin, let target = node(change.node)
        else { return change }
        let named = change.takeOver?.services ?? [change.slot.service]
        var change = change
        change.endedServices = volumes.services.filter { name in
            guard !named.contains(name), let service = service(named: name),
                !PlacementCheck(service.spec).fits(target)
            else { return false }
            return EndedCommand(service, in: self) != nil && isAtRest(service)
        }
        return change
    }

    /// Whether the service is tied only by a volume, so that a move of that volume may take it along.
    func followsVolume(_ service: Service) -> Bool {
        rulesVersion >= .oneShots
            && service.spec.annotations.labels[ServiceLabel.projectFollows] != nil
    }

    /// Lets such services run on the target; the move fails if the service that has tied them still runs.
    mutating func untieFollowers(of move: VolumeMove, _ stamp: Stamp) {
        for name in Set(slots(of: move).map(\.service)).sorted() {
            guard let old = findService(named: name), followsVolume(old.value),
                let node = old.value.spec.tiedNode, node != move.target
            else { continue }
            func untied(_ tied: ServiceSpec) -> ServiceSpec {
                guard tied.annotations.labels[ServiceLabel.projectFollows] != nil else {
                    return tied
                }
                var spec = tied
                spec.annotations.labels[ServiceLabel.projectFollows] = nil
                spec.task.placement?.constraints.removeAll {
                    $0 == ServiceSpec.constraint(to: node)
                }
                return spec
            }
            relocate(
                old,
                to: untied(old.value.spec),
                previous: old.value.previousSpec.map(untied),
                stamp
            )
        }
    }
}
