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

    @Argument(help: ArgumentHelp("Show only this network.", valueName: "net"))
    var network: String?
    @OptionGroup var json: JSONFlag
    @OptionGroup var socket: SocketOption

    func run() async throws {
        let query = network.map { [APIRequest.Parameter("network", $0)] } ?? []
        try await socket.daemon(for: "records").show(
            ["records"],
            query: query,
            asJSON: json.json
        ) { Views.records($0) }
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
            _ = try DomainName(name)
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
