import Base
import Names
import Seeds
import Testing

@Suite("Commands beside the configuration file")
struct DisplacementTests {
    private struct Node: ~Copyable {
        var registry = Registry(policy: NamePolicy(), seed: 3)
        var displaced = DisplacedObjects()

        mutating func load(_ file: FileObjects) throws {
            _ = registry.apply(
                try FilePlan(file, registry: registry),
                displaced: &displaced,
                at: .zero
            )
        }

        var stored: Set<String> {
            let sandboxes = registry.sandboxes.values.filter { $0.origin == .command }.map(\.name)
            let endpoints = registry.endpoints().filter { $0.origin == .command }.map(\.id)
            return Set(sandboxes + endpoints + displaced.entries.map(\.name))
        }
    }

    private func sandbox(_ origin: Origin, _ dice: inout SeededGenerator) throws -> Sandbox {
        let address = try #require(
            SocketEndpoint("\(dice.below(2) == 0 ? "127.0.0.1" : "0.0.0.0"):\(53 + dice.below(3))")
        )
        var sandbox = Sandbox(
            name: "box\(dice.below(4))",
            place: .address(address),
            networks: [try DomainName("net")]
        )
        sandbox.origin = origin
        return sandbox
    }

    private func endpoint(_ origin: Origin, _ dice: inout SeededGenerator) throws -> Endpoint {
        var endpoint = Endpoint(
            id: "id\(dice.below(12))",
            network: try DomainName("net"),
            name: try DomainName("name\(dice.below(2))")
        )
        endpoint.ipv4 = IPv4Address(10, 0, 0, 1)
        endpoint.origin = origin
        if dice.below(100) < 50 {
            let vip = dice.below(100) < 50 ? IPv4Address(10, 0, 0, 2) : nil
            endpoint.service = ServiceMembership(name: try DomainName("web"), vip4: vip)
        }
        return endpoint
    }

    /// One that `waggle daemon --check` accepts.
    private func file(_ dice: inout SeededGenerator) throws -> FileObjects {
        while true {
            var file = FileObjects()
            for _ in 0..<dice.below(3) { file.sandboxes.append(try sandbox(.file, &dice)) }
            for _ in 0..<dice.below(4) { file.endpoints.append(try endpoint(.file, &dice)) }
            if let metrics = SocketEndpoint("127.0.0.1:55"), dice.below(100) < 30 {
                file.listeners = [("metrics.listen", metrics)]
            }
            if (try? FilePlan(file, registry: Node().registry)) != nil { return file }
        }
    }

    @Test(
        "a valid file always wins, and each stored object is in use or listed",
        arguments: Seeds.of(1...200, atLeast: 20)
    )
    func sequences(seed: UInt64) throws {
        var dice = SeededGenerator(seed: seed)
        var node = Node()
        var (saved, file, added) = (SavedObjects(), FileObjects(), Set<String>())
        for _ in 0..<40 {
            switch dice.below(5) {
            case 0:
                file = try self.file(&dice)
                try node.load(file)
            case 1:
                node = Node()
                var displaced = DisplacedObjects()
                _ = node.registry.restore(saved, displaced: &displaced, at: .zero) { _ in true }
                node.displaced = displaced
                try node.load(file)
            default:
                let (sandbox, endpoint) = (
                    try sandbox(.command, &dice), try endpoint(.command, &dice)
                )
                let isSandbox = dice.below(100) < 40
                let change: Change = isSandbox ? .addSandbox(sandbox) : .addEndpoints([endpoint])
                guard (try? node.registry.apply(change, at: .zero)) != nil else { continue }
                saved.take(change)
                node.displaced.take(change)
                added.insert(isSandbox ? sandbox.name : endpoint.id)
            }
            let stored = node.stored
            let sandboxes = file.sandboxes.map { node.registry.sandboxes[$0.name] }
            let endpoints = file.endpoints.map { node.registry.endpoints[$0.id] }
            #expect(stored == added)
            #expect(sandboxes == file.sandboxes && endpoints == file.endpoints)
        }
    }

    @Test(
        "a listener of a command gives way to one of the file on the same port",
        arguments: ["127.0.0.1:53", "0.0.0.0:53", "127.0.0.2:53"]
    )
    func listener(address: String) throws {
        var node = Node()
        var file = FileObjects()
        let own = try #require(SocketEndpoint("127.0.0.1:53"))
        _ = try node.registry.apply(
            .addSandbox(
                Sandbox(name: "box", place: .address(own), networks: [try DomainName("net")])
            ),
            at: .zero
        )
        file.listeners = [("metrics.listen", try #require(SocketEndpoint(address)))]
        try node.load(file)
        let displaced = node.displaced.entries.map(\.name)
        #expect(displaced == (address == "127.0.0.2:53" ? [] : ["box"]))
    }
}
