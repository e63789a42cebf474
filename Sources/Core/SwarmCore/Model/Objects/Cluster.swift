package import Base
package import Raft

/// The cluster object.
///
/// There is one, named `default`.
package struct Cluster: Hashable, Sendable {
    package var id: ClusterID
    package var meta: Meta
    package var spec: ClusterSpec
    package var rootCA = RootCA()
    package var keys: [EncryptionKey] = []
    package var keyClock: UInt64 = 0
    /// When `keys` were last replaced, so that a new leader continues their rotation.
    package var keysRotatedAt = Timestamp.zero
    /// Common names of revoked certificates, each with the time at which the certificate expires.
    package var blacklist: [Blacklisted] = []
    package var unlockKeys: [EncryptionKey] = []
    package var isFIPS = false
    /// Address pools that subnets are allocated from, in order.
    package var addressPools: [CIDR]
    package var subnetBits: Int
    package var vxlanPort: UInt32
    /// The identity of the managers' log, which a joining manager needs to take part.
    package var consensus: ClusterIdentity?
    /// The nodes of an imported swarm that have not joined yet.
    package var expectedNodes: [FormerNode] = []
    /// Until when new tasks wait for them.
    package var expectsUntil: Timestamp?
    package var calendar = SwarmCalendar()

    package init(
        id: ClusterID,
        meta: Meta,
        spec: ClusterSpec,
        addressPools: [CIDR],
        subnetBits: Int,
        vxlanPort: UInt32
    ) {
        self.id = id
        self.meta = meta
        self.spec = spec
        self.addressPools = addressPools
        self.subnetBits = subnetBits
        self.vxlanPort = vxlanPort
    }

    package struct Blacklisted: Hashable, Sendable {
        package var commonName: String
        package var expiry: Timestamp

        package init(commonName: String, expiry: Timestamp) {
            self.commonName = commonName
            self.expiry = expiry
        }
    }
}

package struct RootCA: Hashable, Sendable {
    package struct Rotation: Hashable, Sendable {
        package var certificate: [UInt8] = []
        package var key: [UInt8] = []
        package var crossSigned: [UInt8] = []
        /// As nodes report it once they have stored a new certificate; empty before rules version 5.
        package var publicKey: [UInt8] = []

        package init() {}
    }

    package var key: [UInt8] = []
    package var certificate: [UInt8] = []
    package var certificateHash = ""
    package var workerToken = ""
    package var managerToken = ""
    package var rotation: Rotation?
    package var lastForcedRotation: UInt64 = 0

    package init() {}
}

package struct EncryptionKey: Hashable, Sendable {
    package var subsystem = ""
    package var algorithm: UInt8 = 0
    package var key: [UInt8] = []
    package var lamportTime: UInt64 = 0

    package init() {}
}
