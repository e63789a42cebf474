/// What a node proves its part in a swarm with: the root's certificate, its own, and its key, as
/// PEM text.
package struct NodeIdentity: Hashable, Sendable {
    package let cluster: ClusterID
    package let node: NodeID
    package let root: [UInt8]
    package let certificate: [UInt8]
    package let key: [UInt8]

    /// `key` is the private key.
    package init(
        cluster: ClusterID,
        node: NodeID,
        root: [UInt8],
        certificate: [UInt8],
        key: [UInt8]
    ) {
        self.cluster = cluster
        self.node = node
        self.root = root
        self.certificate = certificate
        self.key = key
    }
}
