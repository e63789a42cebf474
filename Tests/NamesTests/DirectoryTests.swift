import Base
import Names
import Testing

/// A registry with the networks `a` and `b`, whose addresses are 10.0.0.N.
private struct Swarm: ~Copyable {
    var registry = Registry(policy: NamePolicy(), seed: 3)
    var services: [DomainName: [DeclaredService]] = [:]

    init() throws {
        _ = try registry.apply(.addSandbox(Self.sandbox(service: "", stack: "")), at: .zero)
    }

    static func sandbox(service: String, stack: String) throws -> Sandbox {
        let networks = try ["a", "b"].map { try DomainName($0) }
        var sandbox = Sandbox(name: "box", place: .namespace(path: "/box"), networks: networks)
        sandbox.owner = Sandbox.Owner(service: service, stack: stack)
        return sandbox
    }

    /// The id of a service is its name with a suffix.
    mutating func declare(
        _ id: String,
        on network: String = "a",
        vip: UInt8?,
        stack: String = ""
    ) throws {
        var service = DeclaredService(id: id, name: try DomainName(String(id.dropLast())))
        (service.vip, service.stack) = (vip.map { IPv4Address(10, 0, 0, $0) }, stack)
        if stack != "" { service.aliases = [try DomainName("db")] }
        services[try DomainName(network), default: []].removeAll { $0.name == service.name }
        services[try DomainName(network)]?.append(service)
        _ = registry.declare(services)
    }

    mutating func add(_ id: String, at host: UInt8, vip: UInt8?, isStarting: Bool = false) throws {
        let name = try DomainName("host\(host)")
        var endpoint = Endpoint(id: "e\(host)", network: try DomainName("a"), name: name)
        (endpoint.ipv4, endpoint.tie) = (IPv4Address(10, 0, 0, host), .sandbox("box"))
        endpoint.isStarting = isStarting
        if id.contains("_db") {
            endpoint.aliases = [try DomainName("db")]
            endpoint.ports = [ServicePort(transport: .tcp, name: "80", port: 80)]
        }
        endpoint.service = ServiceMembership(
            name: try DomainName(String(id.dropLast())),
            id: id,
            vip4: vip.map { IPv4Address(10, 0, 0, $0) }
        )
        _ = try registry.apply(.addEndpoints([endpoint]), at: .zero)
    }

    /// The last parts of the addresses that a task gets; nil for a name that does not exist.
    func ask(_ name: String, as service: String = "", in stack: String = "") throws -> [Int]? {
        let view = registry.view(of: try Self.sandbox(service: service, stack: stack), asking: [])
        var key = NameKey(seed: 3)
        key.load(try DomainName(name))
        switch view.verdict(key, type: .a, in: registry.tables) {
        case .answer(let handle):
            return TextCompiler.values(handle, view, registry.tables).compactMap {
                Int($0.dropFirst(7))
            }
        case .noData: return []
        default: return nil
        }
    }

    /// The number of SRV records of `_80._tcp.db` for a task of a stack.
    func offers(in stack: String) throws -> Int {
        let view = registry.view(of: try Self.sandbox(service: "", stack: stack), asking: [])
        var key = NameKey(seed: 3)
        key.load(try DomainName("_80._tcp.db"))
        guard case .answer(let handle) = view.verdict(key, type: .srv, in: registry.tables) else {
            return 0
        }
        return handle.set.count
    }

    func backends() throws -> [String] {
        registry.backends(in: try DomainName("a")).map { "\($0.key) \($0.value)" }.sorted()
    }
}

@Suite("Services that managers have declared")
struct DirectoryTests {
    @Test("a service has its name and a VIP without backends before its first task")
    func empty() throws {
        var swarm = try Swarm()
        try swarm.declare("web1", vip: 2)
        #expect(try swarm.ask("web") == [2])
        #expect(try swarm.ask("tasks.web") == [])
        #expect(try swarm.backends() == ["10.0.0.2 []"])
        #expect(swarm.registry.audit(try DomainName("a")).differences == 0)
        _ = swarm.registry.declare([:])
        #expect(try swarm.ask("web") == nil)
    }

