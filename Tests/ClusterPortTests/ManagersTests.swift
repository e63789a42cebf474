import Base
import ClusterWire
import InProcess
import LinuxSystem
import Manager
import OpenSSL
import Raft
import SwarmCore
import Testing

@testable import ClusterPort

@Suite("Several managers", .ownThread)
struct ManagersTests {
    private static let offer = ManagerStatus(raftID: RaftID(0), address: "10.0.0.9:2377")

    @Test("nodes that ask a manager which does not lead get a place, a session and tasks")
    func sentOn() async throws {
        try await PortSwarm.run { swarm in
            try await OtherManager.run(in: swarm) { other in
                let limit = Duration.seconds(Patience.seconds)
                let joined = try await JoinCall.join(
                    managers: [other.address],
                    token: swarm.workerToken,
                    within: limit
                )
                #expect(joined.manager == swarm.address)
                let task = try swarm.makeTask("web", on: joined.node)
                try await LinkedNode.run(joined.identity, [other.address]) { node in
                    try await node.wait("the task") { $0.assignment.tasks[task] != nil }
                    #expect(node.notes.trouble == nil)
                }
                let manager = try await swarm.join(swarm.managerToken)
                let (place, _) = try await JoinCall.enlist(
                    manager.identity,
                    managers: [other.address],
                    as: Self.offer,
                    within: limit
                )
                #expect(swarm.state.node(manager.node)?.manager?.raftID == place)
            }
        }
    }

