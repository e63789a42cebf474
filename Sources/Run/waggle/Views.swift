import Base
package import JSONWire
import Terminal

/// Formats the daemon's documents.
///
/// Missing fields show as `-`, so that the command also works with an older daemon.
package enum Views {
    package static func sandboxes(_ document: JSONValue) -> String {
        table(document, ["NAME", "STATE", "ADDRESS", "ATTACHED TO", "NETWORKS", "ORIGIN"]) {
            sandbox in
            let kind = Table.cell(sandbox["kind"])
            let error = sandbox["error"]?.stringValue.map { " (\($0))" } ?? ""
            return [
                Table.cell(sandbox["name"]), Table.cell(sandbox["state"]) + error,
                Table.cell(sandbox["address"]), "\(kind) \(Table.cell(sandbox[kind]))",
                Table.cell(sandbox["networks"]), Table.cell(sandbox["origin"]),
            ]
        }
    }

    package static func endpoints(_ document: JSONValue) -> String {
        let header = [
            "ID", "NETWORK", "NAME", "ADDRESS", "SERVICE", "VIP", "ENDS WITH", "STATE", "AGE",
        ]
        return table(document, header) { endpoint in
            [
                Table.cell(endpoint["id"]), Table.cell(endpoint["network"]),
                Table.cell(endpoint["name"]),
                endpoint["target"]?.stringValue ?? both(endpoint, "ip", "ip6"),
                Table.cell(endpoint["service"]), both(endpoint, "vip", "vip6"),
                tie(endpoint["tie"]), state(of: endpoint, otherwise: "active"),
                Table.age(endpoint["ageSeconds"]?.intValue),
            ]
        }
    }

    package static func networks(_ document: JSONValue) -> String {
        let header = [
            "NAME", "ATTACHED", "SUBNETS", "ENDPOINTS", "REMOTE", "SANDBOXES", "NAMES",
        ]
        return table(document, header) { network in
            ["name", "attached", "subnets", "endpoints", "remoteEndpoints", "sandboxes", "names"]
                .map {
                    Table.cell(network[$0])
                }
        }
    }

    package static func records(_ document: JSONValue) -> String {
        let header = ["NETWORK", "NAME", "TYPE", "VALUE", "TTL", "OWNER", "SOURCE", "AGE", "STATE"]
        return table(document, header) { record in
            ["network", "name", "type", "value", "ttl", "owner", "path"].map {
                Table.cell(record[$0])
            } + [
                Table.age(record["ageSeconds"]?.intValue),
                state(of: record, otherwise: "-"),
            ]
        }
    }

    /// Members, with serf's own status in a serf cluster.
    package static func members(_ document: JSONValue) -> String {
        let isSerf = document.arrayValue?.contains { $0["status"]?.stringValue != nil } ?? false
        let states = isSerf ? ["STATE", "STATUS"] : ["STATE"]
        let header = ["NAME", "ADDRESS"] + states + ["FOR", "INCARNATION", "ROUND-TRIP", "META"]
        return table(document, header) { member in
            let marks = [
                member["drained"]?.boolValue == true ? " drained" : "",
                member["self"]?.boolValue == true ? " self" : "",
            ]
            let tags = (member["tags"]?.objectValue ?? [])
                .map { "\($0.key)=\(Table.cell($0.value))" }.joined(separator: ",")
            let meta = member["meta"]?.stringValue ?? ""
            let state = Table.cell(member["state"]) + marks.joined()
            let row = [Table.cell(member["name"]), Table.cell(member["address"]), state]
            return row + (isSerf ? [Table.cell(member["status"])] : []) + [
                Table.age(member["stateSeconds"]?.intValue), Table.cell(member["incarnation"]),
                member["roundTripMicroseconds"]?.intValue.map { "\($0) us" } ?? "-",
                tags.isEmpty ? (meta.isEmpty ? "-" : meta) : tags,
            ]
        }
    }

    package static func keys(_ document: JSONValue) -> String {
        table(document, ["FINGERPRINT", "BITS", "USE"]) { key in
            [
                Table.cell(key["fingerprint"]), Table.cell(key["bits"]),
                key["primary"]?.boolValue == true ? "encrypts" : "decrypts",
            ]
        }
    }

    package static func status(_ document: JSONValue) -> String {
        func count(_ key: String) -> String { Table.cell(document["counts"]?[key]) }
        var lines = [
            (
                "node",
                "\(Table.cell(document["node"]?["name"])), "
                    + "version \(Table.cell(document["version"])), "
                    + "up \(Table.age(document["uptimeSeconds"]?.intValue))"
            ),
            ("dns", Table.cell(document["planes"]?["names"])),
            ("gossip", Table.cell(document["planes"]?["gossip"])),
            ("networks", count("networks")), ("sandboxes", count("sandboxes")),
            (
                "endpoints",
                "\(count("endpoints")) on this node, \(count("remoteEndpoints")) on others"
            ),
            ("names", count("names")),
            ("upstreams", Table.cell(document["upstreams"])),
            ("profile", Table.cell(document["profile"])),
            ("state", Table.cell(document["stateDirectory"])),
            ("socket", Table.cell(document["socket"])),
        ]
        lines.insert(contentsOf: swarm(document), at: 1)
        for problem in ["problems", "swarmProblems"].flatMap({ document[$0]?.arrayValue ?? [] }) {
            lines.append(("problem", Table.cell(problem)))
        }
        return lines.map { $0.0.padded(to: 11) + $0.1 }.joined(separator: "\n")
    }

    /// The lines of `waggle status` about the swarm and the container engine.
    private static func swarm(_ document: JSONValue) -> [(String, String)] {
        var lines: [(String, String)] = []
        if let cluster = document["cluster"], let state = cluster["state"]?.stringValue {
            let role = cluster["role"]?.stringValue
            lines.append(("swarm", state + (role.map { ", \($0)" } ?? "")))
            let managers = cluster["managers"]?.arrayValue ?? []
            let count = managers.count { $0["reachable"] == true }
            if role == "manager", state == "active" {
                let quorum =
                    count * 2 > managers.count && cluster["leader"] != .null ? "yes" : "lost"
                lines.append(("leader", Table.cell(cluster["leader"])))
                lines.append(
                    ("quorum", "\(quorum), \(count) of \(managers.count) managers reachable")
                )
            } else if role == "worker" {
                lines.append(("managers", count > 0 ? "connected" : "not connected"))
            }
            if state == "active", let tasks = cluster["tasks"] {
                let (running, starting) = (
                    Table.cell(tasks["running"]), Table.cell(tasks["starting"])
                )
                lines.append(("tasks", "\(running) running, \(starting) starting on this node"))
            }
        }
        if let engine = document["engine"], let socket = engine["socket"]?.stringValue {
            let state = engine["problem"]?.stringValue ?? "version \(Table.cell(engine["version"]))"
            lines.append(("engine", "\(socket), \(state.printable())"))
        }
        return lines
    }

    package static func doctor(_ document: JSONValue) -> String {
        let lines = (document["findings"]?.arrayValue ?? []).map { finding in
            let (node, problem, fix) = (
                Table.cell(finding["node"]), Table.cell(finding["problem"]),
                Table.cell(finding["fix"])
            )
            if finding["check"] == "service" { return "\(problem). Fix: \(fix)".printable() }
            let services = (finding["services"]?.arrayValue ?? []).map { Table.cell($0) }
            let more = services.count > 5 ? " and \(services.count - 5) more" : ""
            let effect =
                services.isEmpty
                ? "" : " (affects \(services.prefix(5).joined(separator: ", "))\(more))"
            return "\(node): \(problem)\(effect). Fix: \(fix)".printable()
        }
        let nodes = document["nodes"]?.arrayValue ?? []
        let place =
            nodes.count == 1 ? Table.cell(nodes[0]) : "\(nodes.count) nodes"
        let unchecked = (document["unchecked"]?.arrayValue ?? []).map { check in
            let words = ["node", "what", "why"].map { Table.cell(check[$0]) }
            return "\(words[0]): could not check \(words[1]): \(words[2]).".printable()
        }
        let notes = (document["notes"]?.arrayValue ?? []).map { note in
            "\(Table.cell(note["node"])): note: \(Table.cell(note["note"])).".printable()
        }
        let verdict = "No faults on \(place)\(unchecked.isEmpty ? "" : ", as far as checked")."
        let checked =
            document["checked"]?.arrayValue.map {
                ["Checked: \($0.map { Table.cell($0) }.joined(separator: ", "))."]
            } ?? []
        return ((lines.isEmpty ? [verdict] + checked : lines) + notes + unchecked).joined(
            separator: "\n"
        )
    }

    static func table(
        _ document: JSONValue,
        _ header: [String],
        row: (JSONValue) -> [String]
    ) -> String {
        var table = Table(header)
        for element in document.arrayValue ?? [] { table.add(row(element)) }
        return table.text
    }

    /// The marks of an endpoint or a record, and the last result of its check.
    private static func state(of object: JSONValue, otherwise plain: String) -> String {
        let marks = ["drained", "failing", "overruled", "static"].filter {
            object[$0]?.boolValue == true
        }
        let result = object["lastCheck"]?.stringValue.map { " (\($0))" } ?? ""
        return (marks.isEmpty ? plain : marks.joined(separator: ",")) + result
    }

    private static func both(_ object: JSONValue, _ first: String, _ second: String) -> String {
        let values = [object[first], object[second]].compactMap { $0?.stringValue }
        return values.isEmpty ? "-" : values.joined(separator: ",")
    }

    private static func tie(_ tie: JSONValue?) -> String {
        switch tie?["kind"]?.stringValue {
        case "sandbox"?: "sandbox \(Table.cell(tie?["sandbox"]))"
        case "pid"?: "pid \(Table.cell(tie?["pid"]))"
        case "ttl"?: "ttl \(Table.age((tie?["secondsLeft"] ?? .null).intValue))"
        case let kind?: kind
        case nil: "-"
        }
    }
}
