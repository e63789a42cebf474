import InProcess
import LinuxSystem
import Manager
import SwarmCore
import Testing

@testable import ClusterPort

@Suite("A new root certificate for a swarm", .ownThread)
struct RotationTests {
    @Test("nodes go over to the new root, whenever they join or come back")
    func rotation() async throws {
        try await PortSwarm.run { swarm in
            let first = try await swarm.join()
            let missing = try await swarm.join()
            let oldToken = swarm.workerToken
            try await LinkedNode.run(first.identity, [swarm.address]) { node in
                try await node.wait("a session") { $0.welcomes > 0 }
                try swarm.change { root in
                    try root.beginRotation(to: [], key: [], at: Clock.unixSeconds())
                }
                try await node.wait("a certificate of the new root") { $0.identity != nil }
                #expect(node.notes.identity?.root == swarm.root)
                let manager = try swarm.renewManager()
                // It has the old token, and is away until the rotation is over.
                let during = try await swarm.join(oldToken)
                swarm.describeNodes()
                #expect(!swarm.state.isRootRotated)
                let until = Timestamp(nanoseconds: .max)
                swarm.apply([.removeNode(missing.node, isForced: true, blacklistUntil: until)])
                #expect(swarm.state.isRootRotated)

                try swarm.change { $0 = $0.rotated }
                let root = try #require(swarm.state.cluster).value.rootCA.certificate
                #expect(root != swarm.root && swarm.workerToken != oldToken)
                try await node.wait("the new root") { $0.identity?.root == root }
                try await LinkedNode.run(during.identity, [swarm.address]) { late in
                    try await late.wait("the new root") { $0.identity?.root == root }
                }
                try swarm.port.replace(manager.trusting(root))
                try await LinkedNode.run(during.identity, [swarm.address]) { late in
                    try await late.wait("the new root again") { $0.identity?.root == root }
                }
                let last = try await swarm.join()
                #expect(last.identity.root == root)
                await #expect(throws: JoinFault.self) { try await swarm.join(oldToken) }
                try await LinkedNode.run(missing.identity, [swarm.address]) { node in
                    try await node.wait("advice") {
                        $0.trouble?.contains("docker swarm leave") == true
                    }
                }
            }
        }
    }

    @Test("a node that hears of the new root before it has its new certificate goes over to both")
    func last() async throws {
        try await PortSwarm.run { swarm in
            let joined = try await swarm.join()
            try swarm.change { root in
                try root.beginRotation(to: [], key: [], at: Clock.unixSeconds())
            }
            _ = try swarm.renewManager()
            swarm.describeNodes()
            swarm.endRotationsAtOnce()
            try await LinkedNode.run(joined.identity, [swarm.address]) { node in
                try await node.wait("the new root") { notes in
                    notes.identity.map { $0.root != swarm.root } ?? false
                }
                #expect(swarm.state.cluster?.value.rootCA.certificate == node.notes.identity?.root)
                try await node.wait("no trouble") { $0.trouble == nil }
            }
        }
    }
}

extension PortSwarm {
    /// Changes the swarm's root.
    fileprivate func change(_ body: (inout RootCA) throws -> Void) throws {
        let cluster = try #require(state.cluster).value
        var root = cluster.rootCA
        try body(&root)
        var keys = ClusterKeys(version: cluster.meta.version)
        keys.rootCA = root
        apply([.setKeys(keys)])
    }

    /// Gives the manager a new certificate, as its own session does in a daemon.
    fileprivate func renewManager() throws -> PortIdentity {
        let cluster = try #require(state.cluster).value
        let new = try founding.identity.renewed(by: cluster, at: Clock.unixSeconds())
        var record = Certificate()
        record.certificate = new.certificate
        apply([.setCertificate(new.node, record)])
        try port.replace(PortIdentity(new))
        return PortIdentity(new)
    }
}

extension PortSwarm {
    /// A rotation waits for a node that has never described itself.
    fileprivate func describeNodes() {
        apply(state.allNodes.map { .describeNode($0.id, NodeDescription()) })
    }
}
