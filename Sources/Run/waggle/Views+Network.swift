package import JSONWire
import Terminal

extension Views {
    /// One network: what names know of it, then what the kernel has.
    package static func network(_ document: JSONValue) -> String {
        let head = ["name", "id", "subnets", "sandboxes"].map {
            $0.padded(to: 11) + Table.cell(document[$0])
        }
        let kernel = document["kernel"]
        let problem = kernel?["problem"]?.stringValue.map { ["problem".padded(to: 11) + $0] } ?? []
        let drops = (kernel?["drops"]?.objectValue ?? []).map {
            "dropped".padded(to: 11) + "\(Table.cell($0.value)) packets: \($0.key)"
        }
        let tables = [
            rows(
                "Endpoints",
                document["endpoints"],
                ["id", "name", "addresses", "owner", "state"]
            ),
            rows("Services", document["services"], ["name", "vip", "backends", "ports"]),
            rows(
                "Interfaces on this node",
                kernel?["interfaces"],
                ["container", "name", "address", "mtu", "connected"]
            ),
            rows("Containers on other nodes", kernel?["peers"], ["address", "node"]),
            rows("Load balancing", kernel?["balance"], ["target", "backends"]),
        ]
        let first = (head + problem + drops).joined(separator: "\n")
        return ([first] + tables.compactMap { $0 }).joined(separator: "\n\n")
    }

    /// A table whose columns are keys of the elements; nil without elements.
    private static func rows(_ title: String, _ list: JSONValue?, _ keys: [String]) -> String? {
        guard let list, list.arrayValue?.isEmpty == false else { return nil }
        return "\(title):\n"
            + table(list, keys.map { $0.uppercased() }) { row in keys.map { Table.cell(row[$0]) } }
    }
}
