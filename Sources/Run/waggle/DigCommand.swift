import ArgumentParser
import Base
import HTTPAPI
import JSONWire
import LinuxSystem
import Names
import Terminal
import Waiting

struct DigCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "dig",
        abstract: "Run this machine's dig against the resolver of a container.",
        usage: "waggle dig [--from X] ARGUMENTS...",
        discussion: "Without --from, it asks from this machine, as plain dig does."
    )

    @Option(help: Resolver.help) var from: String?
    @OptionGroup var socket: SocketOption
    @Argument(
        parsing: .allUnrecognized,
        help: "Arguments of dig; @ADDRESS asks that server from the container."
    ) var arguments: [String] = []

    func run() async throws {
        guard Resolver.isInstalled("dig") else {
            throw CommandFailure(
                .failed,
                what: "dig",
                why: "dig is not installed",
                advice: "install bind9-dnsutils, or use 'waggle query'"
            )
        }
        guard let from else {
            let why = Program.replaceProcess(by: ["dig"] + arguments)
            throw CommandFailure(.failed, what: "dig", why: "\(why)")
        }
        let resolver = try await Resolver(from, at: socket.daemon(for: "dig"))
        let asked = try DigArguments(arguments)
        func words(_ server: SocketEndpoint) -> [String] {
            ["dig", "@\(server.address)", "-p", "\(server.port)"] + asked.rest
        }
        let server = asked.server(besides: resolver.address)
        guard var relay = resolver.relay else {
            throw resolver.run(words(server ?? resolver.address), for: "dig")
        }
        relay.server = server
        let status = try await relay.run { server in
            try await onThread { [words = words(server)] in
                try Program.relay(words, showsOutput: true)
            }
        }
        // The status is dig's own, as it is for a resolver of this node.
        Waggle.exit(withError: ExitCode(status))
    }
}

/// The resolver that `--from` names.
struct Resolver {
    static var help: ArgumentHelp {
        ArgumentHelp(
            "Service, task, container, network or sandbox that asks; on a manager, of any node.",
            valueName: "x"
        )
    }

    let address: SocketEndpoint
    /// The path of its network namespace; nil for that of the daemon.
    private let namespace: String?
    /// Nil for a resolver of this node.
    let relay: ResolverRelay?

    init(_ name: String, at daemon: LocalAPI) async throws {
        let response = try await daemon.send(
            "GET",
            ["swarm", "resolver"],
            query: [.init("from", name), .init("anywhere", "true")]
        )
        let sandbox = try JSONValue(parsing: response.body)
        if sandbox["name"] == nil, sandbox["node"] != nil {
            address = SocketEndpoint(address: ResolvConf.ownAddress, port: 53)
            (namespace, relay) = (nil, ResolverRelay(from: name, daemon: daemon.client))
            return
        }
        relay = nil
        guard let address = sandbox["address"]?.stringValue.flatMap({ SocketEndpoint($0) }) else {
            let why = sandbox["error"]?.stringValue ?? "it has not started"
            throw CommandFailure(
                .failed,
                what: daemon.words[0],
                why: "\(name) has no resolver: \(why)"
            )
        }
        self.address = address
        namespace =
            sandbox["pid"]?.intValue.map { "/proc/\($0)/ns/net" } ?? sandbox["netns"]?.stringValue
    }

    static func isInstalled(_ program: String) -> Bool {
        (Console.environment["PATH"] ?? "").split(separator: ":").contains {
            Console.exists("\($0)/\(program)")
        }
    }

    /// Replaces this process by a program in the resolver's namespace; returns why that has failed.
    func run(_ words: [String], for command: String) -> CommandFailure {
        if namespace != nil, !Console.isRoot {
            return CommandFailure(
                .failed,
                what: command,
                why: "entering a container's network needs root",
                advice: "run it with sudo"
            )
        }
        let prefix = namespace.map { ["nsenter", "--net=\($0)", "--"] } ?? []
        return CommandFailure(
            .failed,
            what: command,
            why: "\(Program.replaceProcess(by: prefix + words))"
        )
    }
}
