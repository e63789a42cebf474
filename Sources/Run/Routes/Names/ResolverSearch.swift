package import NodeRuntime
import Transfers
import Base
import ClusterPort
import DockerWire
import HTTPAPI
package import JSONWire
import Names
import Node
import SwarmCore
import Waiting

/// Finds the resolver that a user means by `--from`, on a manager also on other nodes.
package struct ResolverSearch: Sendable {
    private static let callTimeout = Duration.seconds(15)
    /// A node that has just failed may still have running tasks in the state.
    private static let nodesTriedMax = 3

    private let swarm: NodeRuntime
    private let local: LocalResolvers

    /// Takes the node.
    package init(swarm: NodeRuntime) {
        (self.swarm, local) = (swarm, LocalResolvers(swarm: swarm))
    }

    /// The sandbox on this node, or one without a resolver for a network that no container is on.
    private func sandbox(of text: String) async throws -> SandboxReport? {
        if let sandbox = try await local.sandbox(of: text) { return sandbox }
        guard (try? places(of: text)) == nil,
            try await swarm.machine.explain(.root, .a, in: text) != nil
        else { return nil }
        let request = SandboxRequest(
            name: text,
            place: .netns("/proc/self/ns/net"),
            networks: [text]
        )
        let advice =
            "no sandbox is on this network; use 'waggle explain', or 'waggle sandbox add probe --listen 127.0.0.1:0 --network \(text)'"
        return SandboxReport(request: request, origin: .command, state: .failed, error: advice)
    }

    /// The sandbox's document; with `isAnywhere`, `{"node": HOSTNAME}` for one of another node.
    package func resolver(of text: String, isAnywhere: Bool) async throws -> JSONValue {
        if let sandbox = try await sandbox(of: text) { return sandbox.json }
        let node = try places(of: text)[0].node.hostname
        guard isAnywhere else {
            throw DockerFault(404, "\(text) has no task on this node; run the command on \(node)")
        }
        return ["node": .string(node)]
    }

    /// The reply to a DNS message: of the resolver, or of a server as the container reaches it.
    package func query(
        _ message: [UInt8],
        isStream: Bool,
        from text: String,
        server: String? = nil
    ) async throws -> [UInt8] {
        if let server, SocketEndpoint(server) == nil {
            throw DockerFault(400, "server: expected ADDRESS:PORT")
        }
        guard (12...65_535).contains(message.count) else {
            throw DockerFault(400, "the body is no DNS message")
        }
        if let sandbox = try await sandbox(of: text) {
            return try await local.query(message, isStream: isStream, in: sandbox, server: server)
        }
        return try await ask(text) { from in
            server.map { .queryServer(message, isStream: isStream, from: from, server: $0) }
                ?? .query(message, isStream: isStream, from: from)
        }.answer
    }

    /// The document of `waggle explain`, with what the swarm knows as hints.
    package func explain(
        _ name: String,
        _ type: String,
        from text: String
    ) async throws -> JSONValue {
        var (explained, node): (LocalResolvers.Explained, String?)
        if let sandbox = try await sandbox(of: text) {
            (explained, node) = (try await local.explain(name, type, in: sandbox), nil)
        } else {
            (explained, node) = try await ask(text) { .explain(name: name, type: type, from: $0) }
        }
        var report = try JSONValue(parsing: explained.report)
        let isMissing = !["answer", "alias", "noData"].contains(report["verdict"])
        var hints = NameHints(swarm.containers.assignment, swarm.manager?.state)
            .hints(
                for: name,
                on: explained.networks,
                isMissing: isMissing,
                others: explained.names,
                stack: explained.stack ?? ""
            )
        if report["verdict"] != "answer", type.uppercased() == "SRV" || name.hasPrefix("_") {
            hints += NameHints.portHints(
                explained.ports,
                for: name,
                on: explained.networks,
                others: explained.names
            )
        }
        hints += explained.upstreams
        if let own = try? DomainName(name),
            let zone = RecordType(type).flatMap({ swarm.zone.report(of: own, $0) })
        {
            hints.append(
                "an upstream has to delegate this name to the managers, who answer: \(zone.text)"
            )
        }
        var lines = (report["text"]?.stringValue ?? "").split(separator: "\n").map { String($0) }
        if let node, !lines.isEmpty { lines[0] += " on \(node)" }
        report["hints"] = .strings(hints)
        report["text"] = .string((lines + hints.map { "hint: \($0)" }).joined(separator: "\n"))
        return report
    }

    /// A node's own list of problems.
    package func problems(of id: String) async throws -> JSONValue {
        try await swarm.node().checkManager()
        guard let node = NodeID(id).flatMap({ swarm.manager?.state.node($0) }) else {
            throw DockerFault(404, "no node \(id)")
        }
        if node.id == swarm.manager?.node { return .strings(await local.problems()) }
        return .strings(try await call(node, .problems, within: .seconds(8)) as [String])
    }

    /// The other nodes that can answer, each with its own name for the resolver; never empty.
    private func places(
        of text: String
    ) throws(DockerFault) -> [(node: SwarmCore.Node, from: String)] {
        let state = swarm.manager?.state ?? ClusterState()
        let (network, isNamed) = (state.network(named: text)?.id, swarm.matcher(for: text))
        var seen: Set<NodeID?> = [swarm.manager?.node]
        let places = state.allTasks.lazy.filter { [.starting, .running].contains($0.observed) }
            .compactMap { task -> (node: SwarmCore.Node, from: String)? in
                let from =
                    isNamed(task)
                    ? "\(task.id)"
                    : task.attachments.contains { $0.network == network } ? text : nil
                guard let from, let node = task.node.flatMap({ state.node($0) }) else { return nil }
                return (node, from)
            }
        let all = Array(places).filter { seen.insert($0.node.id).inserted }
        if all.isEmpty {
            let scope = swarm.manager == nil ? "on this node" : "runs in the swarm"
            throw DockerFault(
                404,
                "no sandbox, service, task, container or network \(text) \(scope); see 'docker ps' and 'waggle sandbox ls'"
            )
        }
        func isAble(_ node: SwarmCore.Node) -> Bool {
            node.status.state == .ready && node.takesCalls
        }
        return all.filter { isAble($0.node) } + all.filter { !isAble($0.node) }
    }

    private func ask<Answer: Decodable & Sendable>(
        _ text: String,
        _ question: (String) -> LocalResolvers.Question
    )
        async throws(DockerFault) -> (answer: Answer, node: String?)
    {
        var first: DockerFault?
        for (node, from) in try places(of: text).prefix(Self.nodesTriedMax) {
            do {
                return (
                    try await call(node, question(from), within: Self.callTimeout), node.hostname
                )
            } catch {
                if error.status == 503 { throw error }
                first = first ?? error
            }
        }
        throw first ?? .noLeader
    }

    private func call<Answer: Decodable & Sendable>(
        _ node: SwarmCore.Node,
        _ question: LocalResolvers.Question,
        within limit: Duration
    ) async throws(DockerFault) -> Answer {
        guard let port = swarm.manager?.port, await swarm.manager?.current(isWriting: true) != nil
        else {
            throw DockerFault(
                503,
                "cannot ask \(node.hostname): the swarm has no quorum; run the command there"
            )
        }
        let result: Result<Answer, DockerFault>? = await withTimeout(limit) {
            do {
                let call = port.call(.node(node.id, .questions))
                try await call.waitUntilAccepted()
                try await call.writeMessage(question)
                return .success(try await call.readMessage())
            } catch {
                return .failure(DockerFault(502, "cannot ask \(node.hostname): \(error)"))
            }
        }
        return try
            (result ?? .failure(DockerFault(504, "cannot ask \(node.hostname): it did not answer")))
            .get()
    }
}
