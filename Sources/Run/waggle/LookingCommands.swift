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
        usage: "waggle explain NAME [TYPE] [--from X] [--json] [--socket <socket>]",
        discussion: """
            It also takes dig's -x ADDRESS and -t TYPE. Without --from, it explains a name of the zone in dns.external.
            """
    )

    @Argument(help: ArgumentHelp("NAME and TYPE, in any order.", valueName: "words"))
    var words: [String] = []
    @Option(name: .customShort("x"), help: .hidden) var reverse: String?
    @Option(name: .customShort("t"), help: .hidden) var type: String?
    @Option(name: [.customLong("from"), .customLong("sandbox")], help: Resolver.help)
    var sandbox: String?
    @OptionGroup var json: JSONFlag
    @OptionGroup var socket: SocketOption

    private func target() throws -> QueryTarget {
        if let word = words.first(where: { $0.hasPrefix("@") || $0.hasPrefix("+") }) {
            throw ValidationError("\(word) is for 'waggle query'; name the container with --from")
        }
        do {
            return try QueryTarget(words, reverse: reverse, type: type)
        } catch {
            throw ValidationError("\(error)")
        }
    }

    func validate() throws {
        if try !"\(target().name)".contains("."), sandbox == nil {
            throw ValidationError("name the container that asks with --from")
        }
    }

    func run() async throws {
        let target = try target()
        let query =
            [APIRequest.Parameter("name", "\(target.name)"), .init("type", "\(target.type)")]
            + (sandbox.map { [.init("sandbox", $0)] } ?? [])
        try await socket.daemon(for: "explain").show(
            sandbox == nil ? ["swarm", "zone"] : ["explain"],
            query: query,
            asJSON: json.json
        ) { $0["text"]?.stringValue ?? "" }
    }
}
