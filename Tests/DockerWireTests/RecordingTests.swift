import DockerWire
import JSONWire
import ModelSwarm
import SwarmCore
import Testing

@Suite("Requests of the docker command, as recorded with dockerd")
struct RecordingTests {
    /// Where the reply differs on purpose: the status, by the source of the recording.
    private static let otherStatus = [
        // A user's mistake is no fault of the server.
        "service/create-bad-constraint": 400, "network/create-bad-subnet": 400,
        // As later versions of dockerd answer.
        "network/create-predefined": 403, "err-inactive/network-create-overlay": 403,
        // A locked manager says in each case how to unlock it.
        "locked/network-create": 503,
        // dockerd creates this network and never finds addresses for it.
        "network/create-overlap-subnet": 400,
        "service/create-bridge-network": 404,
    ]
    private static let otherText: Set = ["network/create-predefined", "locked/network-create"]

    /// How the model answers an order, and what would be a stream.
    private static let accepted = DockerReply.failure(
        DockerFault(501, "this swarm has no daemon")
    )

    @Test("replies have the same status, members and types, and errors the same text")
    func replay() throws {
        var swarm = try ModelSwarm(
            nodes: ["node-a", "node-b", "node-c", "node-c"],
            start: Timestamp(nanoseconds: 1_795_422_474_000_000_000)
        )
        // The recorded engines have no plugins.
        for node in swarm.state.allNodes {
            var description = try #require(node.description)
            description.engine = nil
            _ = try swarm.propose([.describeNode(node.id, description)])
        }
        try swarm.run(seconds: 1)
        // Only what the swarm adds to an engine's own members is compared.
        swarm.engine = { $0.path == ["info"] ? .json([:]) : ModelSwarm.emptyEngine($0) }
        var ids = IDPairs()
        var count = 0
        for step in try Recordings.steps() {
            guard case .exchange(let exchange) = step else {
                try Self.take(step, in: &swarm)
                continue
            }
            count += 1
            let target = Self.current(ids.ours(exchange.target), swarm.state)
            let body = try exchange.body.map {
                try JSONValue(parsing: ids.ours($0.description))
            }
            let reply = try swarm.send(exchange.method, target, body)
            let label = Comment(rawValue: "\(exchange.source): \(exchange.method) \(target)")
            // The daemon carries out what this part of the API has accepted.
            if exchange.status < 400, reply == Self.accepted { continue }
            try Self.compare(exchange, reply, &ids, label)
        }
        #expect(count > 150)
    }

    private static func take(_ step: Recordings.Step, in swarm: inout ModelSwarm) throws {
        switch step {
        case .wait(let seconds): try swarm.run(seconds: seconds)
        case .part(let membership): swarm.node.membership = membership
        case .managers(let count):
            swarm.node.managers = Array(repeating: swarm.node.managers[0], count: count)
        case .exchange: break
        }
    }

    private static func compare(
        _ exchange: Recordings.Exchange,
        _ reply: DockerReply,
        _ ids: inout IDPairs,
        _ label: Comment
    ) throws {
        let status = otherStatus[exchange.source] ?? exchange.status
        #expect(reply.status == status, "\(label): \(reply.json?.shown ?? "")")
        if status >= 400, exchange.status < 400 { return }
        guard let recorded = exchange.reply else {
            #expect(reply.json == nil, label)
            return
        }
        let theirs = try JSONValue(parsing: ids.ours(recorded.description))
        let ours = try #require(reply.json, label)
        if exchange.status < 400 {
            ids.note(theirs, ours)
            // It follows an update without a change, which leaves the target of a rollback alone.
            let keepsPrevious = exchange.source == "service/update-force"
            let differences = Shapes.differences(theirs, ours).filter {
                !keepsPrevious || !$0.hasPrefix(".PreviousSpec.")
            }
            #expect(differences == [], label)
        } else if !otherText.contains(exchange.source) {
            let text = inner(theirs["message"]?.stringValue ?? "")
            let found = inner(ours["message"]?.stringValue ?? "")
            #expect(found.lowercased().contains(text.lowercased()), label)
        }
    }

    /// The target with the current version of the object that it updates.
    private static func current(_ target: String, _ state: ClusterState) -> String {
        guard let range = target.firstRange(of: "version=") else { return target }
        let parts = target.split(separator: "/")
        let version: Version?
        switch parts[1] {
        case "services":
            version = ServiceID(parts[2]).flatMap { state.service($0) }?.meta.version
        case "nodes": version = NodeID(parts[2]).flatMap { state.node($0) }?.meta.version
        case "secrets": version = SecretID(parts[2]).flatMap { state.secret($0) }?.meta.version
        case "configs": version = ConfigID(parts[2]).flatMap { state.config($0) }?.meta.version
        default: version = state.cluster?.value.meta.version
        }
        let end = target[range.upperBound...].firstIndex(of: "&") ?? target.endIndex
        return target[..<range.upperBound] + "\(version?.raw ?? 0)" + target[end...]
    }

    /// The text without ids, and without the prefix that dockerd leaves on errors of its swarm.
    private static func inner(_ text: String) -> String {
        let text = text.replacing(/[0-9a-z]{25}/, with: "ID")
        guard text.hasPrefix("rpc error"), let range = text.firstRange(of: "desc = ") else {
            return text
        }
        return String(text[range.upperBound...])
    }
}

/// Ids of recorded objects, and of ours in their place.
private struct IDPairs {
    private var pairs: [(theirs: String, ours: String)] = []

    func ours(_ text: String) -> String {
        pairs.reduce(text) { $0.replacing($1.theirs, with: $1.ours) }
    }

    /// Notes the ids of an object, or of the objects with the same names in two lists.
    mutating func note(_ theirs: JSONValue, _ ours: JSONValue) {
        if let list = theirs.arrayValue, let others = ours.arrayValue {
            for element in list {
                let name = Shapes.name(element)
                if let other = others.first(where: { Shapes.name($0) == name }) {
                    note(element, other)
                }
            }
            return
        }
        for key in ["ID", "Id"] {
            guard let left = theirs[key]?.stringValue, let right = ours[key]?.stringValue,
                !pairs.contains(where: { $0.theirs == left })
            else { continue }
            pairs.append((left, right))
        }
    }
}
