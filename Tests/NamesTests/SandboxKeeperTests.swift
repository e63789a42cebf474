import Base
import Names
import Testing

@Suite("Sandbox keeper")
struct SandboxKeeperTests {
    private let network: DomainName

    init() throws { network = try DomainName("mynet") }

    private func sandbox(
        _ name: String,
        _ path: String? = nil,
        _ origin: Origin = .command
    ) -> Sandbox {
        let place = Sandbox.Place.namespace(path: path ?? "/ns/\(name)")
        var sandbox = Sandbox(name: name, place: place, networks: [network])
        sandbox.origin = origin
        sandbox.files.resolvConf = "/files/\(name)"
        return sandbox
    }

    private func endpoint(_ id: String, _ tie: Tie, _ origin: Origin = .command) throws -> Endpoint
    {
        var endpoint = Endpoint(id: id, network: network, name: try DomainName(id))
        endpoint.ipv4 = IPv4Address(10, 0, 0, 1)
        endpoint.tie = tie
        endpoint.origin = origin
        return endpoint
    }

    private func file(_ sandboxes: [Sandbox], _ endpoints: [Endpoint] = []) -> FileObjects {
        var objects = FileObjects()
        objects.sandboxes = sandboxes
        objects.endpoints = endpoints
        return objects
    }

    // MARK: Restart

    @Test("a restart opens all sandboxes again and keeps the endpoints whose processes still run")
    func restart() throws {
        var world = KeeperWorld()
        world.namespaces = ["/ns/box": 1, "/ns/gone": 2, "/ns/file": 3]
        world.processes = [7, 8]
        let file = file([sandbox("file", nil, .file)])
        try world.restart(file)
        #expect(try world.add(sandbox("box")) == nil)
        #expect(try world.add(sandbox("gone")) == nil)
        for (id, tie) in [
            ("plain", Tie.static), ("tied", .sandbox("box")), ("lost", .sandbox("gone")),
            ("ours", .sandbox("file")), ("runs", .process(pid: 7, startTime: 1)),
            ("ended", .process(pid: 8, startTime: 1)),
        ] {
            #expect(try world.add(endpoint(id, tie)) == nil)
        }
        // While the daemon is down, a container and a process end.
        world.namespaces["/ns/gone"] = nil
        world.processes = [7]
        try world.restart(file)
        #expect(world.served == ["box", "file"])
        #expect(world.registry.endpoints.ids == ["ours", "plain", "runs", "tied"])
        #expect(world.watched == [7])
        #expect(world.rewrittenFiles == ["/files/box", "/files/file"])
    }

    @Test("endpoints of the file and of commands may share a name, at a reload and at a start")
    func names() throws {
        var world = KeeperWorld()
        world.namespaces = ["/ns/box": 1]
        try world.restart(file([sandbox("box", nil, .file)]))
        #expect(try world.add(endpoint("web", .sandbox("box"))) == nil)
        #expect(try world.add(endpoint("db", .sandbox("box"))) == nil)
        var web = try endpoint("file-1", .static, .file)
        web.name = try DomainName("web")
        try world.reload(file([sandbox("box", nil, .file)], [web]))
        #expect(world.registry.endpoints.ids == ["db", "file-1", "web"])
        try world.restart(file([sandbox("box", nil, .file)], [web]))
        #expect(world.registry.endpoints.ids == ["db", "file-1", "web"])
        #expect(world.displaced.entries == [])
    }

    // MARK: Reload

    @Test("a reload opens and closes only the sandboxes that are new, elsewhere or gone")
    func reload() throws {
        var world = KeeperWorld()
        world.namespaces = [
            "/ns/stays": 1, "/ns/moves": 2, "/ns/leaves": 3, "/ns/comes": 4, "/b": 5,
        ]
        let tied = try endpoint("tied", .sandbox("moves"), .file)
        try world.restart(
            file(["stays", "moves", "leaves"].map { sandbox($0, nil, .file) }, [tied])
        )
        #expect(try world.add(endpoint("own", .sandbox("leaves"))) == nil)
        world.forgetOutputs()
        var stays = sandbox("stays", nil, .file)
        stays.networks.append(try DomainName("more"))
        let others = [sandbox("moves", "/b", .file), sandbox("comes", nil, .file)]
        try world.reload(file([stays] + others, [tied]))
        #expect(world.served == ["comes", "moves", "stays"])
        var closed: [String] = []
        var opened: [String] = []
        for output in world.outputs {
            if case .close(let list) = output { closed += list.map { $0.sandbox.name } }
            if case .open(let sandbox, _, _) = output { opened.append(sandbox.name) }
        }
        #expect(closed == ["leaves", "moves"] && opened == ["comes", "moves"])
        #expect(world.registry.endpoints.ids == ["tied"])
        #expect(world.rewrittenFiles == ["/files/comes", "/files/moves", "/files/stays"])
    }

    // MARK: Namespaces

