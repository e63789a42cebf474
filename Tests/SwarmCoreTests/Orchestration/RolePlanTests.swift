import Raft
import SwarmCore
import Testing

@Suite("Promotion and demotion of managers")
struct RolePlanTests {
    /// Creates managers by their names.
    ///
    /// Those in `leaving` are to be demoted, those in `away` are unreachable. `members`: those in
    /// the log, if they are others.
    private func steps(
        _ names: String,
        leaving: String = "",
        away: String = "",
        members: String? = nil,
        leader: Character = "a"
    ) throws -> [RolePlan.Step] {
        var cluster = try TestCluster()
        for name in names {
            let id = try cluster.makeNode(String(name))
            var spec = NodeSpec()
            spec.desiredRole = .manager
            try cluster.apply(
                .updateNode(id, try #require(cluster.state.node(id)).meta.version, spec)
            )
            try cluster.apply(.setNodeRole(id, .manager))
            let place = ManagerStatus(raftID: Self.place(name), address: "10.0.0.1:2377")
            try cluster.apply(.setManager(id, place))
        }
        for name in leaving {
            let node = try #require(cluster.state.nodes(prefix: Self.id(name)).first)
            try cluster.apply(.updateNode(node.id, node.meta.version, NodeSpec()))
        }
        let members = (members ?? names).map {
            RolePlan.Member(
                Self.place($0),
                isReachable: !away.contains($0),
                isLeader: $0 == leader
            )
        }
        return RolePlan.steps(for: cluster.state, members: members, at: cluster.time)
    }

    private static func id(_ name: Character) -> NodeID { NodeID("node-\(name)") ?? .none }

    private static func place(_ name: Character) -> RaftID {
        RaftID(UInt64(name.asciiValue ?? 0))
    }

    @Test("a promoted worker gets its role at once, and becomes a member once it has a place")
    func promoted() throws {
        var cluster = try TestCluster()
        let id = try cluster.makeNode("w")
        var spec = NodeSpec()
        spec.desiredRole = .manager
        try cluster.apply(.updateNode(id, try #require(cluster.state.node(id)).meta.version, spec))
        let steps = RolePlan.steps(for: cluster.state, members: [], at: cluster.time)
        #expect(steps == [.propose(.setNodeRole(id, .manager))])
        try cluster.apply(.setNodeRole(id, .manager))
        #expect(RolePlan.steps(for: cluster.state, members: [], at: cluster.time) == [])
        #expect(try self.steps("abcd", members: "ab") == [.add(Self.place("c"))])
    }

    @Test("a demoted manager leaves the log before its role changes")
    func demoted() throws {
        #expect(try steps("abc") == [])
        #expect(try steps("abc", leaving: "b") == [.remove(Self.place("b"))])
        #expect(
            try steps("abc", leaving: "b", members: "ac") == [
                .propose(.setNodeRole(Self.id("b"), .worker))
            ]
        )
        // Only one manager leaves at a time.
        #expect(try steps("abcde", leaving: "bc") == [.remove(Self.place("b"))])
    }

    @Test("a demoted leader first transfers leadership")
    func leading() throws {
        #expect(try steps("abc", leaving: "a") == [.transferLeadership])
        #expect(try steps("abcd", leaving: "a", away: "b") == [.transferLeadership])
    }

    @Test("a member that is no manager's place leaves before another one comes")
    func former() throws {
        #expect(try steps("abc", away: "x", members: "abx") == [.remove(Self.place("x"))])
        #expect(try steps("abc", members: "ab") == [.add(Self.place("c"))])
        // It may be back, and is needed until then.
        #expect(try steps("ab", away: "bx", members: "abx") == [])
    }

    @Test("no manager leaves if the others would lose their quorum, and the reason is reported")
    func quorum() throws {
        let steps = try steps("abc", leaving: "b", away: "c")
        guard case .propose(.explain(.node(let id), let reason)) = steps.first else {
            Issue.record("\(steps)")
            return
        }
        #expect(id == Self.id("b") && reason?.code == .quorum)
        #expect(reason?.text == "without it 1 of 2 managers could be reached, and 2 are needed")
        // An unreachable manager may leave if the others have a quorum.
        #expect(try self.steps("abc", leaving: "c", away: "c") == [.remove(Self.place("c"))])
    }
}
