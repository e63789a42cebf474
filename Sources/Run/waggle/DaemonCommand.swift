package import ArgumentParser
import Configuration
import Daemon
import HTTPAPI
import LinuxSystem
import Terminal

/// `waggle daemon`: runs the node.
package struct DaemonCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "daemon",
        abstract: "Run this node's daemon: the Docker API, the swarm, DNS and gossip.",
        discussion: """
            Prints one line 'ready ...' on stdout once it serves. After SIGTERM the other nodes keep \
            its names for half a minute; SIGINT leaves the gossip cluster first; SIGHUP reloads the \
            configuration. Flags override WAGGLE_ variables, which override the file.

            The configuration names zone files, with their zone if they do not state it:
              {"dns": {"zoneFiles": [{"zone": "x.example", "file": "db.x.example"}]}}
            --check prints the first fault of the configuration and its zone files and exits with 2, or \
            warnings, if any, and exits with 0.

            Example:
              waggle daemon --config /etc/waggle/waggle.json --check
            """
    )

    @Option(help: "Configuration file (JSON).")
    var config: String?

    @Option(help: "Directory for persistent state.")
    var stateDir: String?

    @Option(help: "Unix socket of the local API.")
    var socket: String?

    @Option(help: "Name of this node.")
    var name: String?

    @Option(parsing: .upToNextOption, help: "Upstream DNS servers for names that are not local.")
    var upstream: [String] = []

    @Option(
        help: ArgumentHelp(
            "Address for gossip with other nodes, over UDP and TCP.",
            valueName: "addr:port"
        )
    )
    var gossipBind: String?

    @Option(
        help: ArgumentHelp(
            "Address at which other nodes reach this one, if the detected one is wrong.",
            valueName: "addr[:port]"
        )
    )
    var gossipAdvertise: String?

    @Option(
        parsing: .upToNextOption,
        help: ArgumentHelp(
            "Nodes to join, by address or host name; port 7946 unless given.",
            valueName: "addr"
        )
    )
    var gossipJoin: [String] = []

    @Option(help: "Socket of the container engine that runs this node's tasks.")
    var engine: String?

    @Option(help: "Log level: trace, debug, info, warning or error.")
    var logLevel: String?

    @Flag(
        help: "Read the configuration and its zone files, and start nothing."
    )
    var check = false

    package init() {}

    package mutating func run() async throws {
        let load = loader(Console.environment)
        let configuration: Configuration
        do {
            configuration = try load()
        } catch {
            throw CommandFailure(.usage, what: "", why: "\(error)")
        }
        do {
            if check {
                for warning in try configuration.check() { Console.complain("warning: \(warning)") }
                return
            }
            if let config, configuration.gossip?.keys.isEmpty == false {
                FileAccess.makePrivate(config)
            }
            Heap.limitArenas()
            try await Daemon(configuration, reread: load).run()
        } catch let error as StartupError {
            throw CommandFailure(
                error.isConfiguration ? .usage : .failed,
                what: "",
                why: "\(error)"
            )
        } catch {
            throw CommandFailure(
                .failed,
                what: "daemon",
                why: "\(error)",
                advice: "see the log above"
            )
        }
    }

    /// Throws: the first fault that the daemon would find with this environment.
    func checkConfiguration(environment: [String: String]) throws {
        _ = try loader(environment)().check(listsFaults: true)
    }

    private func loader(_ environment: [String: String]) -> @Sendable () throws -> Configuration {
        var flags = Configuration.Flags()
        flags.name = name
        flags.stateDirectory = stateDir
        flags.socket = socket
        flags.upstreams = upstream
        flags.gossipBind = gossipBind
        flags.gossipAdvertise = gossipAdvertise
        flags.gossipJoin = gossipJoin
        flags.engine = engine
        flags.logLevel = logLevel
        let surroundings = Configuration.Surroundings(
            environment: environment,
            isRoot: Host.isRoot,
            hostName: Host.name
        )
        let file = config
        return { [flags] in
            try Configuration.load(file: file, flags: flags, surroundings: surroundings) { path in
                try TextFile.bytes(path: path, bytesMax: SystemConfiguration.bytesMax)
            }
        }
    }
}
