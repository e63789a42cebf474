import Base
import ClusterWire
import InProcess
import LinuxSystem
import OpenSSL
import SwarmCore
import Testing

@testable import ClusterPort

@Suite("Peers that break the rules", .ownThread)
struct BadPeerTests {
    private func refusal(_ talk: JoinTalk) throws -> SessionRefusal? {
        if case .refused(let refusal) = try talk.next() { refusal } else { nil }
    }

    @Test("octets without TLS are refused and counted")
    func plain() async throws {
        try await PortSwarm.run { swarm in
            let socket = try Sockets.stream(connectedTo: swarm.port.endpoint)
            let text = Array("GET / HTTP/1.1\r\nHost: manager\r\n\r\n".utf8)
            #expect(Patience.block { (try? Sockets.send(socket.raw, text)) == text.count })
            #expect(Patience.block { swarm.port.counters[.refusedHandshake] == 1 })
            var buffer = [UInt8](repeating: 0, count: 1024)
            // An alert may come first.
            #expect(
                Patience.block {
                    (try? Sockets.receive(socket.raw, into: &buffer, bytesMax: 1024)) == 0
                }
            )
        }
    }

    @Test("an unknown kind and a frame that is too long for a stranger get an answer")
    func frames() async throws {
        try await PortSwarm.run { swarm in
            for frame in [[0, 0, 0, 0, 99], [0, 0, 0xff, 0xff, 6]] as [[UInt8]] {
                let talk = try swarm.talk()
                talk.stream.send(frame)
                let refusal = try #require(try refusal(talk))
                #expect(refusal.kind == .invalid && refusal.reason.contains("cannot read"))
                #expect(throws: StreamFault.self) { try talk.next() }
            }
            #expect(Patience.block { swarm.port.counters[.refusedFrame] == 2 })
        }
    }

    @Test("a stranger's session and a replayed join change nothing")
    func replays() async throws {
        try await PortSwarm.run { swarm in
            let stranger = try swarm.talk()
            stranger.stream.send(NodeMessage.hello(Hello()).frame)
            #expect(try refusal(stranger)?.kind == .invalid)
            var request = JoinRequest()
            request.request = try CertificateRequest(for: PrivateKey()).pem()
            request.token = swarm.workerToken
            let first = try swarm.talk().ask(.join(request))
            let count = swarm.state.allNodes.count
            #expect(try swarm.talk().ask(.join(request)) == first)
            #expect(swarm.state.allNodes.count == count)
        }
    }

    @Test("a handshake, a frame and a peer that do not go on are given up")
    func slow() async throws {
        var limits = PortLimits()
        limits.handshakeMilliseconds = 100
        try await PortSwarm.run(limits) { swarm in
            let silent = try Sockets.stream(connectedTo: swarm.port.endpoint)
            #expect(Patience.block { swarm.port.counters[.refusedHandshakeTime] == 1 })
            _ = consume silent
        }
        // Another port, since this handshake has to succeed however busy the machine is.
        limits = PortLimits()
        limits.frameMilliseconds = 100
        try await PortSwarm.run(limits) { swarm in
            let half = try swarm.talk()
            half.stream.send([0, 0, 0])
            #expect(throws: StreamFault.self) { try half.next() }
            #expect(Patience.block { swarm.port.counters[.refusedFrameTime] == 1 })
        }
    }

    @Test("a node that reads nothing is closed, and others go on")
    func unread() async throws {
        var limits = PortLimits()
        limits.unreadMilliseconds = 200
        try await PortSwarm.run(limits) { swarm in
            let joined = try await swarm.join()
            let deaf = try swarm.talk(as: joined.identity)
            deaf.stream.send(NodeMessage.hello(Hello()).frame)
            try deaf.stream.flush()
            // Together they exceed the buffers of both sockets.
            for number in 0..<120 {
                _ = try swarm.makeTask("long\(number)", on: joined.node, labelBytes: 100_000)
            }
            #expect(Patience.block { swarm.port.counters[.refusedUnread] == 1 })
            _ = try await swarm.join()
        }
    }

    @Test("many strangers from one address do not keep others out")
    func crowd() async throws {
        var limits = PortLimits()
        limits.strangersPerAddressMax = 8
        try await PortSwarm.run(limits) { swarm in
            var crowd: [Crowd] = []
            for _ in 0..<50 { crowd.append(try Crowd(swarm.port.endpoint)) }
            _ = try await swarm.join()
            #expect(Patience.block { swarm.port.counters[.refusedNumber] > 40 })
            #expect(swarm.port.counters[.open] <= 8)
        }
    }

    /// A connection that says nothing.
    private final class Crowd {
        private let socket: Descriptor

        init(_ endpoint: SocketEndpoint) throws {
            socket = try Sockets.stream(connectedTo: endpoint)
        }
    }
}
