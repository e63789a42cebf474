import Base
import ClusterWire
import LinuxSystem
import OpenSSL
package import Raft
package import SwarmCore

/// A new swarm: its authority, join tokens and gossip keys, and the identity of its first manager.
package struct Founding: Sendable {
    /// What the operator chose.
    package struct Choices: Hashable, Sendable {
        package var spec = ClusterSpec()
        package var availability = NodeSpec.Availability.active
        package var addressPools = NewCluster.defaultPools
        package var subnetBits = 24
        package var vxlanPort: UInt32 = 4789
        /// Where other nodes reach the manager, such as `10.0.0.1:2377`.
        package var address: String
        /// Nil for a new one.
        package var root: RootCA?
        /// Whether the ingress network is encrypted.
        package var isEncrypted = false

        package init(address: String) { self.address = address }
    }

    /// The previous, the current and the next key of each subsystem.
    private static let keysKept = 3
    private static let gossipKeyBytes = 16

    package let identity: NodeIdentity
    package let raftID = RaftID(1)
    package let consensus: ClusterIdentity
    /// What opens the files of managers; nil unless the swarm is to lock them.
    package let unlockKey: [UInt8]?
    /// The first commands of the swarm, which create it with its first node.
    package let commands: [Command]

    /// `now` is in seconds since 1970.
    ///
    /// Throws: `OpenSSL` faults, which only a lack of memory can cause.
    package init(_ choices: Choices, at now: Int64) throws {
        var ids = IDGenerator(seed: KernelRandom.uint64())
        let (cluster, node) = (ids.next(Cluster.self), ids.next(Node.self))
        consensus = ClusterIdentity(
            high: KernelRandom.uint64(),
            low: KernelRandom.uint64(),
            epoch: 1
        )
        var root = try choices.root.map { RootCA($0.certificate, key: $0.key) } ?? RootCA(at: now)
        if let given = choices.root {
            (root.workerToken, root.managerToken) = (given.workerToken, given.managerToken)
        }
        let authority = try CertificateAuthority(pem: root.certificate, key: root.key)
        let key = try PrivateKey()
        let request = try CertificateRequest(for: key)
        let certificate = try authority.issue(
            request,
            to: node,
            as: .manager,
            in: cluster,
            at: now,
            lifetime: choices.spec.certificateSeconds
        )
        identity = NodeIdentity(
            cluster: cluster,
            node: node,
            root: root.certificate,
            certificate: try certificate.pem(),
            key: try key.pem()
        )
        var new = NewCluster(id: cluster)
        new.spec = choices.spec
        new.rootCA = root
        (new.keys, new.keyClock) = Self.gossipKeys()
        if choices.spec.locksManagers { new.unlockKeys = [.unlocking()] }
        unlockKey = new.unlockKeys.first?.key
        new.addressPools = choices.addressPools
        new.subnetBits = choices.subnetBits
        new.vxlanPort = choices.vxlanPort
        new.consensus = consensus
        new.predefined.host = ids.next()
        new.predefined.bridge = ids.next()
        let issued = SwarmCore.Certificate(
            issued: identity.certificate,
            for: try request.pem(),
            to: node
        )
        var spec = NodeSpec()
        spec.desiredRole = .manager
        spec.membership = .accepted
        spec.availability = choices.availability
        var ingress = NetworkSpec(name: "ingress")
        ingress.driver = Driver(name: "overlay")
        ingress.isIngress = true
        ingress.settleEncryption(byDefault: choices.isEncrypted)
        commands = [
            .createCluster(new),
            .createNode(node, spec, issued, .manager),
            .setManager(node, ManagerStatus(raftID: raftID, address: choices.address)),
            .raiseRules(.newest),
            .createNetwork(ids.next(), ingress),
        ]
    }

    /// The keys and their clock, which counts on with each key.
    private static func gossipKeys() -> ([EncryptionKey], UInt64) {
        var clock = KernelRandom.uint64() & 0xffff
        var keys: [EncryptionKey] = []
        for subsystem in ["networking:gossip", "networking:ipsec"] {
            for _ in 0..<keysKept {
                clock += 1
                var key = EncryptionKey()
                key.subsystem = subsystem
                key.key = KernelRandom.bytes(gossipKeyBytes)
                key.lamportTime = clock
                keys.append(key)
            }
        }
        return (keys, clock)
    }
}

extension EncryptionKey {
    /// A new key that unlocks managers.
    package static func unlocking() -> EncryptionKey {
        var key = EncryptionKey()
        key.subsystem = "swarm-manager"
        key.key = KernelRandom.bytes(32)
        return key
    }
}

extension CertificateAuthority {
    /// Seconds that the root certificate is valid: 20 years.
    private static let rootLifetime: Int64 = 630_720_000
    /// Seconds before its creation at which the root's validity begins.
    private static let rootLeeway: Int64 = 300
    /// A date before this build: 2026-01-01.
    private static let knownDate: Int64 = 1_767_225_600

    /// Creates a swarm's root.
    init(root key: PrivateKey, at now: Int64) throws(LibraryFault) {
        // No node can renew a root, so it has to be valid today also if the clock is years off.
        let (first, last) = (min(now, Self.knownDate), max(now, Self.knownDate))
        let validity = (first - Self.rootLeeway)...(last + Self.rootLifetime)
        try self.init(naming: "swarm-ca", key: key, validity: validity)
    }
}

extension RootCA {
    /// A new authority with its join tokens; `now` is in seconds since 1970.
    package init(at now: Int64) throws {
        let key = try PrivateKey()
        self.init(
            try CertificateAuthority(root: key, at: now).certificate.pem(),
            key: try key.pem()
        )
    }

    /// An authority with new join tokens.
    init(_ certificate: [UInt8], key: [UInt8]) {
        self.init()
        self.certificate = certificate
        self.key = key
        certificateHash = "sha256:" + SHA256.hash(certificate.span).hexadecimal()
        self = renewed(worker: true, manager: true)
    }

    /// The same authority with new secrets in the chosen tokens; nodes that joined stay.
    package func renewed(worker: Bool, manager: Bool) -> RootCA {
        var new = self
        let digest = SHA256.hash(certificate.span)
        func token() -> String {
            let secret = KernelRandom.bytes(JoinToken.secretBytes)
            return "\(JoinToken(digest: digest, secret: secret))"
        }
        if worker { new.workerToken = token() }
        if manager { new.managerToken = token() }
        return new
    }
}
