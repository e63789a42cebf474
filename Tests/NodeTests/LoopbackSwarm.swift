import Foundation
import Harness
import Testing

/// Daemons without a container engine, each at a loopback address of its own.
struct LoopbackSwarm {
    /// The first three numbers of the addresses, such as `127.77.7`.
    let network: String
    let nodes: [Node]

    /// Runs `body` with daemons that are not started yet.
    static func with(
        _ count: Int,
        on network: String,
        _ nodes: [Node] = [],
        _ body: (LoopbackSwarm) async throws -> Void
    ) async throws {
        if nodes.count == count { return try await body(Self(network: network, nodes: nodes)) }
        let address = "\(network).\(nodes.count + 1)"
        let configuration = """
            {"engine": null, "cluster": {"listen": "\(address):2377", "advertise": "\(address)"}}
            """
        let name = ["WAGGLE_NODE_NAME": "n\(nodes.count + 1)"]
        try await withNode(.init(configuration: configuration, environment: name), isUp: false) {
            try await with(count, on: network, nodes + [$0], body)
        }
    }

    func address(of node: Node) -> String {
        "\(network).\((nodes.firstIndex { $0 === node } ?? 0) + 1):2377"
    }

    // MARK: Commands

    /// Sends a request that has to succeed.
    @discardableResult
    func post(
        _ path: String,
        query: [String: String] = [:],
        _ body: String = "",
        on node: Node
    ) async throws -> JSON {
        let reply = try await docker("POST", path, query: query, body: body, on: node)
        try #require(
            (200..<300).contains(reply.status),
            "\(path): \(reply.document["message"].text)"
        )
        return reply.document
    }

    func create(on node: Node, _ fields: String = "") async throws {
        try await post("swarm/init", #"{\#(fields) "ListenAddr": "0.0.0.0:2377"}"#, on: node)
    }

    /// The body of `docker swarm join`.
    func joinRequest(token: String, at address: String) -> String {
        #"{"ListenAddr": "0.0.0.0:2377", "JoinToken": "\#(token)", "RemoteAddrs": ["\#(address)"]}"#
    }

    /// `role`: `Manager` or `Worker`.
    func join(_ node: Node, as role: String, at manager: Node) async throws {
        let token = try await docker("swarm", on: manager)["JoinTokens"][role].text
        try await post("swarm/join", joinRequest(token: token, at: address(of: manager)), on: node)
    }

    /// Starts the daemons and makes all of them managers of a new swarm with the config `before`.
    func start(managers: [Node], _ fields: String = "") async throws {
        for node in managers { try await node.up() }
        try await create(on: managers[0], fields)
        for node in managers.dropFirst() { try await join(node, as: "Manager", at: managers[0]) }
        try await write("before", on: managers[0])
        try await expectHealthy(managers)
    }

    func id(of node: Node) async throws -> String {
        try await docker("info", on: node)["Swarm"]["NodeID"].text
    }

    func setRole(_ role: String, of id: String, by node: Node) async throws {
        let isDone = try await eventually {
            let version = try await docker("nodes/\(id)", on: node)["Version"]["Index"].number
            let body = #"{"Role": "\#(role)", "Availability": "active"}"#
            let query = ["version": "\(version)"]
            let path = "nodes/\(id)/update"
            return try await docker("POST", path, query: query, body: body, on: node).status == 200
        }
        try #require(isDone)
    }

    /// Creates a config as soon as there is a leader.
    func write(_ name: String, on node: Node) async throws {
        let body = #"{"Name": "\#(name)", "Data": "eA=="}"#
        let isWritten = try await eventually {
            let status = try await docker("POST", "configs/create", body: body, on: node).status
            // An attempt without an answer may have taken effect. An upgrade's hold is a 409 too.
            return status == 409 ? try await configs(on: node).contains(name) : status == 201
        }
        try #require(isWritten, "\(node.complaints)")
    }

    // MARK: Checks

    func configs(on node: Node) async throws -> Set<String> {
        Set(try await docker("configs", on: node).list.map { $0["Spec"]["Name"].text })
    }

    /// Waits until each manager shows all of them as reachable, and no other one.
    func expectHealthy(_ managers: [Node]) async throws {
        for node in managers {
            let isHealthy = try await eventually {
                let states = try await docker("nodes", on: node).list
                    .map { $0["ManagerStatus"]["Reachability"].text }
                return states.count { $0 == "reachable" } == managers.count
                    && !states.contains("unreachable")
            }
            try #require(isHealthy, "\(node.complaints)")
        }
    }

    /// Checks that each manager has the state, and that the others go on without the first one.
    func expectSurvival(of managers: [Node], configs names: Set<String>) async throws {
        try await expectHealthy(managers)
        for node in managers { #expect(try await configs(on: node) == names) }
        // Managers of an earlier release hold the swarm until each has told its new version.
        try await write("whole", on: managers[0])
        try await managers[0].end(SIGKILL)
        try await write("survived", on: managers[1])
        for node in managers.dropFirst() {
            #expect(
                try await eventually {
                    try await configs(on: node) == names.union(["whole", "survived"])
                }
            )
        }
    }
}
