import Base
import Gossip
import Names
import Testing

@Suite("Audit of the gossip tables")
struct TableAuditTests {
    private static let own = NodeName("own")
    private static let other = NodeName("other")

    private let network: DomainName
    private let id: NetworkID

    init() throws {
        network = try DomainName("net")
        id = try #require(NetworkID(network))
    }

    private func registry(_ ids: [String]) throws -> Registry {
        var registry = Registry(policy: NamePolicy(), seed: 5)
        let endpoints = ids.map { id in
            var endpoint = Endpoint(id: id, network: network, name: network)
            endpoint.ipv4 = IPv4Address(10, 0, 0, 1)
            return endpoint
        }
        _ = try registry.apply(.addEndpoints(endpoints), at: .zero)
        return registry
    }

    private func entry(_ id: String, _ value: String, by owner: NodeName = own) -> TableEntry {
        let event = TableEvent(
            .create,
            EntryKey(.endpoints, Array(id.utf8)),
            in: self.id,
            owner: owner,
            at: LamportTime(1),
            value: Array(value.utf8)
        )
        return TableEntry(event, path: .gossip, at: .zero)
    }

    /// Compares a table with the registry; returns the corrections as `id=value`, or `id` for a deletion.
    private func corrections(
        _ audit: inout TableAudit,
        _ registry: inout Registry,
        _ entries: [TableEntry],
        _ contested: inout Set<OwnEndpoint>
    ) -> [String] {
        let (_, corrections) = audit.compare(
            .init(id: id, network: network, entries: entries, others: []),
            with: &registry,
            own: Self.own,
            contested: &contested,
            at: .zero
        ) { NetworkDB.OwnChange(id, EntryKey(.endpoints, Array($0.id.utf8)), Array("new".utf8)) }
        return corrections.map { change in
            let value = change.value.map { "=" + String(decoding: $0, as: UTF8.self) } ?? ""
            return String(decoding: change.entry.key, as: UTF8.self) + value
        }
    }

    private func audit() -> TableAudit {
        TableAudit(isComplete: false, networks: [id])
    }

    @Test("the table gets this node's endpoints as they are, except those that have just changed")
    func own() throws {
        var registry = try registry(["absent", "old", "same", "touched"])
        var audit = audit()
        audit.touch(OwnEndpoint(network: network, id: "touched"))
        #expect(!audit.isDone)
        var contested: Set<OwnEndpoint> = []
        let entries = [entry("gone", "new"), entry("old", "old"), entry("same", "new")]
        let found = corrections(&audit, &registry, entries, &contested)
        #expect(found == ["absent=new", "old=new", "gone"])
        #expect(audit.isDone && audit.differences == 3 && contested.isEmpty)
    }

    @Test("an entry that another node claims is corrected once, and then left to the operator")
    func contested() throws {
        var registry = try registry(["web"])
        var contested: Set<OwnEndpoint> = []
        let claimed = [entry("web", "other", by: Self.other)]
        var first = audit()
        #expect(corrections(&first, &registry, claimed, &contested) == ["web=new"])
        #expect(contested == [OwnEndpoint(network: network, id: "web")])
        for _ in 0..<3 {
            var next = audit()
            #expect(corrections(&next, &registry, claimed, &contested) == [])
        }
        var last = audit()
        #expect(corrections(&last, &registry, [entry("web", "new")], &contested) == [])
        #expect(contested.isEmpty)
    }
}
