import Base
package import Raft
package import SwarmCore

// Nodes and the cluster, from objects.proto and types.proto.

extension Node: WireMessage {
    package static var empty: Node { Node(id: .none, meta: Meta(), spec: NodeSpec()) }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.id(1, &id)
        coder.message(2, &meta)
        coder.message(3, &spec)
        coder.message(4, &description)
        coder.message(5, &status)
        coder.message(6, &manager)
        coder.message(8, &certificate)
        coder.kind(9, &role)
        coder.messages(10, &attachments)
        coder.number(11, &vxlanPort)
        coder.message(1002, &reason)
        coder.time(1003, &stateSince)
        coder.id(1004, &formerID)
        coder.time(1005, &leftAt)
    }
}

extension ManagerStatus: WireMessage {
    package static var empty: ManagerStatus {
        ManagerStatus(raftID: RaftID(0), address: "", rules: RulesVersion(0))
    }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        var id = raftID.raw
        coder.number(1, &id)
        raftID = RaftID(id)
        coder.text(2, &address)
        var version = rules.raw
        coder.number(1000, &version)
        rules = RulesVersion(version)
    }
}

extension ClusterIdentity: WireMessage {
    package static var empty: ClusterIdentity { ClusterIdentity(high: 0, low: 0, epoch: 0) }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        var (high, low, epoch) = (high, low, epoch)
        coder.number(1, &high)
        coder.number(2, &low)
        coder.number(3, &epoch)
        self = ClusterIdentity(high: high, low: low, epoch: epoch)
    }
}

extension Node.Status: WireMessage {
    package static var empty: Self { Self() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.kind(1, &state)
        coder.text(2, &message)
        coder.text(3, &address)
    }
}

extension NodeDescription: WireMessage {
    package static var empty: NodeDescription { NodeDescription() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.text(1, &hostname)
        coder.message(2, &platform)
        coder.message(3, &resources)
        coder.message(4, &engine)
        coder.message(5, &tls)
        coder.flag(6, &isFIPS)
        coder.message(1000, &problems)
    }
}

extension NodeDescription.Engine: WireMessage {
    package static var empty: Self { Self() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.text(1, &version)
        coder.labels(2, &labels)
        coder.messages(3, &plugins)
    }
}

extension NodeDescription.Plugin: WireMessage {
    package static var empty: Self { Self() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.text(1, &kind)
        coder.text(2, &name)
    }
}

extension NodeDescription.TLS: WireMessage {
    package static var empty: Self { Self() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.bytes(1, &trustRoot)
        coder.bytes(2, &issuerSubject)
        coder.bytes(3, &issuerPublicKey)
    }
}

extension Certificate: WireMessage {
    package static var empty: Certificate { Certificate() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.kind(1, &role)
        coder.bytes(2, &request)
        var status = StatusRecord(state: state, error: error)
        coder.message(3, &status)
        state = status.state
        error = status.error
        coder.bytes(4, &certificate)
        coder.text(5, &commonName)
    }

    /// `IssuanceStatus`.
    struct StatusRecord: WireMessage {
        var state = State.unknown
        var error = ""

        static var empty: StatusRecord { StatusRecord() }

        mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
            coder.kind(1, &state)
            coder.text(2, &error)
        }
    }
}

extension EncryptionKey: WireMessage {
    package static var empty: EncryptionKey { EncryptionKey() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.text(1, &subsystem)
        coder.number(2, &algorithm)
        coder.bytes(3, &key)
        coder.number(4, &lamportTime)
    }
}

extension RootCA: WireMessage {
    package static var empty: RootCA { RootCA() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.bytes(1, &key)
        coder.bytes(2, &certificate)
        coder.text(3, &certificateHash)
        var tokens = TokensRecord(worker: workerToken, manager: managerToken)
        coder.message(4, &tokens)
        workerToken = tokens.worker
        managerToken = tokens.manager
        coder.message(5, &rotation)
        coder.number(6, &lastForcedRotation)
    }

    /// `JoinTokens`.
    struct TokensRecord: WireMessage {
        var worker = ""
        var manager = ""

        static var empty: TokensRecord { TokensRecord() }

        mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
            coder.text(1, &worker)
            coder.text(2, &manager)
        }
    }
}

extension RootCA.Rotation: WireMessage {
    package static var empty: Self { Self() }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.bytes(1, &certificate)
        coder.bytes(2, &key)
        coder.bytes(3, &crossSigned)
        coder.bytes(1000, &publicKey)
    }
}

extension Cluster.Blacklisted: WireMessage {
    package static var empty: Self { Self(commonName: "", expiry: .zero) }

    /// An entry of a map with `BlacklistedCertificate` values.
    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.text(1, &commonName)
        var record = ExpiryRecord(expiry: expiry)
        coder.message(2, &record)
        expiry = record.expiry
    }

    struct ExpiryRecord: WireMessage {
        var expiry = Timestamp.zero

        static var empty: ExpiryRecord { ExpiryRecord() }

        mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) { coder.time(1, &expiry) }
    }
}

extension SwarmCalendar.Step: WireMessage {
    package static var empty: Self { Self(since: .zero, date: .zero) }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.time(1, &since)
        coder.time(2, &date)
    }
}

extension Cluster: WireMessage {
    package static var empty: Cluster {
        Cluster(
            id: .none,
            meta: Meta(),
            spec: .empty,
            addressPools: [],
            subnetBits: 0,
            vxlanPort: 0
        )
    }

    package mutating func fields<Coder: FieldCoder>(_ coder: inout Coder) {
        coder.id(1, &id)
        coder.message(2, &meta)
        coder.message(3, &spec)
        coder.message(4, &rootCA)
        coder.messages(5, &keys)
        coder.number(6, &keyClock)
        coder.messages(8, &blacklist)
        coder.messages(9, &unlockKeys)
        coder.flag(10, &isFIPS)
        coder.blocks(11, &addressPools)
        var bits = UInt32(subnetBits)
        coder.number(12, &bits)
        subnetBits = Int(min(bits, 128))
        coder.number(13, &vxlanPort)
        coder.time(1000, &keysRotatedAt)
        coder.message(1001, &consensus)
        coder.messages(1002, &expectedNodes)
        coder.time(1003, &expectsUntil)
        coder.messages(1004, &calendar.steps)
    }
}

extension FieldCoder {
    mutating func blocks(_ field: Int, _ value: inout [CIDR]) {
        var texts = value.map(\.description)
        self.texts(field, &texts)
        if texts.count == value.count { return }
        let blocks = texts.compactMap { CIDR($0) }
        if blocks.count == texts.count { value = blocks } else { refuse(field) }
    }
}
