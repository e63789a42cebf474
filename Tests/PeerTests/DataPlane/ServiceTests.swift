import Base
import DataPlane
import Harness
import Overlay
import Testing

/// Virtual addresses of services in a real kernel.
@Suite(
    "Services on networks",
    Requirement.namespaces,
    Requirement.tools("nft", Tool.python),
    .timeLimit(.minutes(10))
)
struct ServiceTests {
    private static let first = IPv4Address(10, 0, 0, 200)
    private static let second = IPv4Address(10, 0, 0, 201)

    private static func backend(_ number: Int) -> IPv4Address {
        IPv4Address(10, 0, 0, UInt8(10 + number))
    }

    private static func services(
        _ services: [IPv4Address: [Int]]
    ) -> [OverlayID: [IPv4Address: [IPv4Address]]] {
        [NodeSpaces.networks[0].id: services.mapValues { $0.map { backend($0) } }]
    }

    /// Runs `body` with a data plane and so many containers on a network, which tell their number.
    private static func withServers(
        _ count: Int,
        _ body: (NodeSpaces, DataPlane) async throws -> Void
    ) async throws {
        try await withNodeSpaces(containers: count) { spaces in
            let plane = spaces.plane()
            for number in 0..<count {
                let container = try spaces.container(number, "\(backend(number))")
                try await plane.attach(container, to: NodeSpaces.networks)
            }
            try await serving(spaces.containers[...], from: 0) { try await body(spaces, plane) }
            try await plane.removeAll()
            for container in spaces.containers { #expect(try await container.rules() == "") }
        }
    }

    private static func serving(
        _ spaces: ArraySlice<Namespace>,
        from number: Int,
        _ body: () async throws -> Void
    ) async throws {
        guard let space = spaces.first else { return try await body() }
        let words = [Tool.python, "-c", Teller.server, "\(number)"]
        try await withBackground(space.inside + words) { server in
            guard await eventually({ server.output == "ready\n" }) else {
                throw HarnessError("no server in \(space.name): \(server.error)")
            }
            try await serving(spaces.dropFirst(), from: number + 1, body)
        }
    }

    @Test("every backend answers a service, for other containers and for itself")
    func balance() async throws {
        try await Self.withServers(4) { spaces, plane in
            let asker = spaces.containers[0]
            let all = Self.services([Self.first: [0, 1, 2], Self.second: [0, 1, 2]])
            #expect(await plane.setServices(all) == [])
            for kind in ["tcp", "udp"] {
                // That one of three never answers happens once in ten billion runs. The services
                // are called in turn, which a counter would answer in step.
                let answers = try await Teller.ask(asker, kind, Self.first, Self.second)
                #expect(answers == ["\(Self.first) 0 1 2", "\(Self.second) 0 1 2"], "\(kind)")
                let others = try await Teller.ask(spaces.containers[3], kind, Self.first)
                #expect(others == ["\(Self.first) 0 1 2"], "\(kind)")
            }
            let fewer = Self.services([Self.first: [2, 3], Self.second: []])
            #expect(await plane.setServices(fewer) == [])
            let answers = try await Teller.ask(asker, "tcp", Self.first, Self.second)
            #expect(answers == ["\(Self.first) 2 3", "\(Self.second) refused"])
            // A client that has sent no datagrams to the service: a port that is used again would
            // go on with its former backend.
            let datagrams = try await Teller.ask(spaces.containers[3], "udp", Self.second)
            #expect(datagrams == ["\(Self.second) refused"])
        }
    }

    @Test("a service may have more backends than there were rules for, and none at all")
    func growth() async throws {
        try await Self.withServers(2) { spaces, plane in
            for count in [1, 40, 0, 17, 300, 2] {
                let backends = [Int](repeating: 1, count: count)
                #expect(await plane.setServices(Self.services([Self.first: backends])) == [])
                let answers = try await Teller.ask(spaces.containers[0], "tcp", Self.first)
                #expect(answers == ["\(Self.first) \(count == 0 ? "refused" : "1")"], "\(count)")
            }
        }
    }

    @Test("a change among a thousand services reaches the kernel")
    func scale() async throws {
        try await Self.withServers(1) { spaces, plane in
            let box = spaces.containers[0]
            var services: [IPv4Address: [Int]] = [:]
            for number in 0..<1100 {
                let address = IPv4Address(IPv4Address(10, 0, 128, 0).value + UInt32(number))
                services[address] = Array(0..<16)
            }
            for count in 0...1 {
                services[Self.first] = [Int](repeating: 0, count: count)
                #expect(await plane.setServices(Self.services(services)) == [])
            }
            #expect(try await Teller.ask(box, "tcp", Self.first) == ["\(Self.first) 0"])
            let rules = try await box.rules()
            #expect(rules.split(separator: " . ").count > 16_000)
        }
    }

    @Test("open connections outlive every change, a repair and the next start of a daemon")
    func continuity() async throws {
        try await Self.withServers(2) { spaces, plane in
            let box = spaces.containers[0]
            #expect(await plane.setServices(Self.services([Self.first: [1]])) == [])
            let words = [Tool.python, "-c", Teller.keeper, "\(Self.first)"]
            try await withBackground(box.inside + words) { keeper in
                func goesOn() async -> Bool {
                    let count = keeper.output.utf8.count
                    return await eventually { keeper.output.utf8.count > count + 2 }
                }
                #expect(await goesOn())
                #expect(await plane.setServices(Self.services([Self.first: [0]])) == [])
                #expect(try await Teller.ask(box, "tcp", Self.first) == ["\(Self.first) 0"])
                #expect(await goesOn())
                for damage in [
                    "flush chain ip waggle balance", "flush chain ip waggle draw",
                    "flush map ip waggle choose",
                ] {
                    try await require("ip netns exec \(box.name) nft \(damage)")
                    #expect(await plane.repair() == [])
                    #expect(try await Teller.ask(box, "tcp", Self.first) == ["\(Self.first) 0"])
                    #expect(await goesOn())
                }
                // Another program's own rules stay.
                try await require("ip netns exec \(box.name) nft add table ip mine")
                #expect(await plane.setServices(Self.services([Self.first: [0, 1]])) == [])
                #expect(try await Teller.ask(box, "tcp", Self.first) == ["\(Self.first) 0 1"])
                try await require("ip netns exec \(box.name) nft delete table ip mine")

                let next = spaces.plane()
                let containers = try (0..<2).map {
                    try spaces.container($0, "\(Self.backend($0))")
                }
                let networks = NodeSpaces.networks
                #expect(await next.replace(networks: networks, containers: containers) == [])
                #expect(try await Teller.ask(box, "tcp", Self.first) == ["\(Self.first) 0 1"])
                #expect(await next.setServices(Self.services([Self.second: [1]])) == [])
                #expect(try await Teller.ask(box, "tcp", Self.second) == ["\(Self.second) 1"])
                #expect(await goesOn())
                #expect(keeper.error == "")
                try await next.removeAll()
            }
        }
    }

    @Test("a container that another program connects is balanced too, and nothing else changes")
    func foreign() async throws {
        try await Self.withServers(2) { spaces, plane in
            let other = spaces.plane()
            let box = spaces.containers[0]
            let interfaces = try await NodeSpaces.interfaces(box)
            _ = try await box.run("nft delete table ip waggle")
            let own = try spaces.container(0, "\(Self.backend(0))")
            var container = AttachedContainer(
                id: try #require(OverlayID("foreign")),
                namespace: own.namespace,
                legs: own.legs
            )
            container.isForeign = true
            try await other.attach(container, to: [])
            #expect(await other.setServices(Self.services([Self.first: [0, 1]])) == [])
            #expect(try await Teller.ask(box, "tcp", Self.first) == ["\(Self.first) 0 1"])
            #expect(try await NodeSpaces.interfaces(box) == interfaces)
            _ = await other.detach(container.id)
            #expect(try await eventually { try await box.rules() == "" })
        }
    }

    @Test(
        "a client that waits for a backend gets another one when it leaves",
        arguments: [false, true]
    )
    func death(isKnown: Bool) async throws {
        try await Self.withServers(3) { spaces, plane in
            // The packets of a dead node's containers go nowhere.
            let mute = """
                table ip mute { counter seen { }; chain early { type filter hook prerouting \
                priority -400; tcp dport 7 counter name seen drop; }; }
                """
            let dead = spaces.containers[1]
            let loading = try await dead.run("nft", mute)
            #expect(loading.status == 0, "\(loading)")
            #expect(await plane.setServices(Self.services([Self.first: [1]])) == [])
            let asker = spaces.containers[0]
            let words = [Tool.python, "-c", Teller.client, "tcp", "1", "\(Self.first)"]
            try await withBackground(asker.inside + words) { client in
                let isWaiting = try await eventually {
                    let counter = try await dead.run("nft", "list counter ip mute seen")
                    return counter.status == 0 && !counter.output.contains("packets 0")
                }
                #expect(isWaiting)
                let problems = await plane.setServices(
                    Self.services([Self.first: [2]]),
                    dead: isKnown ? [NodeSpaces.networks[0].id: [Self.backend(1)]] : [:]
                )
                #expect(problems == [])
                #expect(await eventually { client.output == "\(Self.first) 2\n" })
            }
            _ = try await dead.run("nft delete table ip mute")
        }
    }

    @Test("work that began before a backend was removed does not bring it back")
    func overtaking() async throws {
        try await Self.withServers(1) { spaces, plane in
            try await withBackground(spaces.containers[0].inside + ["nft", "monitor"]) { monitor in
                func isSeen(_ number: Int) async -> Bool {
                    _ = await plane.setServices(Self.services([Self.first: [number]]))
                    return monitor.output.contains(" : \(Self.backend(number)) ")
                }
                let isListening = await eventually { await [isSeen(1), isSeen(2)].contains(true) }
                #expect(isListening)
                for number in 100..<120 {
                    async let repair = plane.repair(.all)
                    // The repair has begun by then, and is still reading the kernel.
                    try await Task.sleep(for: .milliseconds(2))
                    _ = await (isSeen(number), repair)
                }
                #expect(await eventually { await isSeen(3) })
                let added = monitor.output.split(separator: "\n").filter { $0.hasPrefix("add") }
                for number in 100..<120 {
                    #expect(added.count { $0.contains(" : \(Self.backend(number)) ") } == 1)
                }
            }
        }
    }

    @Test("closed connections to a dead backend stay, since clients use their ports again")
    func closed() async throws {
        try await Self.withServers(3) { spaces, plane in
            let asker = spaces.containers[0]
            #expect(await plane.setServices(Self.services([Self.first: [1]])) == [])
            #expect(try await Teller.ask(asker, "tcp", Self.first) == ["\(Self.first) 1"])
            let dead: [OverlayID: Set] = [NodeSpaces.networks[0].id: [Self.backend(1)]]
            #expect(await plane.setServices(Self.services([Self.first: [2]]), dead: dead) == [])
            let count = try await asker.run("cat /proc/sys/net/netfilter/nf_conntrack_count")
            // The last of the 60 may still be closing.
            #expect(Int(count.text) ?? 0 >= 59)
        }
    }
}

/// Programs in containers: a server that tells its number on port 7, and its clients.
private enum Teller {
    static let server = """
        import select, socket, sys
        number = sys.argv[1].encode()
        datagrams, streams = socket.socket(type=socket.SOCK_DGRAM), socket.socket()
        for one in datagrams, streams: one.bind(("", 7))
        streams.listen(99)
        print("ready", flush=True)
        opened = [datagrams, streams]
        while True:
            for one in select.select(opened, [], [])[0]:
                if one is datagrams: one.sendto(number, one.recvfrom(9)[1])
                elif one is streams: opened.append(one.accept()[0])
                elif one.recv(9): one.sendall(number)
                else: opened.remove(one); one.close()
        """

