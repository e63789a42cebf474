package import SwarmCore

extension DockerRequest {
    /// Whether it creates the swarm's first encrypted network, before which the nodes try WireGuard's port.
    package func beginsEncryption(in state: ClusterState, byDefault: Bool) -> Bool {
        guard route == .createNetwork, state.allNodes.count > 1, !state.isEncrypting,
            state.obstacleToFirstEncryption == nil, let fields = try? object(),
            (try? fields.text("Driver")) == "overlay", var spec = try? NetworkSpec(fields)
        else { return false }
        spec.settleEncryption(byDefault: byDefault)
        return spec.isEncrypted
    }
}
