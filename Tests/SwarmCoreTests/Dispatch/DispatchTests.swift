import Base
import Raft
import SwarmCore
import Testing

@Suite("Sessions of managers with nodes")
struct DispatchTests {
    @Test("a node is welcomed with all of its tasks, and the leader learns its address")
    func welcome() throws {
        var reception = try Reception()
        let node = try reception.cluster.makeNode("a")
        let task = try reception.makeTask("web", on: node)
        let link = try reception.connect(node)
        var hello = Hello()
        hello.description = NodeDescription()
        hello.description?.hostname = "oak"
        let answers = try reception.say(.hello(hello), on: link)
        guard case .welcome(let welcome)? = answers.first else {
            Issue.record("\(answers)")
            return
        }
        #expect(welcome.period == .seconds(5))
        let assignment = try #require(answers.last?.assignment)
        #expect(assignment.isComplete && assignment.tasks.map(\.id) == [task])
        #expect(reception.cluster.state.node(node)?.hostname == "oak")
        let addresses = reception.orders.compactMap { order in
            if case .registered(node, let address) = order { address } else { nil }
        }
        #expect(addresses == ["10.0.0.1"])
    }

    @Test("a node whose engine is down since its start keeps its resources and labels")
    func problem() throws {
        var reception = try Reception()
        let node = try reception.cluster.makeNode("a")
        let link = try reception.begin(node)
        var full = NodeDescription()
        full.resources = Resources()
        full.engine = NodeDescription.Engine()
        full.engine?.labels = ["disk": "ssd"]
        _ = try reception.say(.describe(full), on: link)
        var bare = NodeDescription()
        bare.problem = "no engine"
        _ = try reception.say(.describe(bare), on: link)
        try reception.wait(milliseconds: 100)
        full.problem = "no engine"
        #expect(reception.cluster.state.node(node)?.description == full)
    }

    @Test("a problem that ends before the log has it does not stay")
    func shortProblem() throws {
        var reception = try Reception()
        let node = try reception.cluster.makeNode("a")
        let link = try reception.begin(node)
        var description = NodeDescription()
        description.resources = Resources()
        description.engine = NodeDescription.Engine()
        try reception.say(.describe(description), on: link)
        reception.holdsProposals = true
        for problem in ["no engine", nil] {
            description.problem = problem
            try reception.say(.describe(description), on: link)
        }
        reception.holdsProposals = false
        try reception.apply()
        try reception.settle()
        #expect(reception.cluster.state.node(node)?.description == description)
    }

    @Test("a node gets what changed, and never a status that it reported itself")
    func changes() throws {
        var reception = try Reception()
        let (a, b) = (try reception.cluster.makeNode("a"), try reception.cluster.makeNode("b"))
        let (link, other) = (try reception.begin(a), try reception.begin(b))
        let before = reception.sent[link]?.count ?? 0
        let task = try reception.makeTask("web", on: a)
        try reception.settle()
        try reception.wait(milliseconds: 20)
        let report = TaskStatusReport(task: task, status: TaskStatus(state: .running))
        #expect(try reception.say(.report(7, [report]), on: link) == [.reported(7)])
        try reception.wait(milliseconds: 100)
        try reception.cluster.apply(.setDesired(task, .shutdown))
        try reception.settle()
        try reception.cluster.apply(.removeTask(task))
        try reception.settle()
        try reception.wait(milliseconds: 100)
        let news = (reception.sent[link] ?? []).dropFirst(before).compactMap(\.assignment)
        #expect(news.map { $0.tasks.map(\.desired) } == [[.running], [.shutdown], []])
        #expect(news.map(\.removed) == [[], [], [task]])
        #expect(!news.contains { $0.isComplete })
        #expect(reception.sent[other]?.count == 2)
    }

    @Test("a node knows the networks of its tasks, each once")
    func networks() throws {
        var reception = try Reception()
        let node = try reception.cluster.makeNode("a")
        let network = try reception.cluster.makeNetwork("front")
        let link = try reception.begin(node)
        var known = Assignment()
        var sent = 0
        for name in ["one", "two"] {
            let service = try reception.cluster.makeService(name) {
                $0.task.networks = [NetworkAttachmentConfig(target: "\(network)")]
            }
            let id = try #require(TaskID("task-" + name))
            let version = try #require(reception.cluster.state.service(service)).specVersion
            var task = NewTask(id: id, service: service, specVersion: version)
            task.slot = 1
            try reception.cluster.allocate()
            try reception.cluster.apply(.createTask(task))
            try reception.cluster.allocate()
            try reception.cluster.apply(.assign(id, node, []))
            try reception.settle()
            try reception.wait(milliseconds: 20)
        }
        for change in (reception.sent[link] ?? []).compactMap(\.assignment) {
            known.apply(change)
            sent += change.networks.count
        }
        #expect(sent == 1)
        #expect(known.tasks == Assignment(of: node, in: reception.cluster.state).tasks)
        #expect(known.networks.map(\.key) == [network])
    }

    @Test("changes within 20 ms come in one message")
    func gathered() throws {
        var reception = try Reception()
        let node = try reception.cluster.makeNode("a")
        let link = try reception.begin(node)
        for name in ["one", "two", "three"] {
            _ = try reception.makeTask(name, on: node)
            try reception.settle()
        }
        #expect(reception.sent[link]?.count == 2)
        try reception.wait(milliseconds: 20)
        #expect(reception.sent[link]?.last?.assignment?.tasks.count == 3)
        #expect(reception.sent[link]?.count == 3)
    }

