package import JSONWire
import SwarmCore

/// Everything that `waggle import` takes from Docker's swarm; docs/reference/files.md has the format.
///
/// Older files have only the specs.
package struct SavedSwarm: Sendable, Equatable {
    package var specs: SwarmSpecs
    /// The swarm's id, address pools and settings, and the manager on which it was saved.
    var swarm: JSONValue?
    /// The body that creates the ingress network; null if the swarm had none, nil if unknown.
    var ingress: JSONValue?
    var nodes: [JSONValue] = []
    /// By the names of services: where their tasks were, and the ports that the swarm chose.
    var history: JSONValue?
    /// Values of secrets, registry passwords and keys, which only an encrypted file has.
    var credentials: JSONValue?
    /// What does not carry over, for the user.
    var notes: [String] = []

    init(specs: SwarmSpecs) { self.specs = specs }

    package init(file: JSONValue) throws(SwarmSpecs.Fault) {
        specs = try SwarmSpecs(file: file)
        (swarm, ingress) = (file["swarm"], file["ingress"])
        (history, credentials) = (file["history"], file["credentials"])
        nodes = file["nodes"]?.arrayValue ?? []
        notes = file["notes"]?.arrayValue?.compactMap(\.stringValue) ?? []
    }

    package var json: JSONValue {
        var file = specs.json
        (file["swarm"], file["ingress"], file["nodes"]) = (swarm, ingress, .array(nodes))
        (file["history"], file["credentials"]) = (history, credentials)
        file["notes"] = .strings(notes)
        return file
    }

    /// Such as `networks 1, secrets 2, configs 0, services 4`.
    var counts: String {
        SwarmSpecs.Kind.allCases.map { "\($0.rawValue) \(specs[$0].count)" }.joined(separator: ", ")
    }

    /// The node on which the swarm was saved; it becomes the first manager.
    var manager: Member? { members.first { $0.id == origin.nodeID } }

    /// The hostnames of the nodes that were down.
    var missingNodes: [String] {
        members.filter { $0.state != "ready" }.compactMap(\.hostname)
    }

    /// The value of a secret; nil if the file does not have it.
    package func value(ofSecret name: String) -> [UInt8]? {
        keys.secrets[name].flatMap(Base64.decode)
    }

    /// The command for each node, with the first manager's last; empty without join tokens.
    func commands(file: String, keyFile: String) -> [(hostname: String, line: String)] {
        guard let root = keys.root, let manager, let first = manager.hostname,
            let address = origin.addr
        else { return [] }
        return members.filter { $0.id != manager.id }.map { node in
            let token = node.role == "manager" ? root.managerToken : root.workerToken
            return (node.hostname ?? "", "waggle setup --join \(token) \(address)")
        } + [
            (
                first,
                "waggle setup --import \(file.quotedForShell) --key-file \(keyFile.quotedForShell)"
            )
        ]
    }
}
