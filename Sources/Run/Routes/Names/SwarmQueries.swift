import Base
import ClusterPort
import DockerWire
package import HTTPAPI
import JSONWire
import Names
package import NodeRuntime
import SwarmCore
import Transfers

/// The queries that resolvers answer, as lines of JSON: this node's, and on a manager those of all nodes.
package struct SwarmQueries: Sendable {
    /// A filter as the user has typed it.
    struct Request: Codable {
        var from: String
        let name: String
        let isFailedOnly: Bool

        func filter() throws(DockerFault) -> QueryFilter {
            var filter = QueryFilter()
            (filter.from, filter.isFailedOnly) = (from, isFailedOnly)
            do {
                if name != "" { filter.name = try DomainName(typed: name) }
            } catch {
                throw DockerFault(400, "name: \(error)")
            }
            return filter
        }
    }

    /// The queues are polled, so that a DNS worker never has to wake a reader.
    private static let pause = Duration.milliseconds(50)
    /// Before a node is called again; the state does not show a quick restart of its daemon.
    private static let retry = Duration.seconds(1)
    /// So many lines fit into one message to a manager.
    private static let linesMax = 256

    private let swarm: NodeRuntime

    /// Takes the node.
    package init(swarm: NodeRuntime) { self.swarm = swarm }

    /// A stream that lasts until the client ends it.
    package func answer(from: String, name: String, isFailedOnly: Bool) async throws -> APIAnswer {
        let request = Request(from: try await asker(from), name: name, isFailedOnly: isFailedOnly)
        let take = try await swarm.machine.queries(try request.filter())
        let head = APIResponse(status: 200, contentType: "application/x-ndjson", body: [])
        return .stream(head) { output in
            let outbox = LogOutbox()
            try await withThrowingDiscardingTaskGroup { group in
                group.addTask { try await pass(take) { await outbox.add($0) } }
                group.addTask { await followOthers(request, to: outbox) }
                group.addTask { try await outbox.write(to: output) }
            }
        }
    }

    /// Answers a manager's call, until that ends.
    func serve(_ request: Request, _ call: IncomingCall) async throws {
        try await pass(try await swarm.machine.queries(try request.filter()), to: call.send)
    }

    /// The name with which those of the sandboxes begin that a user means.
    private func asker(_ text: String) async throws -> String {
        var filter = QueryFilter()
        filter.from = text
        let state = swarm.manager?.state ?? ClusterState()
        let names =
            try await swarm.machine.sandboxes().map(\.request.name)
            + state.allTasks.map(\.displayName)
        if text == "" || state.service(named: text) != nil || names.contains(where: filter.covers) {
            return text
        }
        if let task = state.allTasks.filter(swarm.matcher(for: text)).max(by: {
            $0.meta.createdAt < $1.meta.createdAt
        }) {
            return task.displayName
        }
        if let sandbox = try await LocalResolvers(swarm: swarm).sandbox(of: text),
            !sandbox.request.networks.contains(text)
        {
            return sandbox.request.name
        }
        let scope = swarm.manager == nil ? "on this node" : "in the swarm"
        throw DockerFault(
            404,
            "no service, task or sandbox \(text) \(scope); see 'docker ps' and 'waggle sandbox ls'"
        )
    }

    private func pass(
        _ take: () -> (entries: [QueryLogEntry], lost: Int),
        to write: ([UInt8]) async throws -> Void
    ) async throws {
        let node = JSONValue.string(swarm.settings.facts.name)
        while true {
            let (entries, lost) = take()
            var lines = entries.map { Self.json(of: $0, on: node) }
            if lost > 0 { lines.append(["node": node, "lost": .integer(lost)]) }
            for start in stride(from: 0, to: lines.count, by: Self.linesMax) {
                try await write(lines[start...].prefix(Self.linesMax).flatMap(Self.line))
            }
            if entries.count < Self.linesMax { try await Task.sleep(for: Self.pause) }
        }
    }

    private static func line(_ value: JSONValue) -> [UInt8] { Array("\(value)\n".utf8) }

    private static func json(of entry: QueryLogEntry, on node: JSONValue) -> JSONValue {
        [
            "time": .string(RFC3339.text(nanoseconds: entry.unixNanoseconds, isFixed: true)),
            "node": node, "sandbox": .string(entry.asker.sandbox),
            "client": .string("\(entry.asker.client.address)"),
            "transport": entry.asker.isStream ? "tcp" : "udp",
            "name": .string("\(entry.name)"), "type": .string("\(entry.type)"),
            "rcode": .string(entry.code), "answers": .integer(entry.answerCount),
            "addresses": .strings(entry.addresses.map { "\($0)" }),
            "source": .string("\(entry.source)"), "microseconds": .integer(Int(entry.microseconds)),
        ]
    }

    /// Also nodes that join later.
    private func followOthers(_ request: Request, to outbox: LogOutbox) async {
        guard let manager = swarm.manager else { return }
        await withDiscardingTaskGroup { group in
            var known: Set<NodeID> = [manager.node]
            for await state in manager.states() {
                for node in state.allNodes
                where node.description != nil && known.insert(node.id).inserted {
                    group.addTask { await follow(node.id, request, by: manager, to: outbox) }
                }
            }
            group.cancelAll()
        }
    }

    /// Says once for each gap why a node's queries are missing.
    private func follow(
        _ id: NodeID,
        _ request: Request,
        by manager: SwarmManager,
        to outbox: LogOutbox
    ) async {
        var isTold = false
        while let node = manager.state.node(id) {
            var problem = "upgrade Waggle there"
            if node.tellsQueries {
                do {
                    let call = manager.port.call(.node(id, .questions))
                    try await call.waitUntilAccepted()
                    try await call.writeMessage(LocalResolvers.Question.queries(request))
                    isTold = false
                    while let lines = try await call.read() { await outbox.add(lines) }
                    problem = "its daemon has stopped"
                } catch {
                    problem = "\(error)"
                }
            }
            if !isTold, !Task.isCancelled {
                await outbox.add(
                    Self.line(["node": .string(node.hostname), "missing": .string(problem)])
                )
            }
            isTold = true
            guard (try? await Task.sleep(for: Self.retry)) != nil else { return }
        }
    }
}
