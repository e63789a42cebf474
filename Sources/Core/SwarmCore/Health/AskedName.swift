/// The names whose failed queries a node reports: `SERVICE` from any task, and `STACK/ALIAS` from that stack's and from projects'.
package enum AskedName {
    /// An eighth of a `Welcome`.
    fileprivate static let listBytesMax = 128 << 10

    /// Docker Desktop's name for the machine, which every node reports.
    package static let host = "host.docker.internal"

    /// How to define `host`; `service`: the name of one that is in no stack.
    package static func hostAdvice(service: String?) -> String {
        service.map { "run 'docker service update --host-add \(host):host-gateway \($0)'" }
            ?? "add extra_hosts: [\"\(host):host-gateway\"] to the service, and deploy"
    }

    /// The entries that a task of this stack may mean by a name.
    package static func keys(of name: String, in stack: String) -> [String] {
        [name, "\(stack)/\(name)".lowercased()]
    }

    /// The name in an entry.
    package static func name(in key: String) -> Substring { key.split(separator: "/").last ?? "" }
}

extension Service {
    var askedNames: [String] {
        if isPendingDelete { return [] }
        let stack = spec.annotations.stack
        let aliases =
            stack == ""
            ? [] : spec.attachments.flatMap(\.aliases).prefix(16) + [spec.annotations.composeName]
        return ([name] + aliases.map { "\(stack)/\($0)" }).map { $0.lowercased() }
    }
}

extension ClusterState {
    /// As many of all as fit into a message to nodes.
    var askedNames: [String] {
        var (all, bytes) = (Set<String>(), 0)
        for (_, service) in services where bytes < AskedName.listBytesMax {
            for key in service.value.askedNames
            where key.utf8.count <= 253 && all.insert(key).inserted { bytes += key.utf8.count + 3 }
        }
        return all.sorted()
    }
}
