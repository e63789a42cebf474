import Base
import SwarmCore
import Testing

/// A node that lacks one thing, a service that needs it, and the resulting explanation.
struct FilterCase: Sendable, CustomTestStringConvertible {
    let testDescription: String
    let refusal: String
    let need: @Sendable (inout ServiceSpec) -> Void
    let have: @Sendable (inout NodeDescription) -> Void

    init(
        _ name: String,
        _ refusal: String,
        need: @escaping @Sendable (inout ServiceSpec) -> Void,
        have: @escaping @Sendable (inout NodeDescription) -> Void
    ) {
        testDescription = name
        self.refusal = refusal
        self.need = need
        self.have = have
    }

    static func reserve(_ change: (inout Resources) -> Void) -> ResourceRequirements {
        var requirements = ResourceRequirements()
        var reserved = Resources()
        change(&reserved)
        requirements.reservations = reserved
        return requirements
    }

    static func engine(_ plugins: [(String, String)]) -> NodeDescription.Engine {
        var engine = NodeDescription.Engine()
        engine.plugins = plugins.map { kind, name in
            var plugin = NodeDescription.Plugin()
            plugin.kind = kind
            plugin.name = name
            return plugin
        }
        return engine
    }

    static func place(_ change: (inout Placement) -> Void) -> Placement {
        var placement = Placement()
        change(&placement)
        return placement
    }

    static func platform(_ os: String, _ architecture: String) -> Platform {
        var platform = Platform()
        platform.os = os
        platform.architecture = architecture
        return platform
    }

    static let all: [FilterCase] = [
        FilterCase(
            "processors",
            "insufficient resources on 1 node); closest is poor: it needs 1.5 more CPUs",
            need: { $0.task.resources = reserve { $0.nanoCPUs = 2_000_000_000 } },
            have: { $0.resources?.nanoCPUs = 500_000_000 }
        ),
        FilterCase(
            "memory",
            "insufficient resources on 1 node); closest is poor: it needs 512 MiB more memory",
            need: { $0.task.resources = reserve { $0.memoryBytes = 1 << 30 } },
            have: { $0.resources?.memoryBytes = 512 << 20 }
        ),
        FilterCase(
            "generic resources",
            "insufficient resources on 1 node); closest is poor: 1 gpu too few",
            need: {
                $0.task.resources = reserve { $0.generic = [.discrete(kind: "gpu", value: 2)] }
            },
            have: { $0.resources?.generic = [.named(kind: "gpu", value: "UUID1")] }
        ),
        FilterCase(
            "a plugin for volumes",
            "missing plugin on 1 node); closest is poor: no Volume plugin rexray",
            need: { spec in
                guard case .container(var container) = spec.task.runtime else { return }
                var mount = Mount()
                mount.kind = .volume
                mount.target = "/data"
                mount.volume = Mount.VolumeOptions()
                mount.volume?.driver = Driver(name: "rexray")
                container.mounts = [mount]
                spec.task.runtime = .container(container)
            },
            have: { $0.engine = engine([("Volume", "local")]) }
        ),
        FilterCase(
            "a plugin for logs",
            "missing plugin on 1 node); closest is poor: no Log plugin splunk",
            need: { $0.task.logDriver = Driver(name: "splunk") },
            have: { $0.engine = engine([("Log", "json-file")]) }
        ),
        FilterCase(
            "a constraint",
            "scheduling constraints not satisfied on 1 node); closest is poor: not node.hostname != poor",
            need: { $0.task.placement = place { $0.constraints = ["node.hostname != poor"] } },
            have: { _ in }
        ),
        FilterCase(
            "a working engine",
            "1 node not available for new tasks); closest is poor: it cannot run tasks: no nft",
            need: { _ in },
            have: { $0.problem = "no nft" }
        ),
        FilterCase(
            "a platform",
            "unsupported platform on 1 node); closest is poor: its platform is linux/arm64",
            need: { $0.task.placement = place { $0.platforms = [platform("linux", "amd64")] } },
            have: { $0.platform = platform("linux", "aarch64") }
        ),
    ]
}

@Suite("Placement filters")
struct FilterTests {
    @Test(
        "a node that lacks something is rejected with the reason, and one that has it is chosen",
        arguments: FilterCase.all
    )
    func lacking(_ filter: FilterCase) throws {
        var cluster = try ScheduledCluster()
        try cluster.makeNode("poor", filter.have)
        let service = try cluster.makeService("web", tasks: 2, filter.need)
        try cluster.schedule()
        #expect(cluster.counts(service) == [:])
        #expect(cluster.reasons(service) == ["no suitable node (" + filter.refusal])
        try cluster.makeNode("rich") { description in
            description.platform = FilterCase.platform("linux", "x86_64")
            description.resources?.generic = [.discrete(kind: "gpu", value: 4)]
        }
        try cluster.schedule()
        #expect(cluster.counts(service) == ["rich": 2])
    }

    @Test("drained, paused and unreachable nodes get no tasks")
    func unavailable() throws {
        var cluster = try ScheduledCluster()
        try cluster.setAvailability(cluster.makeNode("a"), .drain)
        try cluster.setAvailability(cluster.makeNode("b"), .pause)
        try cluster.setState(cluster.makeNode("c"), .down)
        let service = try cluster.makeService("web", tasks: 1)
        try cluster.schedule()
        #expect(
            cluster.reasons(service) == [
                "no suitable node (3 nodes not available for new tasks); closest is a: it is drained"
            ]
        )
        try cluster.setAvailability(try #require(NodeID("node-b")), .active)
        try cluster.schedule()
        #expect(cluster.counts(service) == ["b": 1])
    }

