import Base
import Raft

/// Commands on the cluster object.
extension ClusterState {
    mutating func create(_ new: NewCluster, _ stamp: Stamp) throws(Rejection) {
        guard cluster == nil else { throw Rejection(.alreadyExists, "the cluster already exists") }
        try check(new.spec)
        try check(new)
        var made = Cluster(
            id: new.id,
            meta: Meta(stamp),
            spec: new.spec,
            addressPools: new.addressPools,
            subnetBits: new.subnetBits,
            vxlanPort: new.vxlanPort
        )
        made.rootCA = new.rootCA
        made.keys = new.keys
        made.keyClock = new.keyClock
        made.keysRotatedAt = stamp.time
        made.unlockKeys = new.unlockKeys
        made.isFIPS = new.isFIPS
        made.consensus = new.consensus
        write(made, stamp)
        for (id, name) in new.predefined.named { make(id, .predefined(name), stamp) }
    }

    mutating func update(
        _ id: ClusterID,
        _ version: Version,
        _ spec: ClusterSpec,
        _ stamp: Stamp
    ) throws(Rejection) {
        guard var new = cluster?.value, new.id == id else { throw .missing("cluster", id) }
        guard new.meta.version == version else { throw .outOfSequence(new.meta.version) }
        try check(spec)
        new.spec = spec
        new.meta.touch(stamp)
        write(new, stamp)
    }

    mutating func setKeys(_ keys: ClusterKeys, _ stamp: Stamp) throws(Rejection) {
        guard var new = cluster?.value else { throw .stale("there is no cluster yet") }
        guard new.meta.version == keys.version else { throw .outOfSequence(new.meta.version) }
        if let spec = keys.spec {
            try check(spec)
            new.spec = spec
        }
        if let root = keys.rootCA { new.rootCA = root }
        if let ring = keys.keys {
            guard keys.keyClock > new.keyClock else {
                throw .stale("keys of the clock \(new.keyClock) are there already")
            }
            new.keys = ring
            new.keyClock = keys.keyClock
            new.keysRotatedAt = stamp.time
        }
        if let unlock = keys.unlockKeys { new.unlockKeys = unlock }
        if let blacklist = keys.blacklist { new.blacklist = blacklist }
        new.meta.touch(stamp)
        write(new, stamp)
    }

    mutating func setConsensus(
        _ identity: ClusterIdentity,
        _ stamp: Stamp
    ) throws(Rejection) {
        guard var new = cluster?.value else { throw .stale("there is no cluster yet") }
        guard new.consensus != identity else { throw .stale("the managers' log is that one") }
        if rulesVersion >= .volumes, new.consensus != nil {
            volumes.common.isRestored = true
            keepAllBuilds()
        }
        new.consensus = identity
        new.meta.touch(stamp)
        write(new, stamp)
        for (_, node) in nodes where node.value.manager != nil {
            var left = node.value
            left.manager = nil
            left.meta.touch(stamp)
            write(left, over: node, stamp)
        }
    }
}

extension PredefinedNetworks {
    /// The ids with the names, which are also those of the drivers.
    var named: [(NetworkID, String)] {
        [(host, "host"), (bridge, "bridge")].compactMap { id, name in id.map { ($0, name) } }
    }
}
