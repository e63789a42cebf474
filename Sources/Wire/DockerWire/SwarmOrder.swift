import JSONWire
package import Node
package import SwarmCore

/// A change of the node's membership, or of the swarm as a whole, with decoded parameters.
///
/// These need certificates, keys or listeners, so the daemon carries them out.
package enum SwarmOrder: Hashable, Sendable {
    /// The reply is the new node's id as a JSON text.
    case start(NewSwarm)
    case join(JoinSwarm)
    case leave(isForced: Bool)
    case update(UpdateSwarm)
    /// The key's 32 bytes.
    case unlock([UInt8])
}

/// A new spec together with new tokens or keys.
package struct UpdateSwarm: Hashable, Sendable {
    package var cluster: ClusterID
    /// The version of the cluster that the client has read.
    package var version: Version
    package var spec: ClusterSpec
    package var replacesWorkerToken = false
    package var replacesManagerToken = false
    package var replacesUnlockKey = false
    /// Replaces the root certificate, if the operator wants that.
    package var newRoot: NewRoot?

    /// PEM texts; both are empty if the swarm makes the new root itself.
    package struct NewRoot: Hashable, Sendable {
        package var certificate: [UInt8]
        package var key: [UInt8]
    }

    package init(cluster: ClusterID, version: Version, spec: ClusterSpec) {
        self.cluster = cluster
        self.version = version
        self.spec = spec
    }

    var replacesAny: Bool {
        replacesWorkerToken || replacesManagerToken || replacesUnlockKey || newRoot != nil
    }
}

extension ClusterSpec {
    /// Reads a spec over another one: 0 and absent members keep the other's values.
    init(_ fields: Fields, over old: ClusterSpec) throws(DockerFault) {
        self = old
        let name = try fields.text("Name")
        if name != "" { annotations.name = name }
        if fields.has("Labels") { annotations.labels = try fields.labels("Labels") }
        let orchestration = try fields.fields("Orchestration")
        taskHistoryMax =
            try orchestration?.number("TaskHistoryRetentionLimit") ?? taskHistoryMax
        if let raft = try fields.fields("Raft") { try self.raft.read(raft) }
        if let period = try fields.fields("Dispatcher")?.duration("HeartbeatPeriod"),
            period != .zero
        {
            heartbeatPeriod = period
        }
        if let authority = try fields.fields("CAConfig") { try readAuthority(authority) }
        if let driver = try fields.fields("TaskDefaults")?.fields("LogDriver") {
            logDriver = try Driver(driver)
        }
        locksManagers = try fields.fields("EncryptionConfig")?.flag("AutoLockManagers") ?? false
    }

    private mutating func readAuthority(_ fields: Fields) throws(DockerFault) {
        if let lifetime = try fields.duration("NodeCertExpiry"), lifetime != .zero {
            certificateLifetime = lifetime
        }
        signingCertificate = Array(try fields.text("SigningCACert").utf8)
        signingKey = Array(try fields.text("SigningCAKey").utf8)
        forceRotate = try fields.number("ForceRotate") ?? forceRotate
        externalCAs = []
        for fields in try fields.list("ExternalCAs") {
            var authority = ExternalCA()
            authority.url = try fields.text("URL")
            authority.options = try fields.labels("Options")
            authority.certificate = Array(try fields.text("CACert").utf8)
            externalCAs.append(authority)
        }
    }
}

extension ClusterSpec.RaftConfig {
    fileprivate mutating func read(_ fields: Fields) throws(DockerFault) {
        if let count = try fields.number("SnapshotInterval", as: UInt64.self), count != 0 {
            snapshotInterval = count
        }
        oldSnapshotsKept = try fields.number("KeepOldSnapshots") ?? oldSnapshotsKept
        if let count = try fields.number("LogEntriesForSlowFollowers", as: UInt64.self), count != 0
        {
            entriesForSlowFollowers = count
        }
        if let ticks = try fields.number("ElectionTick", as: UInt32.self), ticks != 0 {
            electionTick = ticks
        }
        if let ticks = try fields.number("HeartbeatTick", as: UInt32.self), ticks != 0 {
            heartbeatTick = ticks
        }
    }
}
