import ArgumentParser
import Base
import HTTPAPI
import JSONWire
import Terminal

struct MembersCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "members",
        abstract: "List the members of the gossip cluster as this node sees them."
    )

    @Flag(help: "Show earlier runs of nodes too.") var all = false
    @OptionGroup var json: JSONFlag
    @OptionGroup var socket: SocketOption

    func run() async throws {
        try await socket.daemon(for: "members").show(
            ["members"],
            query: all ? [.init("all", "true")] : [],
            asJSON: json.json
        ) { Views.members($0) }
    }
}

struct AuditCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "audit",
        abstract:
            "Compare local names with the replicated tables and repair differences.",
        discussion:
            "The daemon audits small networks every minute; large ones only on this command."
    )

    @OptionGroup var json: JSONFlag
    @OptionGroup var socket: SocketOption

    func run() async throws {
        let daemon = socket.daemon(for: "audit")
        let response = try await daemon.send("POST", ["audit"], body: [])
        try daemon.print(response, asJSON: json.json) { document in
            "\(Table.cell(document["repaired"])) repaired"
        }
    }
}

struct JoinCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "join",
        abstract: "Join a gossip cluster; for a swarm, use 'docker swarm join'.",
        discussion: """
            The first node joins its own address, which creates the cluster's key and prints the \
            command for the others. A node stays a member, also across restarts, and \
            retries addresses that do not answer, until 'waggle leave'.
            """
    )

    @Argument(
        help: ArgumentHelp(
            "Addresses or host names of members; port 7946 by default.",
            valueName: "addr"
        )
    )
    var addresses: [String]
    @Option(help: "The cluster's token, from 'waggle join-token'; - reads it from stdin.")
    var token: String?
    @Flag(help: "Gossip without keys: anyone who reaches the port can read and plant names.")
    var insecure = false
    @OptionGroup var json: JSONFlag
    @OptionGroup var socket: SocketOption

    func validate() throws {
        if insecure, token != nil {
            throw ValidationError("specify --token or --insecure, not both")
        }
        if token?.hasPrefix("SWMTKN") == true {
            throw ValidationError("this is the token of a swarm; did you mean 'docker swarm join'?")
        }
        if addresses.contains(where: { $0.contains("LTKN-") || $0.contains("SWMTKN-") }) {
            throw ValidationError("a token needs --token before it")
        }
        for address in addresses
        where SeedAddress(address, defaultPort: GossipRoute.port) == nil {
            throw ValidationError(
                "\(address) is not an address such as 10.0.0.2, [fd00::2]:7946 or node1.lan"
            )
        }
    }

    func run() async throws {
        if addresses.contains(where: { $0.hasSuffix(":2377") }) {
            Console.complain(
                "waggle: join: port 2377 is that of a swarm's manager; did you mean 'docker swarm join'?"
            )
        }
        let daemon = socket.daemon(for: "join")
        var body: JSONValue = ["addresses": .strings(addresses)]
        body["token"] = try token.map {
            .string(
                $0 == "-"
                    ? try KeyText.read(nil, for: "join", "a token of 'waggle join-token --quiet'")
                    : $0.filter { !$0.isWhitespace }
            )
        }
        body["insecure"] = insecure ? .bool(true) : nil
        let response = try await daemon.send("POST", ["join"], body: body.bytes)
        try daemon.print(response, asJSON: json.json) { document in
            if let warning = document["warning"]?.stringValue {
                Console.complain("warning: \(warning)")
            }
            let joined = Table.cell(document["joined"])
            let noun = document["members"]?.intValue == 1 ? "member" : "members"
            let next = document["next"].flatMap(JoinTokenCommand.advice).map { "\n\n" + $0 } ?? ""
            return "joined \(joined); \(Table.cell(document["members"])) \(noun)\(next)"
        }
    }
}

struct JoinTokenCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "join-token",
        abstract: "Print the command with which another node joins this gossip cluster.",
        discussion: "The token is the cluster's key: whoever has it can read and plant names."
    )

    @Flag(name: .shortAndLong, help: "Print only the token.") var quiet = false
    @OptionGroup var json: JSONFlag
    @OptionGroup var socket: SocketOption

    static func advice(_ invitation: JSONValue) -> String? {
        guard let address = invitation["address"]?.stringValue else { return nil }
        let key = invitation["token"]?.stringValue.map { "--token \($0)" } ?? "--insecure"
        return
            "To add a node to this cluster, run the following command there:\n\n    waggle join \(key) \(address.asArgument)\n"
    }

    func run() async throws {
        let daemon = socket.daemon(for: "join-token")
        let response = try await daemon.send("GET", ["join-token"])
        try daemon.print(response, asJSON: json.json) {
            (quiet ? $0["token"]?.stringValue : Self.advice($0)) ?? ""
        }
    }
}

struct LeaveCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "leave",
        abstract: "Leave the gossip cluster; for a swarm, use 'docker swarm leave'.",
        discussion:
            "This node then resolves only its own names until it joins again. Keys that came with 'waggle join' are deleted."
    )

    @OptionGroup var socket: SocketOption

    func run() async throws {
        _ = try await socket.daemon(for: "leave").send("POST", ["leave"])
    }
}

struct ForgetCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "forget",
        abstract: "Remove a dead node from every node's member list."
    )

    @Argument(help: "Name of the node, or its id in the gossip cluster.") var node: String
    @OptionGroup var socket: SocketOption

    func run() async throws {
        _ = try await socket.daemon(for: "forget").send("DELETE", ["members", node])
    }
}
