import JSONWire
import Terminal

/// The text of `waggle plan`.
struct PlanView {
    /// The API's names of the places that hold most fields.
    private static let prefixes = ["TaskTemplate.ContainerSpec.", "TaskTemplate."]

    private let report: JSONValue

    init(_ report: JSONValue) { self.report = report }

    var text: String {
        func object(_ item: JSONValue) -> String {
            "\(Table.cell(item["kind"])) \(Table.cell(item["name"]))"
        }
        var lines = list("created").map { "+ \(object($0))" }
        for item in list("changed") {
            lines += ["~ \(object(item))"] + (item["fields"]?.arrayValue ?? []).map(Self.line)
        }
        lines += list("removed").map { "- \(object($0))" }
        for (key, title) in [("started", "start"), ("restarted", "restart"), ("stopped", "stop")] {
            let names = list(key).map { Table.cell($0) }
            if !names.isEmpty { lines.append("Tasks to \(title): \(names.joined(separator: " "))") }
        }
        lines += list("unplaced").map {
            "! \(Table.cell($0["task"])) would wait: \(Table.cell($0["reason"]))"
        }
        lines += list("leavingVolumes").map { item in
            let volumes = (item["volumes"]?.arrayValue ?? []).map { Table.cell($0) }
            return "! \(Table.cell(item["task"])) would start on \(Table.cell(item["to"])), "
                + "without its data in \(volumes.joined(separator: ", ")) on \(Table.cell(item["from"]))"
        }
        lines += list("sharedVolumes").map {
            "! \(Table.cell($0["task"])) and \(Table.cell($0["service"])) would both write to \(Table.cell($0["volume"]))"
        }
        lines += list("splitVolumes").map { item in
            let volumes = (item["volumes"]?.arrayValue ?? []).map {
                "\(Table.cell($0["name"])) on \(Table.cell($0["node"]))"
            }
            return "! the volumes of \(Table.cell(item["service"])) would be on different nodes: "
                + volumes.joined(separator: ", ")
        }
        lines += list("refused").map { "! refused: \(Table.cell($0))" }
        if report["complete"] == false {
            lines.append("! the update is too long to list all of its tasks")
        }
        return lines.isEmpty ? "No changes." : lines.joined(separator: "\n")
    }

    private func list(_ key: String) -> [JSONValue] { report[key]?.arrayValue ?? [] }

    private static func line(_ field: JSONValue) -> String {
        let path = Table.cell(field["field"])
        let name = path.dropFirst(prefixes.first(where: path.hasPrefix)?.count ?? 0)
        let values = ["old", "new"].map { field[$0] == .null ? "(not set)" : Table.cell(field[$0]) }
        return "    \(name): \(values[0]) -> \(values[1])"
    }
}
