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
            The first node joins its own address. A node stays a member, also across restarts, and \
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
    @OptionGroup var json: JSONFlag
    @OptionGroup var socket: SocketOption

    func validate() throws {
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
        let body: JSONValue = ["addresses": .strings(addresses)]
        let response = try await daemon.send("POST", ["join"], body: body.bytes)
        try daemon.print(response, asJSON: json.json) { document in
            if let warning = document["warning"]?.stringValue {
                Console.complain("warning: \(warning)")
            }
            let joined = Table.cell(document["joined"])
            let noun = document["members"]?.intValue == 1 ? "member" : "members"
            return "joined \(joined); \(Table.cell(document["members"])) \(noun)"
        }
    }
}

struct LeaveCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "leave",
        abstract: "Leave the gossip cluster; for a swarm, use 'docker swarm leave'.",
        discussion:
            "This node then resolves only its own names until it joins again."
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
