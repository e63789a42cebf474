import Base
import InProcess
import KeyValue
import LinuxSystem
import MemberService
import OpenSSL
import Raft
import RaftNode
import Testing

/// Managers whose connections go over TLS, through ports that others share.
@Suite("Managers over TLS", .serialized, .ownThread)
struct SecureTests {
    private static let third = RaftID(3)

    /// Runs `body` with three managers that have certificates of one authority.
    private func withGroup(
        identity: ((MemberAuthority, RaftID, SocketEndpoint) throws -> MemberIdentity)? = nil,
        configure: @escaping (inout RaftNodeSettings) -> Void = { _ in },
        _ body: (NodeGroup, MemberAuthority) throws -> Void
    ) throws {
        let authority = try MemberAuthority()
        try NodeGroup.withFolder { folder in
            let group = try NodeGroup(
                3,
                in: folder,
                configure: configure,
                identity: { try identity?(authority, $0, $1) ?? authority.identity(of: $0, at: $1) }
            )
            defer { group.stopAll() }
            try body(group, authority)
        }
    }

    @Test("writes through each manager, and a crashed leader loses none")
    func writes() throws {
        try withGroup(configure: { $0.handoverWait = 0 }) { group, _ in
            let gone = try #require(group.leader()?.status.leader)
            for (id, node) in group.nodes {
                for number in 0..<20 {
                    _ = try group.put("\(id.raw)-\(number)", "v", at: node).get()
                }
            }
            group.stop(gone)
            let next = try #require(group.leader())
            _ = try group.put("last", "v", at: next).get()
            #expect(group.wait { next.status.reachable == Set(group.nodes.keys) })
            #expect(next.status.faults.keys.contains(gone))
            let back = try group.start(gone)
            #expect(group.wait { back.status.applied == next.status.applied })
            #expect(try group.read(at: back).get().values.count == 61)
            let all = Set(group.ids)
            #expect(group.wait { group.nodes.values.allSatisfy { $0.status.reachable == all } })
        }
    }

    @Test("a snapshot arrives over TLS")
    func snapshot() throws {
        func configure(_ settings: inout RaftNodeSettings) {
            settings.snapshotEntries = 50
            settings.entriesKept = 10
            settings.rules.keptBytesMax = 0
        }
        try withGroup(configure: configure) { group, _ in
            let leader = try #require(group.leader())
            let away = try group.stopFollower(of: leader, writes: 120, bytes: 100_000)
            let back = try group.start(away)
            #expect(group.wait { back.status.applied == leader.status.applied })
            #expect(group.wait { back.status.counts.snapshotsReceived >= 1 })
            #expect(try group.read(at: back).get() == group.read(at: leader).get())
        }
    }

    @Test("a manager whose certificate has expired is refused until it has a new one")
    func renews() throws {
        let identity = { (authority: MemberAuthority, id: RaftID, endpoint: SocketEndpoint) in
            try authority.identity(of: id, at: endpoint, endingIn: id == Self.third ? -60 : 3600)
        }
        try withGroup(identity: identity) { group, authority in
            let third = try #require(group.nodes[Self.third])
            #expect(group.wait { third.status.faults.count == 2 })
            #expect(third.status.reachable == [Self.third])
            #expect(third.status.leader == nil)
            let endpoint = try #require(group.addresses[Self.third])
            let renewed = try authority.identity(of: Self.third, at: endpoint)
            try group.renew(renewed)
            #expect(group.wait { third.status.reachable == Set(group.ids) })
            #expect(group.leader() != nil)
            _ = try group.put("k", "v", at: third).get()
        }
    }

    @Test("a server with another member's name, or of another authority, gets no messages")
    func strangers() throws {
        let other = try MemberAuthority()
        for isForeign in [false, true] {
            let identity = { (authority: MemberAuthority, id: RaftID, endpoint: SocketEndpoint) in
                try (isForeign && id == Self.third ? other : authority)
                    .identity(of: id, at: endpoint, named: id == Self.third ? "member-9" : nil)
            }
            try withGroup(identity: identity) { group, _ in
                let nodes = [RaftID(1), RaftID(2)].compactMap { group.nodes[$0] }
                #expect(group.wait { nodes.contains { $0.status.role == .leader } })
                let leader = try #require(nodes.first { $0.status.role == .leader })
                _ = try group.put("k", "v", at: leader).get()
                #expect(
                    group.wait {
                        if case .tls(.certificate)? = leader.status.faults[Self.third] {
                            true
                        } else {
                            false
                        }
                    }
                )
                #expect(leader.status.reachable == [RaftID(1), RaftID(2)])
                #expect(group.nodes[Self.third]?.status.last == LogIndex(1))
            }
        }
    }

    @Test("a connection brings only messages of the manager that opened it")
    func senders() throws {
        let identity = { (authority: MemberAuthority, id: RaftID, endpoint: SocketEndpoint) in
            try authority.identity(of: id == Self.third ? RaftID(2) : id, at: endpoint)
        }
        try withGroup(identity: identity) { group, _ in
            let first = try #require(group.nodes[RaftID(1)])
            #expect(group.wait { first.status.counts.streamsRefused >= 2 })
            #expect(group.nodes[Self.third]?.status.leader == nil)
        }
    }
}