    @Test("reserved resources are held until the task has ended, and never given to two tasks")
    func reserved() throws {
        var cluster = try ScheduledCluster()
        try cluster.makeNode("a")
        let service = try cluster.makeService("web", tasks: 5) { spec in
            spec.task.resources = FilterCase.reserve { $0.nanoCPUs = 1_000_000_000 }
        }
        try cluster.schedule()
        #expect(cluster.counts(service) == ["a": 4])
        let task = try #require(cluster.state.tasks(of: service).first { $0.node != nil })
        try cluster.cluster.apply(.setDesired(task.id, .shutdown))
        try cluster.schedule()
        #expect(cluster.counts(service) == ["a": 4])
        try cluster.end(task.id, .shutdown)
        try cluster.schedule()
        #expect(cluster.counts(service) == ["a": 4])
        #expect(cluster.reasons(service) == [])
    }

    @Test("named resources are claimed in order and released")
    func named() throws {
        var cluster = try ScheduledCluster()
        try cluster.makeNode("a") { description in
            description.resources?.generic = ["g1", "g2", "g3"].map {
                .named(kind: "gpu", value: $0)
            }
        }
        let service = try cluster.makeService("web", tasks: 2) { spec in
            spec.task.resources = FilterCase.reserve {
                $0.generic = [.discrete(kind: "gpu", value: 2)]
            }
        }
        try cluster.schedule()
        let first = try #require(cluster.state.tasks(of: service).first { $0.node != nil })
        #expect(
            first.genericResources == [
                .named(kind: "gpu", value: "g1"), .named(kind: "gpu", value: "g2"),
            ]
        )
        #expect(cluster.reasons(service).count == 1)
        try cluster.end(first.id, .complete)
        try cluster.schedule()
        let second = try #require(cluster.state.tasks(of: service).first { $0.id != first.id })
        #expect(second.genericResources == first.genericResources)
    }

    @Test("only one task on a node can have a host port")
    func hostPort() throws {
        var cluster = try ScheduledCluster()
        for name in ["a", "b"] { try cluster.makeNode(name) }
        let service = try cluster.makeService("web", tasks: 3) { spec in
            spec.endpoint = EndpointSpec()
            spec.endpoint?.ports = [PortConfig(target: 80, published: 8080, mode: .host)]
        }
        try cluster.schedule()
        #expect(cluster.counts(service) == ["a": 1, "b": 1])
        #expect(
            cluster.reasons(service) == [
                "no suitable node (host-mode port already in use on 2 nodes); "
                    + "closest is a: port 8080/tcp is in use"
            ]
        )
    }

    @Test("a node has at most the maximum number of a service's tasks")
    func replicasMax() throws {
        var cluster = try ScheduledCluster()
        for name in ["a", "b"] { try cluster.makeNode(name) }
        let service = try cluster.makeService("web", tasks: 5) { spec in
            spec.task.placement = FilterCase.place { $0.replicasMax = 2 }
        }
        try cluster.schedule(max: 3)
        #expect(cluster.counts(service) == ["a": 2, "b": 2])
        #expect(
            cluster.reasons(service) == [
                "no suitable node (max replicas per node reached on 2 nodes); "
                    + "closest is a: it has 2 of the service's tasks"
            ]
        )
    }

    @Test("a task created with a node is only checked against the filters, and waits for that node")
    func preset() throws {
        var cluster = try ScheduledCluster()
        let node = try cluster.makeNode("a")
        try cluster.makeNode("b")
        let service = try cluster.makeService("agent", tasks: 0) { $0.mode = .global }
        try cluster.setAvailability(node, .pause)
        let task = try #require(try cluster.makeTasks(1, of: service, on: node).first)
        try cluster.schedule()
        #expect(cluster.reasons(service) == ["its node a does not fit: it is paused"])
        try cluster.setAvailability(node, .active)
        try cluster.schedule()
        #expect(cluster.state.task(task)?.observed == .assigned)
        #expect(cluster.state.task(task)?.node == node)
    }

    @Test("a task that is no longer wanted ends without a node")
    func unwanted() throws {
        var cluster = try ScheduledCluster()
        let service = try cluster.makeService("web", tasks: 2)
        try cluster.schedule()
        let tasks = cluster.state.tasks(of: service)
        try cluster.cluster.apply(.setDesired(tasks[0].id, .shutdown))
        try cluster.schedule()
        #expect(cluster.state.tasks(of: service).map(\.observed) == [.shutdown, .pending])
    }

    @Test("a reason is reported once, and a new one only after a while")
    func explained() throws {
        var cluster = try ScheduledCluster()
        let service = try cluster.makeService("web", tasks: 3)
        #expect(try cluster.schedule().count == 3)
        #expect(cluster.reasons(service) == ["no suitable node (there are none)"])
        #expect(try cluster.schedule().count == 0)
        try cluster.setState(try cluster.makeNode("a"), .down)
        #expect(try cluster.schedule().count == 0)
        let due = try #require(cluster.scheduler.nextDue)
        #expect(due > cluster.cluster.time)
        cluster.cluster.time = due
        #expect(try cluster.schedule().count == 3)
        #expect(
            cluster.reasons(service) == [
                "no suitable node (1 node not available for new tasks); closest is a: it is not ready"
            ]
        )
        // The reason is checked once more, and then not until something changes.
        cluster.cluster.time = try #require(cluster.scheduler.nextDue)
        #expect(try cluster.schedule().count == 0)
        #expect(cluster.scheduler.nextDue == nil)
    }
}
