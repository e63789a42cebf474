import Foundation
import Harness

/// Nodes on one network, which are to form a swarm: `one` is the manager, 192.0.2.1.
struct SwarmCluster: Sendable {
    private static let names = ["one", "two", "three"]

    let nodes: [SwarmSession]
    /// The namespace of the switch between the nodes.
    let middle: Namespace

    static func address(_ number: Int) -> String { "192.0.2.\(number + 1)" }

    static func run(
        count: Int,
        enginesHaveNetworks: Bool = false,
        _ body: (SwarmCluster) async throws -> Void
    ) async throws {
        try await withNamespace { middle in
            for words in ["add br0 type bridge", "set br0 up"] {
                _ = try await Harness.require("ip -n \(middle.name) link \(words)")
            }
            try await add([], count, enginesHaveNetworks, middle, body)
        }
    }

    /// Starts the next node, or the test once all are there.
    private static func add(
        _ nodes: [SwarmSession],
        _ count: Int,
        _ enginesHaveNetworks: Bool,
        _ middle: Namespace,
        _ body: (SwarmCluster) async throws -> Void
    ) async throws {
        if nodes.count == count {
            return try await body(SwarmCluster(nodes: nodes, middle: middle))
        }
        let number = nodes.count
        try await SwarmSession.run(
            name: names[number],
            engineHasNetworks: enginesHaveNetworks,
            prepare: { engine in try await connect(engine, number, middle) }
        ) { session in
            try await add(nodes + [session], count, enginesHaveNetworks, middle, body)
        }
    }

    private static func connect(
        _ engine: LocalEngine,
        _ number: Int,
        _ middle: Namespace
    ) async throws {
        let port = "port\(number)"
        for line in [
            "ip link add eth0 netns \(engine.space) type veth peer name \(port) netns \(middle.name)",
            "ip -n \(engine.space) address add \(address(number))/24 dev eth0",
            "ip -n \(engine.space) link set eth0 up",
            "ip -n \(middle.name) link set \(port) master br0 up",
        ] {
            _ = try await Harness.require(line)
        }
    }

    /// Creates the swarm and returns the token for nodes of that role.
    func found(for role: String = "worker") async throws -> String {
        try await nodes[0].done("swarm init --advertise-addr \(Self.address(0))")
        return try await nodes[0].done("swarm join-token -q \(role)")
    }

    /// Creates the swarm, to which all nodes belong afterwards; the first one is a manager.
    func join(as role: String = "worker") async throws {
        let token = try await found(for: role)
        for node in nodes.dropFirst() {
            try await node.done("swarm join --token \(token) \(Self.address(0)):2377")
        }
        for name in Self.names.prefix(nodes.count) where !(await shows(name, "Ready")) {
            throw HarnessError("node \(name) is not ready")
        }
    }

    /// Waits until a manager shows a node in this state.
    func shows(_ name: String, _ state: String, on place: Int = 0) async -> Bool {
        await eventually {
            let list = try? await nodes[place].done([
                "node", "ls", "--format", "{{.Hostname}} {{.Status}}",
            ])
            return list?.split(separator: "\n").contains("\(name) \(state)") == true
        }
    }

    /// Waits until a manager shows these parts of the nodes in the managers' log, in any order.
    func shows(managers: [String], on place: Int) async -> Bool {
        await eventually {
            let list = try? await nodes[place].done([
                "node", "ls", "--format", "{{.ManagerStatus}}",
            ])
            return list?.split(separator: "\n").map { String($0) }.sorted() == managers.sorted()
        }
    }

    /// The place of the leader, as the node at `place` sees it.
    func leader(on place: Int) async throws -> Int {
        let format = "{{.Hostname}} {{.ManagerStatus}}"
        let list = try await nodes[place].done(["node", "ls", "--format", format])
        let line = list.split(separator: "\n").first { $0.hasSuffix(" Leader") }
        guard let name = line?.split(separator: " ").first,
            let leader = Self.names.firstIndex(of: String(name))
        else { throw HarnessError("no leader: \(list)") }
        return leader
    }

    /// Takes away a node's connection with all others.
    func cut(_ session: SwarmSession) async throws { try await set(session, "down") }

    func mend(_ session: SwarmSession) async throws { try await set(session, "up") }

    private func set(_ session: SwarmSession, _ state: String) async throws {
        guard let number = nodes.firstIndex(where: { $0.engine.space == session.engine.space })
        else { throw HarnessError("a stranger") }
        _ = try await Harness.require("ip -n \(middle.name) link set port\(number) \(state)")
    }
}
