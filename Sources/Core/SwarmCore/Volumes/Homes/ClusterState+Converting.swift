/// The step from the homes of rules 2 and 3 to records.
extension ClusterState {
    /// Replaces all homes; it changes no task, and homes that disagree become separate records.
    mutating func convertHomes(_ stamp: Stamp) {
        let all = homes.all
        homes = HomeTable()
        for home in all { convert(home, stamp) }
        for home in all { convertOtherPlaces(of: home, stamp) }
    }

    /// Records a home's volumes, which their node then marks.
    mutating func convert(_ home: Home, _ stamp: Stamp) {
        let user = volumeUser(named: home.key.service)
        let mounts = user?.mounts(inSlot: home.key.slot)
        for name in home.place.volumes {
            let mount = mounts?.first { $0.name == name }
            var record = record(of: name, on: home.place.node)
            if record.mark == VolumeMark() {
                record.mark.data = Self.dataID(home.place.node.mixed)
                // After `--no-copy`, the next task creates the volume.
                let isChosen = home.isHeld && home.others.last?.kind == .earlier
                (record.hostname, record.stage) = (
                    home.place.hostname, isChosen ? .planned : .exists
                )
            }
            record.wasPinned = record.wasPinned || mount?.isPinned == true
            write(record, stamp)
            var use = VolumeUse(home.key, of: name)
            (use.task, use.service, use.assignedAt) = (
                home.task, user?.service.value.id ?? .none, home.startedAt
            )
            (use.isWriter, use.isHeld) = (
                user?.isJob != true && mount?.isWritten != false, home.isHeld
            )
            point([use], at: record)
        }
        guard let old = home.move else { return }
        var move = VolumeMove(id: old.id, of: home.key, to: old.target)
        (move.source, move.names, move.until) = (
            home.place.node, home.place.namedVolumes, old.until
        )
        volumes.common.moves.append(move)
    }

    private mutating func convertOtherPlaces(of home: Home, _ stamp: Stamp) {
        for other in home.others {
            for name in other.volumes {
                let own = volumes[name, home.place.node]
                var record = record(of: name, on: other.node)
                switch other.kind {
                case .outdated: record.mark.kind = .outdated
                case .unfinished: record.mark.kind = .unfinished
                case _ where record.mark.data != 0: continue
                // Only the operator can have taken a pinned task away from its data.
                default:
                    record.mark.kind =
                        own?.wasPinned == false && !home.isHeld ? .diverged : .earlier
                }
                if record.mark.data == 0 {
                    record.mark.data = own?.mark.data ?? Self.dataID(other.node.mixed)
                }
                (record.hostname, record.stage) = (other.hostname, .exists)
                write(record, stamp)
            }
        }
    }
}