    @Test("reports of several nodes are proposed together and answered once the log holds them")
    func reports() throws {
        var reception = try Reception()
        let nodes = try ["a", "b", "c"].map { try reception.cluster.makeNode($0) }
        var links: [Dispatch.LinkID] = []
        for node in nodes { links.append(try reception.begin(node)) }
        var tasks: [TaskID] = []
        for (place, node) in nodes.enumerated() {
            tasks.append(try reception.makeTask("task\(place)", on: node))
        }
        try reception.settle()
        reception.holdsProposals = true
        for (link, task) in zip(links, tasks) {
            let report = TaskStatusReport(task: task, status: TaskStatus(state: .running))
            #expect(try reception.say(.report(1, [report]), on: link) == [])
        }
        #expect(reception.held.map(\.commands.count) == [1])
        // Nothing is known of the first proposal, so it is made again with the others.
        let number = reception.held[0].number
        reception.held = []
        reception.dispatch.handle(.proposed(number, isApplied: false), at: reception.now)
        try reception.wait(milliseconds: 200)
        #expect(reception.held.map(\.commands.count) == [3])
        try reception.apply()
        try reception.settle()
        for link in links { #expect(reception.sent[link]?.contains(.reported(1)) == true) }
        #expect(tasks.allSatisfy { reception.cluster.state.task($0)?.observed == .running })
    }

    @Test("a node cannot report another node's task")
    func foreign() throws {
        var reception = try Reception()
        let (a, b) = (try reception.cluster.makeNode("a"), try reception.cluster.makeNode("b"))
        let task = try reception.makeTask("web", on: a)
        let link = try reception.begin(b)
        let report = TaskStatusReport(task: task, status: TaskStatus(state: .failed))
        #expect(try reception.say(.report(1, [report]), on: link) == [.reported(1)])
        #expect(reception.cluster.state.task(task)?.observed == .assigned)
    }

    @Test("a newer session replaces the older, and a fourth within 8 s has to wait")
    func repeated() throws {
        var reception = try Reception()
        let node = try reception.cluster.makeNode("a")
        let links = [
            try reception.begin(node), try reception.begin(node), try reception.begin(node),
        ]
        #expect(reception.closed == Set(links.prefix(2)))
        let fourth = try reception.begin(node)
        #expect(reception.sent[fourth]?.map { $0.refusal?.kind } == [.later])
        #expect(try reception.say(.beat, on: links[2]) == [.beat])
        try reception.wait(milliseconds: 8_000)
        let fifth = try reception.begin(node)
        #expect(reception.sent[fifth]?.count == 2)
    }

    @Test("beats keep a session, and three missed ones end it")
    func silence() throws {
        var reception = try Reception()
        let node = try reception.cluster.makeNode("a")
        let link = try reception.begin(node)
        for _ in 0..<4 {
            try reception.wait(milliseconds: 14_000)
            #expect(try reception.say(.beat, on: link) == [.beat])
        }
        try reception.wait(milliseconds: 15_000)
        #expect(reception.closed == [link])
    }

    @Test("new keys reach every node")
    func keys() throws {
        var reception = try Reception()
        let node = try reception.cluster.makeNode("a")
        let link = try reception.begin(node)
        let version = try #require(reception.cluster.state.cluster).value.meta.version
        var keys = ClusterKeys(version: version)
        keys.keys = [EncryptionKey()]
        keys.keyClock = 9
        try reception.cluster.apply(.setKeys(keys))
        try reception.settle()
        guard case .welcome(let welcome)? = reception.sent[link]?.last else {
            Issue.record("no new welcome")
            return
        }
        #expect(welcome.keyClock == 9 && welcome.keys.count == 1)
    }

    @Test("nodes keep the volumes of a project's history from prunes, until that is deleted")
    func history() throws {
        var reception = try Reception()
        let link = try reception.begin(reception.cluster.makeNode("a"))
        var mount = Mount()
        (mount.kind, mount.source, mount.target) = (.volume, "data", "/data")
        let id = try reception.cluster.makeService("shop_db") {
            $0.editContainer { $0.mounts = [mount] }
            $0.annotations.labels = [ServiceLabel.stack: "shop", ServiceLabel.projectNode: "a"]
        }
        func spared(after commands: [Command]) throws -> [String]? {
            for command in commands { try reception.cluster.apply(command) }
            try reception.settle()
            return reception.sent[link]?.compactMap {
                if case .welcome(let welcome) = $0 { welcome.volumes } else { nil }
            }.last
        }
        var ids = IDGenerator(seed: 1)
        let storing = ProjectHistory(of: "shop", in: reception.cluster.state)
            .commands(toStore: [1], &ids, at: reception.cluster.time)
        #expect(try spared(after: storing + [.removeService(id)]) == ["data"])
        let removals = ProjectHistory(of: "shop", in: reception.cluster.state).removals
        #expect(try spared(after: removals) == [])
    }

    @Test("a manager that leads no more sends its nodes to the one that does")
    func deposed() throws {
        var reception = try Reception()
        let node = try reception.cluster.makeNode("a")
        let link = try reception.begin(node)
        reception.isLeading = false
        reception.leader = RaftID(7)
        try reception.cluster.makeManager("b", raftID: 7)
        try reception.settle()
        let refusal = try #require(reception.sent[link]?.last?.refusal)
        #expect(refusal.kind == .elsewhere && refusal.leader == "b:2377")
        #expect(reception.closed == [link])
    }
}
