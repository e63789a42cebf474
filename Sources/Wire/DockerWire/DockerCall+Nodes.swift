import Base
import Node
import JSONWire
import SwarmCore

/// `/nodes`.
extension DockerCall {
    func nodes() throws(DockerFault) -> DockerAnswer {
        try node.checkManager()
        switch (request.method, rest.first, rest.dropFirst().first, rest.count) {
        case ("GET", nil, _, _): return try listNodes()
        case ("GET", let name?, _, 1): return .reply(.json(json(try findNode(name))))
        case ("DELETE", let name?, _, 1):
            try node.checkWriter()
            let id =
                if let id = state.expectedNode(named: name) { id } else { try findNode(name).id }
            let command = Command.removeNode(
                id,
                isForced: request.flag("force"),
                blacklistUntil: lastExpiry
            )
            return .propose([command]) { Self.reply($0, or: DockerReply()) }
        case ("POST", let name?, "update", 2):
            try node.checkWriter()
            let version = try version(of: "node")
            let old = try findNode(name)
            let spec = try NodeSpec(request.object(), over: old.spec).checked(after: old.spec)
            if spec.desiredRole == .worker, old.spec.desiredRole == .manager {
                try checkQuorum(without: old.id)
            }
            return .propose([.updateNode(old.id, version, spec)]) {
                Self.reply($0, or: DockerReply())
            }
        default: throw .noPage
        }
    }

    /// Throws: `DockerFault` if the other managers could not decide anything.
    private func checkQuorum(without id: NodeID) throws(DockerFault) {
        let others = node.managers.filter { $0.id != id }
        // The cluster's rules refuse the last manager with a text of their own.
        if others.isEmpty || others.count(where: \.isReachable) > others.count / 2 { return }
        throw DockerFault(
            400,
            "can't remove member from the raft: this would result in a loss of quorum"
        )
    }

    /// When every certificate that the swarm has issued until now is over.
    private var lastExpiry: Timestamp {
        let standard = Duration.seconds(90 * 86_400)
        let lifetime = state.cluster?.value.spec.certificateLifetime ?? standard
        return seed.time.advanced(by: max(lifetime, standard))
    }

    private func json(_ other: Node) -> JSONValue {
        state.calendar.dated(other, \.meta).json(manager: node.managers.first { $0.id == other.id })
    }

    private func listNodes() throws(DockerFault) -> DockerAnswer {
        let filters = try Filters(
            request,
            allowed: ["id", "name", "label", "node.label", "role", "membership"]
        )
        for (key, names) in [
            ("role", ["worker", "manager"]), ("membership", ["accepted", "pending"]),
        ] {
            for value in filters.values(key) where !names.contains(value.lowercased()) {
                throw DockerFault(400, "Invalid \(key) filter: '\(value)'")
            }
        }
        let nodes = state.allNodes.filter { node in
            let membership = node.spec.membership == .accepted ? "accepted" : "pending"
            let role = Names.role.name(node.spec.desiredRole)
            guard filters.admits("id", { node.id.description.hasPrefix($0) }),
                filters.admits("name", { node.hostname.hasPrefix($0) }),
                filters.admits(labels: node.description?.engineLabels ?? Labels()),
                filters.admits(labels: node.spec.annotations.labels, key: "node.label"),
                filters.admits("role", { role == $0.lowercased() }),
                filters.admits("membership", { membership == $0.lowercased() })
            else { return false }
            return true
        }
        return .reply(.json(.array(nodes.map { json($0) })))
    }
}

extension NodeSpec {
    /// Refuses a new address label that is no address.
    fileprivate func checked(after old: NodeSpec) throws(DockerFault) -> NodeSpec {
        let label = Self.addressLabel
        guard publicAddresses == nil, annotations.labels[label] != old.annotations.labels[label]
        else { return self }
        throw DockerFault(
            400,
            "invalid label \(label): use the node's public IP address, such as 203.0.113.7"
        )
    }
}