    @Test("the first replica's name follows the scale while the tasks stay")
    func replicas() throws {
        var swarm = try Swarm()
        let (network, first) = (try DomainName("a"), try DomainName("shop-web-1"))
        var service = DeclaredService(id: "w", name: try DomainName("web"))
        (service.vip, service.aliases) = (IPv4Address(10, 0, 0, 2), [first])
        for slot: UInt8 in [1, 2, 11] {
            let name = try DomainName("web.\(slot).t\(slot)")
            var task = Endpoint(id: "e\(slot)", network: network, name: name)
            (task.ipv4, task.tie) = (IPv4Address(10, 0, 0, 10 + slot), .sandbox("box"))
            task.aliases = [first]
            task.taskAliases = slot == 1 ? [] : [try DomainName("shop-web-\(slot)")]
            task.service = ServiceMembership(name: service.name, id: "w", vip4: service.vip)
            _ = try swarm.registry.apply(.addEndpoints([task]), at: .zero)
        }
        for isScaled in [true, false, true] {
            service.firstReplica = isScaled ? first : nil
            _ = swarm.registry.declare([network: [service]])
            #expect(try swarm.ask("shop-web-1") == [isScaled ? 11 : 2])
            #expect(try swarm.ask("shop-web-2") == [12])
            #expect(try swarm.ask("shop-web-11") == [21])
            #expect(try swarm.ask("web") == [2])
            #expect(swarm.registry.audit(network).differences == 0)
        }
    }

    @Test("a new service, or a new endpoint mode, takes over the name while old tasks still run")
    func takeover() throws {
        var swarm = try Swarm()
        try swarm.add("web1", at: 10, vip: 2)
        try swarm.declare("web2", vip: 3)
        try swarm.add("web2", at: 11, vip: 3)
        #expect(try swarm.ask("web") == [3])
        #expect(try swarm.ask("tasks.web") == [11])
        #expect(try swarm.backends() == ["10.0.0.3 [10.0.0.11]"])
        try swarm.declare("web2", vip: nil)
        try swarm.add("web2", at: 12, vip: nil)
        #expect(try swarm.ask("web") == [11, 12])
        try swarm.declare("web2", vip: 4)
        #expect(try swarm.backends() == ["10.0.0.4 [10.0.0.11, 10.0.0.12]"])
    }

    @Test("a starting task has its own name, and only its peers see it among the tasks")
    func starting() throws {
        var swarm = try Swarm()
        try swarm.declare("web1", vip: 2)
        try swarm.add("web1", at: 10, vip: 2, isStarting: true)
        #expect(try swarm.ask("host10") == [10])
        #expect(try swarm.ask("tasks.web") == [])
        #expect(try swarm.backends() == ["10.0.0.2 []"])
        try swarm.add("web1", at: 11, vip: 2)
        #expect(try swarm.ask("tasks.web", as: "other1") == [11])
        #expect(try swarm.ask("tasks.web", as: "web1") == [10, 11])
        #expect(try swarm.ask("tasks.web.a", as: "web1") == [10, 11])
    }

    @Test("the SRV records of an alias are those of the asker's own stack, and of healthy tasks")
    func ports() throws {
        var swarm = try Swarm()
        try swarm.add("app_db1", at: 10, vip: 2)
        try swarm.add("web_db1", at: 11, vip: 3)
        try swarm.add("web_db1", at: 12, vip: 3)
        try swarm.add("web_db1", at: 13, vip: 3, isStarting: true)
        try swarm.declare("app_db1", vip: 2, stack: "app")
        try swarm.declare("web_db1", vip: 3, stack: "web")
        #expect(try ["app", "web", "other"].map { try swarm.offers(in: $0) } == [1, 2, 3])
        #expect(swarm.registry.audit(try DomainName("a")).differences == 0)
    }

    @Test("the alias of the asker's own stack wins, also on a later network")
    func stacks() throws {
        var swarm = try Swarm()
        try swarm.declare("app_db1", vip: 2, stack: "app")
        try swarm.declare("web_db1", vip: 3, stack: "web")
        try swarm.declare("zoo_db1", on: "b", vip: 4, stack: "zoo")
        #expect(try swarm.ask("db", in: "app") == [2])
        #expect(try swarm.ask("db", in: "web") == [3])
        #expect(try swarm.ask("db", in: "zoo") == [4])
        #expect(try swarm.ask("db", in: "other") == [2, 3])
        #expect(try swarm.ask("db.a", in: "zoo") == [2, 3])
    }
}
