// A new root certificate replaces the swarm's root without a pause:
//
//     begin:   the old root signs the new one's certificate, which comes with each certificate that
//              the new one issues; so nodes that trust the old root accept these
//     renewal: the leader asks each node to renew its certificate
//     end:     the new root takes the old one's place, and nodes learn it with `Welcome`

extension RootCA.Rotation {
    /// Whether the node has a new certificate on its disk; a crash may lose one that was only issued.
    func isDone(on node: Node) -> Bool {
        guard hasIssued(node.certificate) else { return false }
        return publicKey.isEmpty
            || node.description.map { $0.tls?.issuerPublicKey ?? publicKey == publicKey } == true
    }

    /// Whether the new root has issued the certificate.
    func hasIssued(_ certificate: Certificate) -> Bool {
        !crossSigned.isEmpty
            && certificate.certificate.suffix(crossSigned.count) == crossSigned[...]
    }
}

extension ClusterState {
    /// Whether the node has to renew its certificate, so that the swarm's root can be replaced.
    func delaysRotation(_ id: NodeID) -> Bool {
        guard let rotation = cluster?.value.rootCA.rotation, let node = find(id) else {
            return false
        }
        return !rotation.isDone(on: node.value)
    }

    /// Whether every node has a certificate of the new root, which then takes the old one's place.
    ///
    /// A node that is down delays this until it is back or removed.
    package var isRootRotated: Bool {
        guard let rotation = cluster?.value.rootCA.rotation else { return false }
        return nodes.allSatisfy { rotation.isDone(on: $0.value.value) }
    }
}
