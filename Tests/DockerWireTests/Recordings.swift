import DockerWire
import Foundation
import JSONWire
import SwarmCore

/// Requests of the `docker` command with dockerd's replies, from `fixtures/docker/api`.
enum Recordings {
    struct Exchange {
        let source: String
        let method: String
        let target: String
        let body: JSONValue?
        let status: Int
        let reply: JSONValue?
    }

    enum Step {
        case exchange(Exchange)
        /// Seconds that pass.
        case wait(Int64)
        /// The answering node has this part in the swarm from here on.
        case part(DockerNode.Membership)
        /// So many managers can be reached from here on.
        case managers(Int)
    }

    private static let parts: [String: DockerNode.Membership] = [
        "inactive": .inactive, "worker": .worker, "manager": .manager, "locked": .locked,
    ]

    static func steps() throws -> [Step] {
        try document("recordings").arrayValue?.map { item in
            if let seconds = item["wait"]?.intValue { return .wait(Int64(seconds)) }
            if let name = item["as"]?.stringValue, let part = parts[name] { return .part(part) }
            if let count = item["managers"]?.intValue { return .managers(count) }
            return .exchange(
                Exchange(
                    source: item["from"]?.stringValue ?? "",
                    method: item["method"]?.stringValue ?? "",
                    target: item["target"]?.stringValue ?? "",
                    body: item["body"],
                    status: item["status"]?.intValue ?? 0,
                    reply: item["reply"]
                )
            )
        } ?? []
    }

    static func document(_ name: String) throws -> JSONValue {
        let folder = URL(filePath: #filePath).deletingLastPathComponent()
            .deletingLastPathComponent()
            .deletingLastPathComponent()
        let file = folder.appending(path: "fixtures/docker/api/\(name).json")
        return try JSONValue(parsing: [UInt8](Data(contentsOf: file)))
    }
}
