import ArgumentParser
import HTTPAPI
import Terminal

struct EndpointCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "endpoint",
        abstract: "Manage endpoints: names and addresses on a network.",
        subcommands: [Add.self, Drain.self, Undrain.self, Renew.self, Remove.self, List.self]
    )

    func run() throws { throw ValidationError("add, drain, undrain, renew, rm or ls is missing") }

    struct Drain: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "drain",
            abstract: "Exclude an endpoint from answers while its service has other endpoints."
        )

        @Argument(help: "Endpoint id.") var id: String
        @OptionGroup var socket: SocketOption

        func run() async throws {
            let daemon = socket.daemon(for: "endpoint", "drain")
            try await daemon.change("POST", ["endpoints", id, "drain"])
        }
    }

    struct Undrain: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "undrain",
            abstract: "Include a drained endpoint in answers again."
        )
        @Argument(help: "Endpoint id.") var id: String
        @OptionGroup var socket: SocketOption

        func run() async throws {
            let daemon = socket.daemon(for: "endpoint", "undrain")
            try await daemon.change("POST", ["endpoints", id, "undrain"])
        }
    }

    struct Renew: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "renew",
            abstract: "Keep an endpoint for its --ttl again."
        )

        @Argument(help: "Endpoint id.") var id: String
        @OptionGroup var socket: SocketOption

        func run() async throws {
            let daemon = socket.daemon(for: "endpoint", "renew")
            _ = try await daemon.send("POST", ["endpoints", id, "renew"])
        }
    }

    struct Remove: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rm",
            abstract: "Remove an endpoint and its names."
        )

        @Argument(help: "Endpoint id.") var id: String
        @OptionGroup var socket: SocketOption

        func run() async throws {
            try await socket.daemon(for: "endpoint", "rm").change("DELETE", ["endpoints", id])
        }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "ls",
            abstract: "List this node's endpoints."
        )

        @Option(help: ArgumentHelp("Show only this network.", valueName: "net"))
        var network: String?
        @OptionGroup var json: JSONFlag
        @OptionGroup var socket: SocketOption

        func run() async throws {
            let query = network.map { [APIRequest.Parameter("network", $0)] } ?? []
            try await socket.daemon(for: "endpoint", "ls").show(
                ["endpoints"],
                query: query,
                asJSON: json.json
            ) { Views.endpoints($0) }
        }
    }
}
