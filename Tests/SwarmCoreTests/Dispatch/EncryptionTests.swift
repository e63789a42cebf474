import SwarmCore
import Testing

@Suite("Encrypted networks, as managers hand them out")
struct EncryptionTests {
    private static let encrypted = Driver(name: "overlay", options: ["encrypted": ""])

    private func description(key: String?, at address: String = "") -> NodeDescription {
        var description = NodeDescription()
        description.engine = NodeDescription.Engine()
        description.level = .current
        description.wireGuard = key.map { ($0, address) }
        return description
    }

    private func known(_ reception: inout Reception, on link: Dispatch.LinkID) throws -> Assignment
    {
        try reception.cluster.allocate()
        try reception.settle()
        try reception.wait(milliseconds: 20)
        var known = Assignment()
        for change in (reception.sent[link] ?? []).compactMap(\.assignment) { known.apply(change) }
        return known
    }

    @Test("nodes have the keys of the current nodes while a network is encrypted")
    func keys() throws {
        var reception = try Reception()
        let link = try reception.begin(try reception.cluster.makeNode("a"))
        func keys(_ reception: inout Reception) throws -> [String] {
            try known(&reception, on: link).peers.map(\.value).filter { $0.key != "" }
                .map { "\($0.address) \($0.key)" }
        }
        let left = try reception.cluster.makeNode("b")
        try reception.cluster.apply(.describeNode(left, description(key: "old", at: "10.9.0.2")))
        #expect(try keys(&reception) == [])
        _ = try reception.cluster.makeNetwork("vault") { $0.driver = Self.encrypted }
        #expect(try keys(&reception) == ["10.9.0.2 old"])
        let joined = try reception.cluster.makeNode("c")
        try reception.cluster.apply(.describeNode(joined, description(key: "new", at: "10.9.0.2")))
        #expect(try keys(&reception) == ["10.9.0.2 new"])
        for node in [left, joined] {
            try reception.cluster.apply(.removeNode(node, isForced: true, blacklistUntil: .zero))
        }
        #expect(try keys(&reception) == [])
    }

    @Test("a node has no part in an encrypted ingress network until it has a key")
    func ingress() throws {
        var reception = try Reception()
        _ = try reception.cluster.makeNetwork("ingress") {
            ($0.isIngress, $0.driver) = (true, Self.encrypted)
        }
        let node = try reception.cluster.makeNode("a")
        let link = try reception.begin(node)
        let before = try known(&reception, on: link)
        #expect(before.mesh == nil && before.allNetworks == [])
        try reception.say(.describe(description(key: "key", at: "10.9.0.1")), on: link)
        #expect(try known(&reception, on: link).mesh != nil)
    }

    @Test("an older node gets no task of an encrypted network, and the task says why")
    func placement() throws {
        var cluster = try ScheduledCluster()
        try cluster.makeNode("old")
        let vault = try cluster.cluster.makeNetwork("vault") { $0.driver = Self.encrypted }
        let service = try cluster.makeService("web", tasks: 1) {
            $0.task.networks = [NetworkAttachmentConfig(target: "\(vault)")]
        }
        try cluster.cluster.allocate()
        try cluster.schedule()
        #expect(cluster.reasons(service).allSatisfy { $0.contains("its Waggle is too old") })
        #expect(cluster.counts(service) == [:] && !cluster.reasons(service).isEmpty)
    }
}
