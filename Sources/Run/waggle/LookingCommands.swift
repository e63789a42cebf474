import ArgumentParser
import Base
import HTTPAPI
import JSONWire
import Terminal

struct StatusCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status",
        abstract: "Show the state of this node."
    )

    @OptionGroup var json: JSONFlag
    @OptionGroup var socket: SocketOption

    func run() async throws {
        try await socket.daemon(for: "status").show(["status"], asJSON: json.json) {
            Views.status($0)
        }
    }
}

struct RecordsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "records",
        abstract: "List DNS records with their values, owners and ages."
    )

    @Argument(
        help: ArgumentHelp("Show only this network, or else only this name.", valueName: "net|name")
    )
    var subject: String?
    @OptionGroup var json: JSONFlag
    @OptionGroup var socket: SocketOption

    func run() async throws {
        let daemon = socket.daemon(for: "records")
        func ask(_ key: String) async throws -> APIResponse {
            try await daemon.send("GET", ["records"], query: subject.map { [.init(key, $0)] } ?? [])
        }
        let response: APIResponse
        do {
            response = try await ask("network")
        } catch var failure as CommandFailure where failure.status == .absent {
            response = try await ask("name")
            failure.why = "no network or name \(subject ?? "") on this node"
            if response.body.starts(with: "[]".utf8) { throw failure }
        }
        try daemon.print(response, asJSON: json.json) { Views.records($0) }
    }
}

struct ExplainCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "explain",
        abstract: "Explain step by step how a container's query is answered.",
        discussion: "Without --from, it explains a name of the zone in dns.external."
    )

    @Argument(help: "Name to look up.") var name: String
    @Argument(help: "Record type.") var type: String = "A"
    @Option(name: [.customLong("from"), .customLong("sandbox")], help: Resolver.help)
    var sandbox: String?
    @OptionGroup var json: JSONFlag
    @OptionGroup var socket: SocketOption

    func validate() throws {
        if RecordType(type) == nil {
            throw ValidationError("\(type) is not a record type such as A, AAAA, SRV or TYPE65")
        }
        do {
            _ = try DomainName(typed: name)
        } catch {
            throw ValidationError("\(name) is not a domain name: \(error)")
        }
        if sandbox == nil, !name.contains(".") {
            throw ValidationError("name the container that asks with --from")
        }
    }

    func run() async throws {
        let query =
            [APIRequest.Parameter("name", name), .init("type", type.uppercased())]
            + (sandbox.map { [.init("sandbox", $0)] } ?? [])
        try await socket.daemon(for: "explain").show(
            sandbox == nil ? ["swarm", "zone"] : ["explain"],
            query: query,
            asJSON: json.json
        ) { $0["text"]?.stringValue ?? "" }
    }
}
