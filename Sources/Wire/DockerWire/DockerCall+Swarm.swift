import Base
import JSONWire
import Node
import SwarmCore

/// `/swarm`.
extension DockerCall {
    /// Ports that VXLAN may use.
    private static let vxlanPorts: ClosedRange<UInt32> = 1024...49_151

    func swarm() throws(DockerFault) -> DockerAnswer {
        switch (request.method, rest.first, rest.count) {
        case ("GET", nil, _):
            try node.checkManager()
            var out = ObjectWriter()
            let cluster = try cluster()
            cluster.writeInfo(to: &out, authority: node.authority)
            out.add(
                "JoinTokens",
                [
                    "Worker": .string(cluster.rootCA.workerToken),
                    "Manager": .string(cluster.rootCA.managerToken),
                ]
            )
            return .reply(.json(out.value))
        case ("POST", "init", 1): return .order(.start(try newSwarm()))
        case ("POST", "join", 1): return .order(.join(try joinSwarm()))
        case ("POST", "leave", 1): return try leaveSwarm()
        case ("POST", "update", 1): return try updateSwarm()
        case ("POST", "unlock", 1): return try unlockSwarm()
        case ("GET", "unlockkey", 1):
            try node.checkManager()
            return .reply(.json(["UnlockKey": .string(try cluster().unlockKey)]))
        default: throw .noPage
        }
    }

    private func cluster() throws(DockerFault) -> Cluster {
        guard let cluster = state.cluster?.value else { throw .noLeader }
        return cluster
    }

    private func checkAlone() throws(DockerFault) {
        if node.membership == .inactive { return }
        throw DockerFault(
            503,
            "This node is already part of a swarm. Use \"docker swarm leave\" to leave this swarm "
                + "and join another one."
        )
    }

    func newSwarm() throws(DockerFault) -> NewSwarm {
        let fields = try request.object()
        var new = NewSwarm()
        new.continuesAlone = try fields.flag("ForceNewCluster")
        if !new.continuesAlone { try checkAlone() }
        new.listenAddress = try listenAddress(fields)
        new.advertiseAddress = try fields.text("AdvertiseAddr")
        new.dataPathAddress = try fields.text("DataPathAddr")
        let port = try fields.number("DataPathPort", as: UInt32.self) ?? 0
        if port != 0 {
            guard Self.vxlanPorts.contains(port) else {
                throw DockerFault(
                    500,
                    "Datapath port number is not in valid range (1024-49151) : \(port)"
                )
            }
            new.vxlanPort = port
        }
        if let spec = try fields.fields("Spec") { new.spec = try ClusterSpec(spec, over: new.spec) }
        if try fields.flag("AutoLockManagers") { new.spec.locksManagers = true }
        try Unsupported.check(new.spec, Unsupported.cluster)
        try new.spec.checkLimits(after: ClusterSpec())
        // Its server could not sign for a root that is only made now.
        if !new.spec.externalCAs.isEmpty {
            throw DockerFault(
                501,
                "--external-ca: create the swarm without it; then give it your root with \"docker swarm "
                    + "ca --rotate --ca-cert FILE --ca-key FILE\", and use \"docker swarm update\""
            )
        }
        if new.spec.takeNewRoot() != nil { throw Unsupported.fault("CAConfig.SigningCACert") }
        new.availability = try availability(fields)
        for text in try fields.texts("DefaultAddrPool") {
            guard let pool = CIDR(text) else {
                throw DockerFault(400, "invalid CIDR address: \(text)")
            }
            new.addressPools.append(pool)
        }
        let bits = try fields.number("SubnetSize", as: Int.self) ?? 0
        guard bits == 0 || (1...29).contains(bits) else {
            throw DockerFault(400, "subnet size \(bits) is not between 1 and 29")
        }
        if bits != 0 { new.subnetBits = bits }
        return new
    }

    private func joinSwarm() throws(DockerFault) -> JoinSwarm {
        try checkAlone()
        let fields = try request.object()
        var join = JoinSwarm()
        join.listenAddress = try listenAddress(fields)
        join.advertiseAddress = try fields.text("AdvertiseAddr")
        join.dataPathAddress = try fields.text("DataPathAddr")
        join.remoteAddresses = try fields.texts("RemoteAddrs")
        if join.remoteAddresses.isEmpty || join.remoteAddresses.contains("") {
            throw DockerFault(400, "at least 1 RemoteAddr is required to join")
        }
        join.token = try fields.text("JoinToken")
        join.availability = try availability(fields)
        return join
    }

