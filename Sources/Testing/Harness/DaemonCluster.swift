import Foundation

/// Daemons of one gossip cluster in one network namespace, each with an address of its own.
package struct DaemonCluster: Sendable {
    package let space: Namespace
    package let nodes: [Node]

    /// The key of a cluster for which a test names none.
    package static let key = "dGhlIGtleSBvZiB0ZXN0cw=="

    package static func address(_ index: Int) -> String { "10.99.0.\(index + 1)" }

    /// The configuration of the node at `index`, which joins the first one.
    ///
    /// `keys`: in base64. `more`: further members of the gossip object, with a comma before each.
    package static func configuration(
        _ index: Int,
        keys: [String] = [],
        more: String = ""
    ) -> String {
        let join = index == 0 ? "" : "\"\(address(0))\""
        let list = (keys.isEmpty ? [key] : keys).map { "\"\($0)\"" }.joined(separator: ", ")
        return """
            {"node": {"name": "n\(index)"}, "gossip": {"bind": "\(address(index)):7946",
              "join": [\(join)], "profile": "local", "keys": [\(list)]\(more)}}
            """
    }

    /// The members that `node` lists, with name and state, sorted.
    ///
    /// A node that is dead under one name and alive under another appears twice.
    package func view(_ node: Int) async throws -> [String] {
        try await nodes[node].look("members").list.map { "\($0["name"].text) \($0["state"].text)" }
            .sorted()
    }

    /// Waits until `node` lists exactly these members.
    package func sees(_ node: Int, _ wanted: [String]) async throws -> Bool {
        await eventually { (try? await view(node)) == wanted }
    }

    /// Waits until each node lists all nodes as alive.
    package func isWhole() async throws -> Bool {
        let wanted = nodes.indices.map { "n\($0) alive" }.sorted()
        for node in nodes.indices {
            guard try await sees(node, wanted) else { return false }
        }
        return true
    }
}

/// Runs `body` with `count` daemons in a namespace of their own, and ends them in every case.
package func withDaemonCluster<Result: Sendable>(
    of count: Int,
    keys: [String] = [],
    more: String = "",
    _ body: (DaemonCluster) async throws -> Result
) async throws -> Result {
    try await withNamespace { space in
        for index in 0..<count {
            let words = [
                "ip", "-n", space.name, "address", "add", "\(DaemonCluster.address(index))/24",
            ]
            let outcome = try await run(words + ["dev", "lo"])
            if outcome.status != 0 { throw HarnessError("address: \(outcome)") }
        }
        return try await add(count, to: [], in: space, keys: keys, more: more, body)
    }
}

private func add<Result: Sendable>(
    _ count: Int,
    to nodes: [Node],
    in space: Namespace,
    keys: [String],
    more: String,
    _ body: (DaemonCluster) async throws -> Result
) async throws -> Result {
    if nodes.count == count { return try await body(DaemonCluster(space: space, nodes: nodes)) }
    var start = Node.Start(
        configuration: DaemonCluster.configuration(nodes.count, keys: keys, more: more),
        prefix: space.inside
    )
    start.hasGossip = true
    start.environment = ["WAGGLE_NODE_NAME": "n\(nodes.count)"]
    return try await withNode(start) { node in
        try await add(count, to: nodes + [node], in: space, keys: keys, more: more, body)
    }
}
