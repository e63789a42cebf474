import SwarmCore

/// Checks a spec against the swarm before it is proposed, and finds what to warn about.
///
/// Managers of different versions apply commands alike, so new checks belong here.
struct SpecReview {
    let state: ClusterState
    let node: DockerNode

    /// A container on the machine's own network has no address of its own.
    func checkHost(_ spec: ServiceSpec) throws(DockerFault) {
        let isOnHost = spec.attachments.contains { attachment in
            NetworkID(attachment.target).flatMap { state.network($0) }?.spec.driverName == "host"
        }
        guard isOnHost else { return }
        if spec.attachments.count > 1 {
            throw DockerFault(400, "--network host cannot be combined with other networks")
        }
        if spec.hasIngressPort {
            throw DockerFault(
                400,
                "a service on the network host publishes its ports itself; leave out --publish, or "
                    + "add mode=host"
            )
        }
    }
}

extension DockerCall {
    var review: SpecReview { SpecReview(state: state, node: node) }
}