    /// Prints who answers each address, after a connection to each in turn, so many times.
    static let client = """
        import socket, sys
        kind = {"tcp": socket.SOCK_STREAM, "udp": socket.SOCK_DGRAM}[sys.argv[1]]
        answers = {address: set() for address in sys.argv[3:]}
        for _ in range(int(sys.argv[2])):
            for address in answers:
                with socket.socket(type=kind) as one:
                    one.settimeout(9)
                    try:
                        one.connect((address, 7))
                        one.sendall(b"?")
                        answers[address].add(one.recv(9).decode())
                    except (ConnectionRefusedError, PermissionError):
                        answers[address].add("refused")
                    except OSError as error:
                        answers[address].add(str(error))
        for address, names in answers.items(): print(address, *sorted(names))
        """

    /// Asks again and again by one connection, and prints each answer.
    static let keeper = """
        import socket, sys, time
        one = socket.create_connection((sys.argv[1], 7), 9)
        while True:
            one.sendall(b"?")
            print(one.recv(9).decode(), flush=True)
            time.sleep(0.01)
        """

    static func ask(
        _ space: Namespace,
        _ kind: String,
        _ addresses: IPv4Address...
    ) async throws -> [String] {
        let words = addresses.map(\.description)
        let outcome = try await run(space.inside + [Tool.python, "-c", client, kind, "60"] + words)
        guard outcome.status == 0 else { throw HarnessError("\(outcome)") }
        return outcome.lines
    }
}