    @Test("a namespace that comes back is served at once, whatever else is retried")
    func comesBack() throws {
        var world = KeeperWorld()
        let names = (0..<50).map { "busy\($0)" }
        for (index, name) in names.enumerated() { world.namespaces["/ns/\(name)"] = UInt64(index) }
        world.namespaces["/ns/file"] = 100
        world.namespaces["/ns/box"] = 101
        world.blocked = Set(names)
        try world.restart(file((names + ["file"]).map { sandbox($0, nil, .file) }))
        #expect(try world.add(sandbox("box")) == nil)
        #expect(try world.add(endpoint("tied", .sandbox("box"))) == nil)
        for round in 0..<20 {
            world.pass(milliseconds: 700)
            world.forgetOutputs()
            world.mount("/ns/file", inode: nil)
            #expect(world.served == ["box"])
            // No socket keeps the dead namespace alive while other work is done.
            guard case .close = world.outputs.first else {
                Issue.record("first comes \(String(describing: world.outputs.first))")
                return
            }
            world.pass(milliseconds: 700)
            #expect(world.served == ["box"])
            world.mount("/ns/file", inode: UInt64(200 + round))
            world.pass(milliseconds: 0)
            #expect(world.served == ["box", "file"])
        }
        world.mount("/ns/box", inode: nil)
        #expect(world.registry.sandboxes["box"] == nil && world.registry.endpoints.count == 0)
        world.mount("/ns/box", inode: 300)
        world.blocked = []
        world.pass(milliseconds: SandboxKeeper.retryMilliseconds)
        #expect(world.served == (names + ["file"]).sorted())
    }

    @Test("a process takes its sandboxes and endpoints along")
    func process() throws {
        var world = KeeperWorld()
        world.processes = [7, 8]
        var box = sandbox("box")
        box.place = .process(pid: 7, startTime: 1, inode: 9)
        #expect(try world.add(box) == nil)
        #expect(try world.add(endpoint("tied", .sandbox("box"))) == nil)
        #expect(try world.add(endpoint("of-process", .process(pid: 7, startTime: 1))) == nil)
        #expect(try world.add(endpoint("stays", .static)) == nil)
        var brief = sandbox("brief")
        brief.place = .process(pid: 8, startTime: 1, inode: 10)
        #expect(try world.add(brief) == nil)
        #expect(world.watched == [7, 8])
        try world.remove(sandbox: "brief")
        #expect(world.watched == [7])
        world.end(7)
        #expect(world.registry.sandboxes.isEmpty && world.registry.endpoints.ids == ["stays"])
        #expect(world.sockets.isEmpty && world.watched.isEmpty && world.rewrittenFiles.isEmpty)
        #expect(try world.add(endpoint("late", .process(pid: 7, startTime: 1)))?.kind == .gone)
        #expect(world.watched.isEmpty && world.keeper.nextWake == nil)
    }

    // MARK: Failures

    @Test("a command's sandbox whose sockets cannot be opened is refused and leaves nothing")
    func refused() throws {
        var world = KeeperWorld(descriptorsMax: 5)
        world.namespaces = ["/ns/box": 1, "/ns/other": 2, "/ns/third": 3, "/alias": 1]
        world.blocked = ["box"]
        #expect(try world.add(sandbox("box"))?.kind == .other)
        world.blocked = []
        #expect(try world.add(sandbox("absent"))?.kind == .gone)
        world.lockedFiles = ["/files/box"]
        #expect(try world.add(sandbox("box")) != nil)
        #expect(world.keeper.sandboxes.isEmpty && world.sockets.isEmpty)
        #expect(world.keeper.nextWake != nil, "the file may have been rewritten")
        world.lockedFiles = []
        world.pass(milliseconds: SandboxKeeper.retryMilliseconds)
        #expect(world.keeper.nextWake == nil && world.events.count == 1)

        #expect(try world.add(sandbox("box")) == nil)
        let taken = try world.add(sandbox("other", "/alias"))
        #expect(taken?.error.hasPrefix("sandbox box serves this namespace") == true)
        #expect(try world.add(sandbox("other")) == nil)
        #expect(try world.add(sandbox("third"))?.kind == .noDescriptors)
        #expect(world.served == ["box", "other"])
    }

    @Test(
        "a file's sandbox whose sockets cannot be opened is retried every two seconds, and reported once"
    )
    func retried() throws {
        var world = KeeperWorld()
        world.namespaces = ["/ns/box": 1]
        world.blocked = ["box"]
        try world.restart(file([sandbox("box", nil, .file)]))
        world.forgetOutputs()
        for attempts in 1...5 {
            world.pass(milliseconds: 1999)
            #expect(
                world.outputs.count { if case .open = $0 { true } else { false } } == attempts - 1
            )
            world.pass(milliseconds: 1)
            #expect(world.outputs.count { if case .open = $0 { true } else { false } } == attempts)
        }
        #expect(
            world.events == []
                && world.keeper.sandboxes["box"]?.error == Complaint("it is busy", fix: "wait")
        )
        world.blocked = []
        world.pass(milliseconds: 2000)
        #expect(world.events == [.served("box", isAgain: true)] && world.keeper.nextWake == nil)
    }

    @Test("a file that cannot be put back is tried again, and by the next process too")
    func stuckFile() throws {
        var world = KeeperWorld()
        world.namespaces = ["/ns/box": 1]
        #expect(try world.add(sandbox("box")) == nil)
        world.lockedFiles = ["/files/box"]
        try world.remove(sandbox: "box")
        #expect(world.keeper.stuckFiles == ["/files/box": "it is locked"])
        try world.restart(FileObjects())
        #expect(world.keeper.stuckFiles.count == 1)
        world.lockedFiles = []
        world.pass(milliseconds: 2000)
        #expect(world.rewrittenFiles.isEmpty && world.keeper.stuckFiles.isEmpty)
    }

    @Test("new failures do not postpone the next round of attempts")
    func steadyRounds() {
        var keeper = SandboxKeeper(descriptorsMax: 10, socketsPerSandbox: 2)
        let start = Moment(nanoseconds: 1)
        keeper.handle(.retryLater, at: start)
        keeper.handle(.retryLater, at: start.advanced(milliseconds: 1500))
        let next = keeper.nextWake?.moment
        #expect(next == start.advanced(milliseconds: SandboxKeeper.retryMilliseconds))
    }
}
