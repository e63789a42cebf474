import Base
import Raft
import SwarmCore
import Testing

@Suite("What managers ask of each other")
struct ManagersTests {
    private static let log = Reception.log
    private static let offer = ManagerStatus(raftID: RaftID(0), address: "10.0.0.2:2377")

    /// A manager in front of a swarm with a log, and a node that is to be a second one.
    private static func reception(isLeading: Bool = true) throws -> Reception {
        var reception = try Reception(isLeading: isLeading)
        try reception.cluster.apply(.setConsensus(log))
        try reception.cluster.apply(.setNodeRole(reception.cluster.makeNode("a"), .manager))
        return reception
    }

    private func node() throws -> NodeID { try #require(NodeID("node-a")) }

    @Test("a leader that was cut off gives no outdated tasks to a node")
    func deposed() throws {
        var reception = try Self.reception()
        reception.isDeposed = true
        let link = try reception.connect(try node(), as: .manager)
        let answer = try reception.say(.hello(Hello()), on: link)
        #expect(answer.count == 1 && answer.first?.refusal?.kind == .elsewhere)
    }

    // MARK: Places in the log

    @Test("a manager gets a new place at each request, once the log has it")
    func enlisted() throws {
        var reception = try Self.reception()
        let node = try self.node()
        var places: Set<RaftID> = []
        for _ in 0..<2 {
            let link = try reception.connect(node, as: .manager)
            reception.holdsProposals = true
            #expect(try reception.say(.enlist(Self.offer), on: link) == [])
            try reception.apply()
            reception.holdsProposals = false
            try reception.settle()
            let status = try #require(reception.cluster.state.node(node)?.manager)
            #expect(reception.sent[link] == [.enlisted(status.raftID, Self.log)])
            #expect(status.address == "10.0.0.2:2377")
            places.insert(status.raftID)
        }
        #expect(places.count == 2 && !places.contains(RaftID(0)))
    }

    @Test("after a recovery no manager gets the identity of the old log")
    func recovered() throws {
        var reception = try Self.reception()
        let new = ClusterIdentity(high: 1, low: 2, epoch: 2)
        reception.dispatch = Dispatch(log: new, seed: 1)
        let state = reception.cluster.state
        reception.dispatch.handle(.applied(state, nil, isLeading: true), at: reception.now)
        let link = try reception.connect(try node(), as: .manager)
        #expect(try reception.say(.enlist(Self.offer), on: link).first?.refusal?.kind == .later)
    }

    @Test("a worker's certificate, and a node that is a worker, get no place")
    func notEnlisted() throws {
        var reception = try Self.reception()
        let node = try self.node()
        let worker = try reception.cluster.makeNode("b")
        for (node, role) in [(node, .worker), (worker, .manager)] as [(NodeID, NodeRole)] {
            let link = try reception.connect(node, as: role)
            let answer = try reception.say(.enlist(Self.offer), on: link)
            #expect(answer.first?.refusal?.reason.contains("docker node promote") == true)
        }
        #expect(reception.cluster.state.managers.isEmpty)
    }

    @Test(
        "an address that others cannot reach gets no place",
        arguments: ["", "oak", "10.0.0.2", "0.0.0.0:2377", "10.0.0.2:0", "[::]:2377"]
    )
    func address(address: String) throws {
        var reception = try Self.reception()
        let node = try self.node()
        let link = try reception.connect(node, as: .manager)
        let offer = ManagerStatus(raftID: RaftID(0), address: address)
        let answer = try reception.say(.enlist(offer), on: link)
        #expect(answer.first?.refusal?.reason.contains("--advertise-addr") == true)
    }

    @Test("a build that does not know the swarm's rules gets no place")
    func rules() throws {
        var reception = try Self.reception()
        let node = try self.node()
        let link = try reception.connect(node, as: .manager)
        let offer = ManagerStatus(
            raftID: RaftID(0),
            address: Self.offer.address,
            rules: RulesVersion(0)
        )
        let answer = try reception.say(.enlist(offer), on: link)
        #expect(answer.first?.refusal?.reason.contains("too old for the swarm") == true)
    }

    // MARK: Messages about the log

    /// Greets with a raft id, and returns whether the connection was taken.
    private func isTaken(
        _ id: UInt64,
        from node: NodeID?,
        as role: NodeRole = .manager,
        expiredFor: Duration? = nil,
        at reception: inout Reception
    ) throws -> Bool {
        let link = try reception.connect(node, as: role, expiredFor: expiredFor)
        let status = ManagerStatus(raftID: RaftID(id), address: "10.0.0.2:2377")
        let answer = try reception.say(.consensus(status), on: link)
        guard case .adopt(link, status, let adopted)? = reception.orders.last else {
            #expect(answer.first?.refusal != nil && reception.closed.contains(link))
            return false
        }
        #expect(adopted == node && answer.isEmpty)
        return true
    }

    @Test("each manager takes the connections of others, also of those that it does not know")
    func consensus() throws {
        for isLeading in [true, false] {
            var reception = try Self.reception(isLeading: isLeading)
            let node = try self.node()
            try reception.cluster.makeManager("b", raftID: 7)
            try reception.settle()
            let new = try #require(NodeID("new"))
            #expect(try isTaken(7, from: NodeID("node-b"), at: &reception))
            // The state may have neither the node's place nor the node.
            #expect(try isTaken(8, from: node, at: &reception))
            #expect(try isTaken(9, from: new, at: &reception))
            // They are no connections of the port any more.
            try reception.wait(milliseconds: 20_000)
            #expect(reception.closed.isEmpty)
        }
    }

    @Test("a manager that has learnt nothing yet takes connections")
    func joining() throws {
        var dispatch = Dispatch(log: Self.log, seed: 1)
        let link = Dispatch.LinkID(1)
        let peer = Dispatch.Peer(node: try #require(NodeID("a")), role: .manager)
        dispatch.handle(.opened(link, peer, address: ""), at: .zero)
        let status = ManagerStatus(raftID: RaftID(7), address: "")
        dispatch.handle(.received(link, .consensus(status)), at: .zero)
        guard case .adopt(link, status, peer.node)? = dispatch.next() else {
            Issue.record("it was not taken")
            return
        }
    }

    @Test("strangers, workers, expired certificates and another node's place are refused")
    func notTaken() throws {
        var reception = try Self.reception()
        let node = try self.node()
        try reception.cluster.makeManager("b", raftID: 7)
        try reception.settle()
        #expect(try !isTaken(8, from: nil, at: &reception))
        #expect(try !isTaken(8, from: node, as: .worker, at: &reception))
        #expect(try !isTaken(8, from: node, expiredFor: .zero, at: &reception))
        #expect(try !isTaken(7, from: node, at: &reception))
        #expect(try !isTaken(0, from: node, at: &reception))
    }

    @Test("a removed manager is refused")
    func removed() throws {
        var reception = try Reception()
        let join = NodeMessage.join(JoinRequest("request", Reception.managerToken))
        let grant = try reception.say(join, on: reception.connect()).first?.grant
        let node = try #require(grant).node
        #expect(try isTaken(8, from: node, at: &reception))
        try reception.cluster.apply(.setNodeRole(node, .worker))
        try reception.cluster.apply(
            .removeNode(node, isForced: true, blacklistUntil: Timestamp(nanoseconds: .max))
        )
        try reception.settle()
        #expect(try !isTaken(8, from: node, at: &reception))
    }

    @Test("a worker in the state speaks only with a certificate that is newer than the state's")
    func demoted() throws {
        var reception = try Self.reception()
        let worker = try reception.cluster.makeNode("b")
        try reception.settle()
        #expect(try !isTaken(8, from: worker, at: &reception))
        reception.hasNewer = true
        #expect(try isTaken(8, from: worker, at: &reception))
    }

    @Test("a manager with an earlier place is refused, unless a leader is missing")
    func earlierPlace() throws {
        var reception = try Self.reception(isLeading: false)
        let node = try reception.cluster.makeManager("b", raftID: 7)
        try reception.settle()
        #expect(try isTaken(6, from: node, at: &reception))
        reception.leader = RaftID(9)
        _ = try reception.cluster.makeNode("c")
        try reception.settle()
        #expect(try !isTaken(6, from: node, at: &reception))
        #expect(try isTaken(7, from: node, at: &reception))
        // The state here may be older than the place.
        reception.hasNewer = true
        #expect(try isTaken(8, from: node, at: &reception))
    }

    @Test("a session carries no messages about the log")
    func second() throws {
        var reception = try Self.reception()
        let node = try self.node()
        let link = try reception.begin(node, as: .manager)
        let status = ManagerStatus(raftID: RaftID(8), address: "")
        #expect(try reception.say(.consensus(status), on: link).first?.refusal?.kind == .invalid)
        #expect(reception.closed == [link])
    }

    // MARK: Roles

    @Test("a node is asked once for a certificate of its new role, and again in a new session")
    func roles() throws {
        var reception = try Reception()
        let node = try reception.cluster.makeNode("a")
        let link = try reception.begin(node)
        #expect(reception.sent[link]?.contains(.renewCertificate) == false)
        try reception.cluster.apply(.setNodeRole(node, .manager))
        try reception.settle()
        try reception.cluster.apply(.describeNode(node, NodeDescription()))
        try reception.settle()
        #expect(reception.sent[link]?.count { $0 == .renewCertificate } == 1)
        let old = try reception.begin(node)
        #expect(reception.sent[old]?.last == .renewCertificate)
        let new = try reception.begin(node, as: .manager)
        #expect(reception.sent[new]?.contains(.renewCertificate) == false)
        try reception.cluster.apply(.setNodeRole(node, .worker))
        try reception.settle()
        #expect(reception.sent[new]?.last == .renewCertificate)
    }
}
