import Base
import SwarmCore
import Testing

@Suite("Addresses that return to their owners")
final class FormerAddressTests {
    private var cluster: LedCluster
    private let network: NetworkID

    /// The network has room for a gateway, a node and twelve other addresses.
    init() throws {
        cluster = try LedCluster(nodes: ["a"])
        network = try #require(NetworkID("front"))
        var spec = NetworkSpec(name: "front")
        spec.ipam = IPAMOptions()
        spec.ipam?.configs = [IPAMConfig(subnet: "10.9.0.0/28")]
        try cluster.apply(.createNetwork(network, spec))
    }

    @discardableResult
    private func create(
        _ name: String,
        _ mode: ServiceSpec.Mode,
        image: String = "app:1"
    ) throws -> ServiceID {
        let target = "\(network)"
        let id = try cluster.makeService(name) { spec in
            spec.mode = mode
            spec.task.networks = [NetworkAttachmentConfig(target: target)]
            spec.editContainer { $0.image = image }
        }
        try cluster.pass(seconds: 2)
        return id
    }

    private func addresses(_ id: ServiceID) -> [String] {
        cluster.state.tasks(of: id).filter(\.isLive).sorted { $0.slot < $1.slot }
            .flatMap { $0.attachments.flatMap(\.addresses) }.map(\.description)
    }

    private func virtualIP(_ id: ServiceID) -> String? {
        cluster.state.service(id)?.endpoint?.virtualIPs.first?.address.description
    }

    private func set(_ id: ServiceID, stopped: Bool, seconds: Int64) throws {
        try cluster.apply(.setStopped(id, stopped))
        try cluster.run(for: .seconds(seconds))
    }

    @Test(
        "a crash loop keeps each slot's address, whoever leads",
        arguments: [ServiceSpec.Mode.replicated(replicas: 3), .global],
        [false, true]
    )
    func crashes(mode: ServiceSpec.Mode, isForgetful: Bool) throws {
        cluster.isForgetful = isForgetful
        let id = try create("web", mode, image: "app:crash-5")
        let first = Set(cluster.state.tasks(of: id).map { "\($0.slot) \($0.attachments)" })
        try cluster.pass(seconds: 40)
        let tasks = cluster.state.tasks(of: id).filter { !$0.attachments.isEmpty }
        #expect(tasks.count >= 3 * first.count)
        #expect(Set(tasks.map { "\($0.slot) \($0.attachments)" }) == first)
    }

    @Test("others get a stopped service's addresses last", arguments: [false, true])
    func stopped(isForgetful: Bool) throws {
        cluster.isForgetful = isForgetful
        let web = try create("web", .replicated(replicas: 3))
        let before = addresses(web)
        try set(web, stopped: true, seconds: 70)
        // Updates take the search around the whole subnet.
        let other = try create("other", .replicated(replicas: 2))
        for _ in 0..<4 {
            try cluster.update(other) { $0.task.forceUpdate += 1 }
            try cluster.pass(seconds: 70)
            #expect(Set(addresses(other)).isDisjoint(with: before))
        }
        try set(web, stopped: false, seconds: 3)
        #expect(addresses(web) == before)
    }

    @Test(
        "a claim does not keep an address from a full network, and does not cut another's cooldown short"
    )
    func full() throws {
        let web = try create("web", .replicated(replicas: 3))
        try set(web, stopped: true, seconds: 70)
        let other = try create("other", .replicated(replicas: 10))
        #expect(addresses(other).count == 10)
        try set(other, stopped: true, seconds: 2)
        try set(web, stopped: false, seconds: 3)
        #expect(addresses(web) == [])
        try cluster.pass(seconds: 10)
        #expect(addresses(web).count == 3)
    }

    @Test("an orphan's address does not pass on")
    func orphan() throws {
        let web = try create("web", .replicated(replicas: 1))
        let (before, node) = (addresses(web), try #require(NodeID("node-a")))
        try cluster.apply(.setStopped(web, true))
        cluster.disconnect(node)
        try cluster.pass(seconds: 30)
        try cluster.apply(.removeNode(node, isForced: true, blacklistUntil: .zero))
        try cluster.addNode("z")
        try set(web, stopped: false, seconds: 3)
        #expect(addresses(web).count == 1 && addresses(web) != before)
    }

    @Test("a virtual IP returns to its name at once, and to no other")
    func names() throws {
        let blog = try create("blog", .replicated(replicas: 1))
        let before = try #require(virtualIP(blog))
        for seconds: Int64 in [2, 70] {
            try cluster.apply(.removeService(blog))
            try cluster.run(for: .seconds(seconds))
            #expect(virtualIP(try create("other\(seconds)", .replicated(replicas: 1))) != before)
            #expect(virtualIP(try create("blog", .replicated(replicas: 1))) == before)
        }
    }
}