    private func listenAddress(_ fields: Fields) throws(DockerFault) -> String {
        let address = try fields.text("ListenAddr")
        if address == "" { throw DockerFault(400, "invalid ListenAddr \"\": invalid address") }
        return address
    }

    private func availability(
        _ fields: Fields
    ) throws(DockerFault) -> NodeSpec.Availability {
        try fields.choice("Availability", Names.availability, standard: .active)
    }

    private func leaveSwarm() throws(DockerFault) -> DockerAnswer {
        let isForced = request.flag("force")
        switch node.membership {
        case .inactive: throw DockerFault(503, "This node is not part of a swarm")
        case .locked where !isForced:
            throw DockerFault(
                503,
                "Swarm is encrypted and locked. Please unlock it first or use `--force` to ignore "
                    + "this message."
            )
        case .manager where !isForced: throw DockerFault(503, managerLeaveText)
        default: return .order(.leave(isForced: isForced))
        }
    }

    /// Why a manager should not simply leave.
    private var managerLeaveText: String {
        var text =
            "You are attempting to leave the swarm on a node that is participating as a manager. "
        let count = node.managers.count
        let left = node.reachableCount - 1
        if count <= 1 {
            return text + "Removing the last manager erases all current state of the swarm. "
                + "Use `--force` to ignore this message. "
        }
        if left <= count / 2 {
            text +=
                "Removing this node leaves \(left) managers out of \(count). Without a Raft quorum "
                + "your swarm will be inaccessible. The only way to restore a swarm that has lost "
                + "consensus is to reinitialize it with `--force-new-cluster`. "
        } else {
            text += "Doing so may compromise the consensus of your swarm. "
        }
        return text + "Use `--force` to suppress this message."
    }

    private func updateSwarm() throws(DockerFault) -> DockerAnswer {
        try node.checkWriter()
        let version = try version(of: "swarm")
        let old = try cluster()
        let fields = try request.object()
        // Some clients leave the name out.
        guard ["", "default"].contains(try fields.text("Name")) else {
            throw DockerFault(400, "swarm spec must be named \"default\"")
        }
        // Absent members get their defaults; what the API does not show is kept.
        var base = ClusterSpec()
        base.acceptancePolicy = old.spec.acceptancePolicy
        base.annotations.indices = old.spec.annotations.indices
        base.forceRotate = old.spec.forceRotate
        var spec = try ClusterSpec(fields, over: base)
        try Unsupported.check(spec, Unsupported.cluster)
        try spec.checkLimits(after: old.spec)
        let isForced = spec.forceRotate != old.spec.forceRotate
        let root = spec.takeNewRoot() ?? (isForced ? .init(certificate: [], key: []) : nil)
        var update = UpdateSwarm(cluster: old.id, version: version, spec: spec)
        update.newRoot = root
        update.replacesWorkerToken = request.flag("rotateWorkerToken")
        update.replacesManagerToken = request.flag("rotateManagerToken")
        update.replacesUnlockKey = request.flag("rotateManagerUnlockKey")
        if update.replacesAny || spec.locksManagers != old.spec.locksManagers {
            return .order(.update(update))
        }
        return .propose([.updateCluster(old.id, version, spec)]) {
            Self.reply($0, or: DockerReply())
        }
    }

    private func unlockSwarm() throws(DockerFault) -> DockerAnswer {
        guard let key = Cluster.unlockKey(from: try request.object().text("UnlockKey")) else {
            throw DockerFault(400, "invalid key string")
        }
        switch node.membership {
        case .locked: return .order(.unlock(key))
        case .inactive: throw DockerFault(503, "This node is not part of a swarm")
        default: throw DockerFault(409, "swarm is not locked")
        }
    }
}

extension ClusterSpec {
    /// Removes and returns the root certificate that the operator gives; the spec keeps no key.
    fileprivate mutating func takeNewRoot() -> UpdateSwarm.NewRoot? {
        defer { (signingCertificate, signingKey) = ([], []) }
        if signingCertificate.isEmpty, signingKey.isEmpty { return nil }
        return UpdateSwarm.NewRoot(certificate: signingCertificate, key: signingKey)
    }
}