    @Test("a manager that does not lead does not hide the leader's refusal of a token")
    func refusedThroughFollower() async throws {
        try await PortSwarm.run { swarm in
            try await OtherManager.run(in: swarm) { other in
                let old = swarm.founding.commands.lazy.compactMap { command -> String? in
                    guard case .createCluster(let new) = command else { return nil }
                    return new.rootCA.renewed(worker: true, manager: false).workerToken
                }.first
                let fault = await #expect(throws: JoinFault.self) {
                    try await JoinCall.join(
                        managers: [other.address],
                        token: old ?? "",
                        within: .seconds(Patience.seconds)
                    )
                }
                #expect(fault?.description.hasPrefix("invalid join token") == true)
            }
        }
    }

    @Test("a connection for the managers' log leaves the port with all that came on it")
    func adopted() async throws {
        try await PortSwarm.run { swarm in
            try await OtherManager.run(in: swarm) { other in
                let joined = try await swarm.join(swarm.managerToken)
                let talk = try swarm.talk(as: joined.identity, to: other.port)
                let status = ManagerStatus(raftID: RaftID(5), address: "10.0.0.9:2377")
                talk.stream.send(NodeMessage.consensus(status).frame + [1, 2, 3])
                try talk.stream.flush()
                #expect(Patience.block { !other.adopted.isEmpty })
                let adopted = try #require(other.adopted.first)
                #expect(adopted.status == status && adopted.node == joined.node)
                guard var connection = adopted.connection.take() else {
                    Issue.record("no connection")
                    return
                }
                #expect(connection.unread == [1, 2, 3])
                // Its new owner speaks on the same TLS session.
                try connection.session.send(DispatchMessage.beat.frame.span)
                let bytes = connection.session.takeOutgoing()
                #expect(try Sockets.send(connection.descriptor.raw, bytes) == bytes.count)
                #expect(try talk.next() == .beat)
                #expect(other.port.counters[.refusedManagers] == 0)
            }
        }
    }

    @Test("a worker may neither speak about the managers' log nor get a place in it")
    func worker() async throws {
        try await PortSwarm.run { swarm in
            let joined = try await swarm.join()
            let status = ManagerStatus(raftID: RaftID(5), address: "10.0.0.9:2377")
            for question in [NodeMessage.consensus(status), .enlist(Self.offer)] {
                let answer = try swarm.talk(as: joined.identity).ask(question)
                guard case .refused(let refusal) = answer else {
                    Issue.record("\(answer)")
                    return
                }
                #expect(refusal.reason.contains("docker node promote"))
            }
            do {
                _ = try await JoinCall.enlist(
                    joined.identity,
                    managers: [swarm.address],
                    as: Self.offer,
                    within: .seconds(Patience.seconds)
                )
                Issue.record("a worker has a place")
            } catch let fault as JoinFault {
                #expect("\(fault)".contains("docker node promote"))
            }
            #expect(Patience.block { swarm.port.counters[.refusedManagers] == 3 })
        }
    }

    @Test("a manager that reaches another swarm's is refused, and learns why")
    func foreign() async throws {
        try await PortSwarm.run { swarm in
            try await PortSwarm.run { other in
                let status = ManagerStatus(raftID: other.founding.raftID, address: other.address)
                // It expects its own swarm's root.
                let own = PortIdentity(other.founding.identity)
                let fault = #expect(throws: StreamFault.self) { try swarm.talk(as: own) }
                #expect("\(try #require(fault))".contains("another root certificate"))
                #expect(Patience.block { swarm.port.counters[.refusedHandshake] == 1 })
                // It takes any root.
                var open = own
                open.root = swarm.root
                #expect(throws: StreamFault.self) {
                    try swarm.talk(as: open).ask(.consensus(status))
                }
                #expect(Patience.block { swarm.port.counters[.refusedCertificate] == 1 })
                // Both swarms were given the same root.
                let shared = try swarm.identity(
                    of: other.founding.identity.node,
                    endingIn: 600,
                    as: .manager,
                    in: other.founding.identity.cluster
                )
                let answer = try swarm.talk(as: shared).ask(.consensus(status))
                guard case .refused(let refusal) = answer else {
                    Issue.record("\(answer)")
                    return
                }
                #expect(refusal.reason == "the certificate belongs to another swarm")
                #expect(swarm.state.allNodes.count == 1)
            }
        }
    }

    @Test("a demoted manager is refused, and one that was promoted since is not")
    func certificates() async throws {
        try await PortSwarm.run { swarm in
            let joined = try await swarm.join(swarm.managerToken)
            let status = ManagerStatus(raftID: RaftID(5), address: "10.0.0.9:2377")
            swarm.apply([.setNodeRole(joined.node, .worker)])
            let demoted = try swarm.talk(as: joined.identity).ask(.consensus(status))
            guard case .refused = demoted else {
                Issue.record("\(demoted)")
                return
            }
            let later = try swarm.identity(
                of: joined.node,
                endingIn: 600,
                as: .manager,
                at: Clock.unixSeconds() + 60
            )
            let talk = try swarm.talk(as: later)
            talk.stream.send(NodeMessage.consensus(status).frame)
            // The connection ends, because the swarm's manager drops it.
            #expect(throws: StreamFault.self) { try talk.next() }
            #expect(Patience.block { swarm.port.counters[.refusedManagers] == 1 })
        }
    }

    @Test("a promoted and a demoted node get the certificate of their role, and go on")
    func roles() async throws {
        try await PortSwarm.run { swarm in
            let joined = try await swarm.join()
            try await LinkedNode.run(joined.identity, [swarm.address]) { node in
                try await node.wait("a session") { $0.welcomes > 0 }
                for role in [NodeRole.manager, .worker] {
                    let sessions = node.notes.completes
                    swarm.apply([.setNodeRole(joined.node, role)])
                    try await node.wait("a certificate and a session with it") { notes in
                        notes.identity?.unit
                            == (role == .manager ? "swarm-manager" : "swarm-worker")
                            && notes.completes > sessions
                    }
                }
                let task = try swarm.makeTask("web", on: joined.node)
                try await node.wait("the task") { $0.assignment.tasks[task] != nil }
                #expect(!node.notes.isIsolated && node.notes.trouble == nil)
            }
        }
    }

    @Test("nodes go to a new leader, which brings them their tasks")
    func election() async throws {
        try await PortSwarm.run { swarm in
            try await OtherManager.run(in: swarm) { other in
                let joined = try await swarm.join()
                try await LinkedNode.run(joined.identity, [swarm.address]) { node in
                    try await node.wait("a session") { $0.completes == 1 }
                    swarm.elect(other.place)
                    try await node.wait("a session with the new leader") { $0.completes == 2 }
                    let task = try swarm.makeTask("web", on: joined.node)
                    try await node.wait("the task") { $0.assignment.tasks[task] != nil }
                    #expect(node.notes.trouble == nil)
                }
            }
        }
    }

    @Test("a log is read on a manager that does not lead")
    func log() async throws {
        try await PortSwarm.run { swarm in
            try await OtherManager.run(in: swarm) { other in
                let joined = try await swarm.join()
                let task = try swarm.makeTask("web", on: joined.node)
                try await LinkedNode.run(joined.identity, [swarm.address]) { node in
                    try await node.wait("the task") { $0.assignment.tasks[task] != nil }
                    let log = other.port.call(.log(task, LogOptions()))
                    try await node.wait("the request") { !$0.logs.isEmpty }
                    let sender = try await node.openCall(node.notes.logs[0].id)
                    try await sender.write([65])
                    sender.end()
                    #expect(try await log.read() == [65])
                    #expect(try await log.read() == nil)
                }
            }
        }
    }

    @Test("a manager's own node reaches it where it listens")
    func own() async throws {
        try await PortSwarm.run { swarm in
            let joined = try await swarm.join()
            // Nothing listens there, as behind a NAT that does not lead back.
            let advertised = "\(Loopback.own(port: 2377))"
            try await LinkedNode.run(joined.identity, [advertised]) { node in
                node.serve(advertised, at: swarm.port.endpoint)
                try await node.wait("a session") { $0.welcomes > 0 && $0.trouble == nil }
            }
        }
    }
}

extension PortIdentity {
    /// The part of the certificate's subject that names the role.
    fileprivate var unit: String? {
        (try? Certificate(pem: certificate))?.subject.organizationalUnit
    }
}
