import Base
import JSONWire
package import SwarmCore

extension Cluster {
    private static let unlockKeyPrefix = "SWMKEY-1-"
    private static let unlockKeyBytes = 32

    /// Without tokens and keys, as in `/info`.
    func writeInfo(to out: inout ObjectWriter, authority: NodeDescription.TLS?) {
        out.begin(id, calendar.dated(meta))
        out.add("Spec", spec.json)
        out.add("TLSInfo", authority?.json ?? [:])
        out.add("RootRotationInProgress", .bool(rootCA.rotation != nil))
        // Clients expect Docker's default here, and only projects' networks prefer the other pool.
        let usual = addressPools.filter { IPAMState.projectPool?.contains($0) != true }
        out.add("DefaultAddrPool", .strings((usual.isEmpty ? addressPools : usual).map { "\($0)" }))
        out.add("SubnetSize", .integer(subnetBits))
        out.add("DataPathPort", .integer(vxlanPort))
    }

    /// The key that unlocks managers, in the form that users type; empty if there is none.
    var unlockKey: String {
        guard let key = unlockKeys.first?.key, spec.locksManagers else { return "" }
        return Self.unlockKeyPrefix + Base64.encode(key).prefix { $0 != "=" }
    }

    /// The bytes of a key that a user typed; nil if the text is none.
    package static func unlockKey(from text: String) -> [UInt8]? {
        let text = text.filter { !$0.isWhitespace }
        guard text.hasPrefix(unlockKeyPrefix),
            let key = Base64.decode(String(text.dropFirst(unlockKeyPrefix.count))),
            key.count == unlockKeyBytes
        else { return nil }
        return key
    }
}

extension ClusterSpec {
    var json: JSONValue {
        var out = ObjectWriter()
        out.add("Name", .string(annotations.name))
        out.add("Labels", annotations.labels.json)
        out.add("Orchestration", ["TaskHistoryRetentionLimit": .integer(taskHistoryMax)])
        out.add(
            "Raft",
            [
                "SnapshotInterval": .integer(raft.snapshotInterval),
                "KeepOldSnapshots": .integer(raft.oldSnapshotsKept),
                "LogEntriesForSlowFollowers": .integer(raft.entriesForSlowFollowers),
                "ElectionTick": .integer(raft.electionTick),
                "HeartbeatTick": .integer(raft.heartbeatTick),
            ]
        )
        out.add("Dispatcher", ["HeartbeatPeriod": (heartbeatPeriod ?? .zero).json])
        var authority = ObjectWriter()
        authority.add(ifAny: "NodeCertExpiry", certificateLifetime?.json)
        authority.add(ifAny: "ExternalCAs", externalCAs.map { $0.json })
        authority.add(ifAny: "ForceRotate", forceRotate)
        out.add("CAConfig", authority.value)
        out.add("TaskDefaults", logDriver.map { ["LogDriver": $0.json] } ?? [:])
        out.add("EncryptionConfig", ["AutoLockManagers": .bool(locksManagers)])
        return out.value
    }
}

extension ClusterSpec.ExternalCA {
    var json: JSONValue {
        var out = ObjectWriter()
        out.add("Protocol", "cfssl")
        out.add("URL", .string(url))
        out.add(ifAny: "Options", options.jsonIfAny)
        out.add("CACert", .string(String(decoding: certificate, as: UTF8.self)))
        return out.value
    }
}
