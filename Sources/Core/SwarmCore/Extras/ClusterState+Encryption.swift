package import Base

/// What the state says about encrypted networks, which never fall back to clear text.
extension ClusterState {
    /// Whether a network is encrypted.
    package var isEncrypting: Bool { networks.contains { $0.value.value.spec.isEncrypted } }

    /// The connected nodes that have said why they cannot encrypt, and that share the swarm with others.
    private var keyless: [Complaint] {
        allNodes.compactMap { node in
            guard node.status.state == .ready, let description = node.description,
                !description.carriesEncrypted, let why = description.wireGuardProblem
            else { return nil }
            return Complaint("\(node.callName) cannot encrypt", fix: "on \(node.callName): \(why)")
        }
    }

    /// Why the swarm cannot have a first encrypted network; nil if it has one, or nothing is known against it.
    package var obstacleToFirstEncryption: Complaint? {
        isEncrypting ? nil : keyless.first.map { Complaint($0, fix: "then try again in a minute") }
    }

    /// Why a node cannot join; `problem`: why that node cannot encrypt, or empty.
    func refusal(ofNodeWith problem: String) -> String? {
        guard isEncrypting else { return nil }
        if problem != "", allNetworks.contains(where: { $0.spec.isIngress && $0.spec.isEncrypted })
        {
            return "the swarm's traffic is encrypted, and this node cannot encrypt: \(problem)"
        }
        return allNodes.first { $0.description?.isAloneWithoutKey == true }.map {
            "the swarm's traffic is encrypted, and \($0.callName) cannot encrypt; there, "
                + "\($0.description?.wireGuardProblem ?? ""); then join again in a minute"
        }
    }

    var encryptionProblems: [Problem] {
        var all = isEncrypting ? Array(keyless.prefix(20)) : []
        let clear = managers.filter { $0.description?.encryptsByDefault == false }
        if !clear.isEmpty, managers.contains(where: { $0.description?.encryptsByDefault == true }) {
            let names = clear.map(\.callName).joined(separator: ", ")
            all.append(
                Complaint(
                    "the managers differ in overlay.encrypted: networks that are created on \(names) are not encrypted",
                    fix: "give all managers the same value, and reload them"
                )
            )
        }
        return all.map { Problem(.encryption, $0) }
    }
}

extension NodeDescription {
    /// Whether the node cannot encrypt, and need not, since no other node has containers.
    package var isAloneWithoutKey: Bool {
        get { self[.wireGuardUnneeded] != nil }
        set { self[.wireGuardUnneeded] = newValue ? "true" : nil }
    }

    /// Whether it can have containers on encrypted networks.
    var carriesEncrypted: Bool { wireGuard != nil || isAloneWithoutKey }

    /// Its `overlay.encrypted`; nil if it has not said.
    package var encryptsByDefault: Bool? {
        get { self[.encryptsByDefault].map { $0 == "true" } }
        set { self[.encryptsByDefault] = newValue.map { "\($0)" } }
    }
}
