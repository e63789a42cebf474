import HTTPAPI
import JSONWire
import Terminal
import Waiting

/// What a service's tasks and their health checks have printed, as plain lines for the page.
package struct ServiceOutput: Sendable {
    private static let linesMax = 50
    private static let lengthMax = 2_000
    /// Each needs a call to its node.
    private static let checksMax = 5

    private let service: String
    private let daemon: APIClient
    /// As the overview has them.
    private let tasks: [JSONValue]

    init(of service: String, at daemon: APIClient) async throws {
        (self.service, self.daemon) = (service, daemon)
        let overview = try await daemon.send(
            APIRequest(
                method: "GET",
                path: WaggleRoute.prefix + ["swarm", "overview"],
                query: [.init("service", service)]
            )
        )
        tasks = (try? JSONValue(parsing: overview.body))?["openService"]?["tasks"]?.arrayValue ?? []
    }

    /// `since`: in seconds since 1970.
    func logs(since: Int64 = 0) async throws -> APIResponse {
        let flags = ["stdout", "stderr", "timestamps", "details"].map {
            APIRequest.Parameter($0, "1")
        }
        let response = try await daemon.send(
            APIRequest(
                method: "GET",
                path: ["services", service, "logs"],
                query: flags + [.init("tail", "20"), .init("since", "\(since)")]
            )
        )
        guard response.status == 200 else { return response }
        let names = Dictionary(tasks.map { (Table.cell($0["id"]), Table.cell($0["name"])) }) { $1 }
        return .json(.strings(Self.lines(of: response.body, names: names)))
    }

    /// The output of the last check, for the newest tasks at which that has failed.
    func checks() async -> APIResponse {
        let suspects = tasks.filter {
            ["starting", "failed"].contains($0["state"]) && $0["container"] != .null
        }
        .sorted { $0["since"]?.intValue ?? 0 > $1["since"]?.intValue ?? 0 }
        let reads = suspects.prefix(Self.checksMax).map { task in Task { await check(of: task) } }
        var lines: [String] = []
        for read in reads { if let line = await read.value { lines.append(line) } }
        return .json(.strings(lines))
    }

    private func check(of task: JSONValue) async -> String? {
        let request = APIRequest(
            method: "GET",
            path: ["containers", Table.cell(task["container"]), "json"]
        )
        let (name, response) = (
            Table.cell(task["name"]),
            await withTimeout(.seconds(8)) { try? await daemon.send(request) }
        )
        guard let response, response.status < 500 else {
            return "\(name): unknown, since its node does not answer"
        }
        guard
            let last = (try? JSONValue(parsing: response.body))?["State"]?["Health"]?["Log"]?
                .arrayValue?.last, last["ExitCode"] != 0
        else { return nil }
        let lines = (last["Output"]?.stringValue ?? "").utf8.split(separator: 10).map {
            Self.plain(Array($0)[...])
        }
        return
            "\(name), exit code \(Table.cell(last["ExitCode"])): \(lines.joined(separator: "\n"))"
    }

    /// The newest lines of a reply with timestamps and details, in order; `names`: of the tasks, by id.
    package static func lines(of reply: [UInt8], names: [String: String]) -> [String] {
        var (rest, all) = (reply[...], [ArraySlice<UInt8>]())
        // Each frame has a head of 8 bytes, unless the service has a terminal.
        while rest.count >= 8, rest.first ?? 0 <= 3, rest.dropFirst().starts(with: [0, 0, 0]) {
            let size = rest.dropFirst(4).prefix(4).reduce(0) { $0 << 8 | Int($1) }
            all += rest.dropFirst(8).prefix(size).split(separator: 10)
            rest = rest.dropFirst(8 + size)
        }
        let rows = (all + rest.split(separator: 10)).map { line -> (time: Int64, text: String) in
            let parts = line.split(separator: 32, maxSplits: 2, omittingEmptySubsequences: false)
            // Such as the error of a node that is down.
            guard parts.count == 3, parts[1].starts(with: "com.docker.swarm.".utf8),
                let time = RFC3339.nanoseconds(plain(parts[0]))
            else { return (.max, plain(line)) }
            let id = plain(parts[1].split(separator: UInt8(ascii: "=")).last ?? [])
            return (
                time,
                "\(plain(parts[0].prefix(23)))Z \(names[id] ?? String(id.prefix(12))) | \(plain(parts[2]))"
            )
        }
        return rows.sorted { $0.time < $1.time }.suffix(linesMax).map(\.text)
    }

    /// The text after a line's last carriage return, without a terminal's codes.
    private static func plain(_ line: ArraySlice<UInt8>) -> String {
        var (rest, kept) = (line.split(separator: 13).last ?? [], [UInt8]())
        while kept.count < lengthMax, let byte = rest.popFirst() {
            if byte == 27, rest.first == UInt8(ascii: "[") {
                rest = rest.dropFirst().drop { $0 < 64 }.dropFirst()
            } else if byte >= 32 || byte == 9 {
                kept.append(byte)
            }
        }
        return String(decoding: kept, as: UTF8.self)
    }
}
