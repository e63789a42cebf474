import Base
import Names
import Seeds
import Testing

/// Random orders of events against the plain rules of what is there afterwards.
@Suite("Sandbox keeper against a model")
struct KeeperModelTests {
    private static let names = ["a", "b", "c", "d", "e", "f"]
    private static let pids: [Int32] = [1, 2, 3]

    /// The rules.
    ///
    /// A command's objects live as long as what they are tied to, the file's as long as the file names
    /// them. A sandbox is served where its namespace exists and its sockets can be opened.
    private struct Model {
        var sandboxes: [String: Origin] = [:]
        var endpoints: [String: Tie] = [:]
        /// Sandboxes whose namespaces have ended since they were added.
        var lost: Set<String> = []

        mutating func remove(sandbox name: String) {
            sandboxes[name] = nil
            endpoints = endpoints.filter { $0.value != .sandbox(name) }
        }

        var objects: FileObjects {
            var objects = FileObjects()
            let names = sandboxes.filter { $0.value == .file }.keys.sorted()
            objects.sandboxes = names.compactMap { try? KeeperModelTests.sandbox($0, .file) }
            return objects
        }
    }

    private static func sandbox(_ name: String, _ origin: Origin) throws -> Sandbox {
        var sandbox = Sandbox(
            name: name,
            place: .namespace(path: "/ns/\(name)"),
            networks: [try DomainName("n")]
        )
        sandbox.origin = origin
        sandbox.files.hosts = "/files/\(name)"
        return sandbox
    }

    @Test(
        "the right sandboxes are served and the right endpoints are there",
        arguments: Seeds.of(UInt64(0)..<40)
    )
    func seeds(seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        var world = KeeperWorld()
        var model = Model()
        world.processes = Set(Self.pids)
        for step in 1...400 {
            try happen(step, &generator, &world, &model)
            // A command's sandbox ends with its namespace, at the latest when it is to be opened again.
            for (name, origin) in model.sandboxes
            where origin == .command && world.registry.sandboxes[name] == nil {
                #expect(model.lost.contains(name))
                model.remove(sandbox: name)
            }
            if step % 20 == 0 { compare(&world, &model) }
        }
    }

    private func happen(
        _ step: Int,
        _ generator: inout SeededGenerator,
        _ world: inout KeeperWorld,
        _ model: inout Model
    ) throws {
        let name = Self.names[Int(generator.below(UInt32(Self.names.count)))]
        let pid = Self.pids[Int(generator.below(UInt32(Self.pids.count)))]
        switch generator.below(12) {
        case 0, 1, 2:
            let isServed = world.served.contains(name)
            model.lost.insert(name)
            world.mount("/ns/\(name)", inode: generator.below(3) == 0 ? nil : UInt64(step))
            #expect(!isServed || !world.served.contains(name))
        case 3:
            if world.blocked.remove(name) == nil { world.blocked.insert(name) }
        case 4, 5:
            if model.sandboxes[name] != nil { return }
            let isPossible =
                world.namespaces["/ns/\(name)"] != nil && !world.blocked.contains(name)
            let problem = try world.add(Self.sandbox(name, .command))
            #expect((problem == nil) == isPossible)
            if isPossible { model.sandboxes[name] = .command }
            model.lost.remove(name)
        case 6:
            guard model.sandboxes[name] == .command else { return }
            try world.remove(sandbox: name)
            model.remove(sandbox: name)
        case 7:
            switch model.sandboxes[name] {
            case .file: model.remove(sandbox: name)
            case nil: model.sandboxes[name] = .file
            default: return
            }
            try world.reload(model.objects)
        case 8:
            let isTied = model.sandboxes[name] != nil
            let tie = isTied ? Tie.sandbox(name) : .process(pid: pid, startTime: 0)
            var endpoint = Endpoint(
                id: "e\(step)",
                network: try DomainName("n"),
                name: try DomainName("web")
            )
            endpoint.ipv4 = IPv4Address(10, 0, 0, 1)
            endpoint.tie = tie
            let isPossible = isTied || world.processes.contains(pid)
            let problem = try world.add(endpoint)
            #expect((problem == nil) == isPossible)
            if isPossible { model.endpoints[endpoint.id] = tie }
        case 9:
            if !world.processes.contains(pid) {
                world.processes.insert(pid)
                return
            }
            world.end(pid)
            model.endpoints = model.endpoints.filter {
                $0.value != .process(pid: pid, startTime: 0)
            }
        case 10: try world.restart(model.objects)
        default: world.pass(milliseconds: UInt64(generator.below(3000)))
        }
    }

    private func compare(_ world: inout KeeperWorld, _ model: inout Model) {
        world.pass(milliseconds: 2 * SandboxKeeper.retryMilliseconds)
        let (places, blocked, before) = (world.namespaces, world.blocked, world.served)
        let exists = { (name: String) in places["/ns/\(name)"] != nil }
        for name in Self.names where model.sandboxes[name] == .command && !exists(name) {
            model.remove(sandbox: name)
        }
        let served = model.sandboxes.keys.sorted().filter { name in
            exists(name) && (!blocked.contains(name) || before.contains(name))
        }
        let tied = model.endpoints.values.compactMap { tie -> Int32? in
            if case .process(let pid, _) = tie { pid } else { nil }
        }
        #expect(world.registry.sandboxes.mapValues(\.origin) == model.sandboxes)
        #expect(world.registry.endpoints.ids == model.endpoints.keys.sorted())
        #expect(world.served == served)
        #expect(world.sockets.count == served.count)
        #expect(world.watched == Set(tied))
        #expect(world.rewrittenFiles.isSubset(of: model.sandboxes.keys.map { "/files/\($0)" }))
        #expect(world.rewrittenFiles.isSuperset(of: served.map { "/files/\($0)" }))
    }
}
