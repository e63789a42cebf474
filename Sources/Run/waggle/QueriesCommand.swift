import ArgumentParser
import Base
import HTTPAPI
import HTTPClient
import JSONWire
import Names
import Terminal

struct QueriesCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "queries",
        abstract: "Show DNS queries and their answers as they happen, until Ctrl-C.",
        discussion: "On a manager it shows those of all nodes. Times are in UTC."
    )

    @Argument(help: "Show only names that contain these labels.") var name: String?
    @Option(help: "Show only the queries of this service, task or sandbox.") var from: String?
    @Flag(help: "Show only errors, and A queries without an address.") var failed = false
    @OptionGroup var json: JSONFlag
    @OptionGroup var socket: SocketOption

    func run() async throws {
        let daemon = socket.daemon(for: "queries")
        // It has the advice for a daemon that cannot be reached.
        _ = try await daemon.send("GET", ["status"])
        let request = APIRequest(
            method: "GET",
            path: WaggleRoute.prefix + ["swarm", "queries"],
            query: [
                .init("from", from ?? ""), .init("name", name ?? ""), .init("failed", "\(failed)"),
            ]
        )
        do {
            try await daemon.follow(request, show)
        } catch is HTTPClientError {}
        throw CommandFailure(
            .failed,
            what: "queries",
            why: "the daemon has stopped",
            advice: "run the command again"
        )
    }

    private func show(_ line: JSONValue) {
        func text(_ key: String) -> String { Table.cell(line[key]) }
        if json.json { return Console.tell("\(line)") }
        if line["lost"] != nil {
            return Console.complain(
                "note: \(text("lost")) queries of \(text("node")) were too many to show"
            )
        }
        if line["missing"] != nil {
            return Console.complain(
                "note: the queries of \(text("node")) are missing: \(text("missing"))"
            )
        }
        let addresses = line["addresses"]?.arrayValue?.map(Table.cell) ?? []
        let isCut =
            addresses.count == QueryLogEntry.addressesMax
            && line["answers"]?.intValue ?? 0 > addresses.count
        let isEmpty = line["rcode"] == "NOERROR" && line["answers"]?.intValue == 0
        let isLocal = IPAddress(text("client"))?.isLoopback ?? true
        let took = line["microseconds"]?.intValue ?? 0
        let cells = [
            String(text("time").dropFirst(11).prefix(12)), text("node"),
            text("sandbox") + (isLocal ? "" : "@" + text("client")), text("name"), text("type"),
            isEmpty ? "NODATA" : text("rcode"),
            addresses.isEmpty ? "-" : addresses.joined(separator: ",") + (isCut ? ",..." : ""),
            text("source"), took < 1000 ? "\(took)us" : "\(took / 1000)ms",
        ]
        Console.tell(cells.joined(separator: "  "))
    }
}
