import Base
import InProcess
import LinuxSystem
import Manager
import OpenSSL
import Raft
import SwarmCore
import Testing

@testable import ClusterPort

/// A manager that does not lead: its port, and its own node's session.
final class OtherManager: Sendable {
    /// A connection that the port gave to the managers' log.
    struct Adopted: Sendable {
        let connection: Handed<TLSConnection>
        let status: ManagerStatus
        let node: NodeID
    }

    let port: ManagerPort
    let node: LinkedNode
    let place: RaftID
    private let shelf: Shelf<[Adopted]>

    private init(
        _ port: ManagerPort,
        _ node: LinkedNode,
        _ place: RaftID,
        _ shelf: Shelf<[Adopted]>
    ) {
        self.port = port
        self.node = node
        self.place = place
        self.shelf = shelf
    }

    /// Joins a swarm with the manager token, and runs the manager while `body` runs.
    static func run(
        in swarm: PortSwarm,
        _ body: (OtherManager) async throws -> Void
    ) async throws {
        let joined = try await swarm.join(swarm.managerToken)
        let shelf = Shelf<[Adopted]>([])
        try await LinkedNode.run(joined.identity, [swarm.address]) { node in
            let port = try ManagerPort(
                listen: Loopback.own(),
                identity: joined.identity,
                hooks: ManagerPort.Hooks(
                    propose: { _, end in end(false) },
                    sign: { _, _, _, _ in .failure(SessionRefusal(.later, "no leader")) },
                    received: { _ in },
                    registered: { _, _ in },
                    left: { _ in },
                    adopt: { connection, status, node in
                        let connection = Handed(connection)
                        shelf.with {
                            $0.append(Adopted(connection: connection, status: status, node: node))
                        }
                    },
                    requestCall: { id, request in node.post(.requestCall(id, request))
                    }
                )
            )
            defer { port.stop() }
            let (place, log) = try await JoinCall.enlist(
                joined.identity,
                managers: [swarm.address],
                as: ManagerStatus(raftID: RaftID(0), address: "\(port.endpoint)"),
                within: .seconds(Patience.seconds)
            )
            #expect(log == swarm.founding.consensus)
            swarm.add(port, of: place)
            try await body(OtherManager(port, node, place, shelf))
        }
    }

    var address: String { "\(port.endpoint)" }
    var adopted: [Adopted] { shelf.with { $0 } }
}
