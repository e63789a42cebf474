import Base
package import SwarmCore

extension Problem {
    /// The problem as a node tells it to the doctor.
    package var finding: Finding { finding(on: "") }

    /// The same with the name of its node.
    package func finding(on node: String) -> Finding {
        Finding(
            node,
            check,
            complaint.cause,
            fix: complaint.fix.isEmpty ? "see the daemon's log" : complaint.fix
        )
    }

    /// The doctor's name for its kind.
    package var check: Finding.Check {
        switch kind {
        case .lostAddress, .fullNetwork: .addresses
        case .resolverRules, .noNetworking, .firewall: .firewall
        case .noUpstreams, .upstreams: .upstreams
        case .tools: .tools
        case .tables: .tables
        case .listener, .failedName: .service
        case .gossip, .silentGossip: .gossip
        case .noEngine, .engine: .engine
        case .noDisk, .disk: .disk
        case .subnets: .subnets
        case .kernel: .kernel
        case .port: .mesh
        case .path: .vxlan
        case .encryption: .wireguard
        case .membership, .unmovedNode: .swarm
        case .session: .managerPort
        case .certificate: .certificate
        case .quorum: .quorum
        case .lostBuild: .images
        case .volume: .volumes
        case .sandbox, .configuration, .zone, .step, .gate, .loss, .other: .node
        }
    }
}
