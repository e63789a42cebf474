import ArgumentParser
import Base
import HTTPAPI
import JSONWire
import Terminal

struct NetworkCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "network",
        abstract: "Manage the networks of this node.",
        subcommands: [List.self, Show.self, Attach.self, Detach.self]
    )

    func run() throws { throw ValidationError("ls, show, attach or detach is missing") }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "ls",
            abstract: "List networks."
        )

        @OptionGroup var json: JSONFlag
        @OptionGroup var socket: SocketOption

        func run() async throws {
            try await socket.daemon(for: "network", "ls").show(["networks"], asJSON: json.json) {
                Views.networks($0)
            }
        }
    }

    struct Show: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "show",
            abstract: "Show a network with its endpoints, services and interfaces."
        )

        @Argument(help: "Network name.") var name: String
        @OptionGroup var json: JSONFlag
        @OptionGroup var socket: SocketOption

        func run() async throws {
            let daemon = socket.daemon(for: "network", "show")
            try await daemon.show(["networks", name], asJSON: json.json) { Views.network($0) }
        }
    }

    struct Attach: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "attach",
            abstract: "Join a network without an endpoint on it."
        )

        @Argument(help: "Network name.") var name: String?
        @Option(
            parsing: .upToNextOption,
            help: ArgumentHelp("Subnets of the network.", valueName: "cidr")
        )
        var subnet: [String] = []
        @OptionGroup var socket: SocketOption

        mutating func run() async throws {
            // The parser reads `--subnet A NAME` as two subnets. The one that is no CIDR block is
            // the name.
            if name == nil, let last = subnet.last, CIDR(last) == nil {
                name = subnet.removeLast()
            }
            var body: JSONValue = [:]
            body["name"] = name.map { .string($0) }
            if !subnet.isEmpty { body["subnet"] = .strings(subnet) }
            let request = try NetworkAttach(body)
            let daemon = socket.daemon(for: "network", "attach")
            _ = try await daemon.send("POST", ["networks"], body: request.json.bytes)
        }
    }

    struct Detach: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "detach",
            abstract: "Leave a network that no local endpoint or sandbox uses."
        )

        @Argument(help: "Network name.") var name: String
        @OptionGroup var socket: SocketOption

        func run() async throws {
            _ = try await socket.daemon(for: "network", "detach").send(
                "DELETE",
                ["networks", name]
            )
        }
    }
}
