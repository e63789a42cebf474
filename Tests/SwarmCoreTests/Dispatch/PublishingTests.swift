import Base
import SwarmCore
import Testing

@Suite("Published ports of services, as nodes learn them")
struct PublishingTests {
    @Test("every node knows the ports that it answers, also without tasks")
    func published() throws {
        var reception = try Reception()
        let ingress = try reception.cluster.makeNetwork("ingress") { $0.isIngress = true }
        let nodes = try ["a", "b"].map { try reception.cluster.makeNode($0) }
        let links = [try reception.begin(nodes[0]), try reception.begin(nodes[1])]
        try reception.cluster.allocate()
        var ports: [[UInt32]] = []
        func look(_ reception: inout Reception) throws {
            try reception.cluster.allocate()
            try reception.settle()
            try reception.wait(milliseconds: 20)
            for (node, link) in zip(nodes, links) {
                var known = Assignment()
                for change in (reception.sent[link] ?? []).compactMap(\.assignment) {
                    known.apply(change)
                }
                let all = Assignment(of: node, in: reception.cluster.state)
                #expect(known.mesh == all.mesh && known.mesh?.network == ingress)
                #expect(known.networks[ingress]?.subnets?.count == 1)
                #expect(known.services == all.services)
                ports.append(known.services.flatMap { $0.value.ports.map(\.published) })
            }
        }
        let web = try reception.cluster.makeService("web") {
            $0.endpoint = EndpointSpec()
            $0.endpoint?.ports = [PortConfig(target: 80, published: 8080)]
        }
        _ = try reception.cluster.runTask("1", of: web, on: nodes[0])
        try look(&reception)
        let service = try #require(reception.cluster.state.service(web))
        var spec = service.spec
        spec.endpoint = nil
        try reception.cluster.apply(.updateService(web, service.meta.version, spec))
        try look(&reception)
        _ = try reception.cluster.makeService("other") {
            $0.endpoint = EndpointSpec()
            $0.endpoint?.ports = [PortConfig(target: 80, published: 8081)]
        }
        try look(&reception)
        let other = try #require(reception.cluster.state.service(named: "other"))
        try reception.cluster.apply(.removeService(other.id))
        try look(&reception)
        #expect(ports == [[8080], [8080], [], [], [8081], [8081], [], []])
    }

    @Test("a node learns the names of all services on its tasks' networks, and no other node does")
    func names() throws {
        var reception = try Reception()
        let shop = try reception.cluster.makeNetwork("shop")
        let nodes = try ["a", "b"].map { try reception.cluster.makeNode($0) }
        let links = [try reception.begin(nodes[0]), try reception.begin(nodes[1])]
        func names(_ reception: inout Reception) throws -> [[String]] {
            try reception.cluster.allocate()
            try reception.settle()
            try reception.wait(milliseconds: 20)
            return links.map { link in
                var known = Assignment()
                for change in (reception.sent[link] ?? []).compactMap(\.assignment) {
                    known.apply(change)
                }
                let services = known.names[shop]?.services ?? []
                return services.map { "\($0.name) \($0.virtualIPs.count)" }.sorted()
            }
        }
        func make(_ name: String, _ reception: inout Reception) throws -> ServiceID {
            try reception.cluster.makeService(name) {
                $0.task.networks = [NetworkAttachmentConfig(target: "\(shop)")]
            }
        }
        let (web, early) = (try make("web", &reception), try make("early", &reception))
        #expect(try names(&reception) == [[], []])
        _ = try reception.cluster.runTask("1", of: web, on: nodes[0])
        #expect(try names(&reception) == [["early 1", "web 1"], []])
        _ = try make("late", &reception)
        try reception.cluster.apply(.removeService(early))
        #expect(try names(&reception) == [["late 1", "web 1"], []])
    }

    @Test("what a node says of a running task stands beside its state")
    func note() throws {
        var reception = try Reception()
        let node = try reception.cluster.makeNode("a")
        let task = try reception.makeTask("web", on: node)
        let link = try reception.begin(node)
        let problem = "port 8080/tcp: held by nginx (pid 812) on this node"
        for text in ["", problem, ""] {
            let status = TaskStatus(state: .running, message: "started", error: text)
            try reception.say(.report(1, [TaskStatusReport(task: task, status: status)]), on: link)
            let known = try #require(reception.cluster.state.task(task))
            #expect(known.observed == .running && known.desired == .running)
            #expect(known.status.error == text)
        }
    }
}
