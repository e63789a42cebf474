import Base
import InProcess
import LinuxSystem
import OpenSSL
import SwarmCore
import Testing

@testable import ClusterPort

@Suite("Sessions of nodes", .ownThread)
struct SessionTests {
    @Test("a node learns its tasks, and its reports reach the state")
    func works() async throws {
        try await PortSwarm.run { swarm in
            let joined = try await swarm.join()
            let first = try swarm.makeTask("first", on: joined.node)
            try await LinkedNode.run(joined.identity, [swarm.address]) { node in
                var description = NodeDescription()
                description.hostname = "one"
                node.post(.described(description))
                try await node.wait("the first task") { $0.assignment.tasks[first] != nil }
                let second = try swarm.makeTask("second", on: joined.node)
                try await node.wait("the second task") { $0.assignment.tasks[second] != nil }
                let report = TaskStatusReport(task: second, status: TaskStatus(state: .running))
                node.post(.report(1, [report]))
                try await node.wait("the report") { $0.settled == 1 }
                #expect(swarm.state.task(second)?.observed == .running)
                #expect(
                    try await Patience.wait { swarm.state.node(joined.node)?.hostname == "one" }
                )
                swarm.apply([.removeTask(first)])
                try await node.wait("no first task") { $0.assignment.tasks[first] == nil }
                #expect(node.notes.trouble == nil)
                node.post(.leave)
                #expect(try await Patience.wait { swarm.left == [joined.node] })
            }
        }
    }

    @Test("a removed node is told, and its certificate is refused")
    func removed() async throws {
        try await PortSwarm.run { swarm in
            let joined = try await swarm.join()
            try await LinkedNode.run(joined.identity, [swarm.address]) { node in
                try await node.wait("a session") { $0.welcomes > 0 }
                let until = Timestamp(nanoseconds: .max)
                swarm.apply([.removeNode(joined.node, isForced: true, blacklistUntil: until)])
                try await node.wait("the removal") { $0.removal != nil }
            }
            try await LinkedNode.run(joined.identity, [swarm.address]) { node in
                try await node.wait("the removal again") { $0.removal != nil }
            }
        }
    }

    @Test("an expired certificate is renewed for its own key, and the session opens")
    func renews() async throws {
        try await PortSwarm.run { swarm in
            let joined = try await swarm.join()
            let expired = try swarm.identity(of: joined.node, endingIn: -600)
            try await LinkedNode.run(expired, [swarm.address]) { node in
                try await node.wait("a session") { $0.welcomes > 0 }
                let renewed = try #require(node.notes.identity)
                #expect(renewed.key == expired.key)
                let validity = try Certificate(pem: renewed.certificate).validity
                #expect(validity.contains(Clock.unixSeconds()))
            }
            let talk = try swarm.talk(as: expired)
            let request = try CertificateRequest(for: PrivateKey()).pem()
            guard case .refused(let refusal) = try talk.ask(.renew(request)) else {
                Issue.record("a certificate for another key")
                return
            }
            #expect(refusal.kind == .invalid)
            #expect(Patience.block { swarm.port.counters[.refusedRequests] == 1 })
        }
    }

    @Test("a certificate of another swarm is refused, and the node says why")
    func foreign() async throws {
        try await PortSwarm.run { swarm in
            try await PortSwarm.run { other in
                var identity = try await other.join().identity
                identity.root = swarm.root
                try await LinkedNode.run(identity, [swarm.address]) { node in
                    try await node.wait("a trouble") { $0.trouble != nil }
                    #expect(node.notes.trouble?.contains("unknown ca") == true)
                }
                #expect(Patience.block { swarm.port.counters[.refusedCertificate] > 0 })
            }
        }
    }

    @Test("a worker's certificate does not make a manager")
    func worker() async throws {
        try await PortSwarm.run { swarm in
            let joined = try await swarm.join()
            let port = try ManagerPort(
                listen: Loopback.own(),
                identity: joined.identity,
                hooks: ManagerPort.Hooks(
                    propose: { _, end in end(false) },
                    sign: { _, _, _, _ in .failure(SessionRefusal(.later, "")) },
                    received: { _ in },
                    registered: { _, _ in },
                    left: { _ in }
                )
            )
            defer { port.stop() }
            let other = try await swarm.join()
            try await LinkedNode.run(other.identity, ["\(port.endpoint)"]) { node in
                try await node.wait("a trouble") { $0.trouble?.contains("certificate") == true }
                #expect(node.notes.welcomes == 0)
            }
        }
    }

    @Test("a node whose first manager is down asks the next one")
    func next() async throws {
        try await PortSwarm.run { swarm in
            let joined = try await swarm.join()
            let closed = "\(Loopback.own(port: 2377))"
            try await LinkedNode.run(joined.identity, [closed, swarm.address]) { node in
                try await node.wait("a session") { $0.welcomes > 0 && $0.trouble == nil }
            }
        }
    }
}
