import ArgumentParser
import HTTPAPI
import JSONWire
import Terminal

struct JobsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "jobs",
        abstract: "List the scheduled jobs with their last and next runs.",
        subcommands: [Run.self]
    )

    struct Run: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Start a scheduled job now; its schedule stays."
        )

        @Argument(help: "Name of the job's service.") var name: String
        @OptionGroup var socket: SocketOption

        func run() async throws {
            try await DockerEndpoint.check(against: socket)

            _ = try await socket.daemon(for: "jobs", "run").send(
                "POST",
                ["swarm", "jobs", "run"],
                query: [.init("name", name)]
            )
            Console.write(name)
        }
    }

    @OptionGroup var json: JSONFlag
    @OptionGroup var socket: SocketOption

    func run() async throws {
        try await DockerEndpoint.check(against: socket)

        let keys = ["name", "schedule", "zone", "last", "result", "next"]
        try await socket.daemon(for: "jobs").show(["swarm", "jobs"], asJSON: json.json) { jobs in
            Views.table(jobs, keys.map { $0.uppercased() }) { job in
                keys.map { Table.cell(job[$0]) }
            }
        }
    }
}

struct RebalanceCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rebalance",
        abstract: "Spread tasks evenly again, such as after a node has joined.",
        discussion: "Tasks move one by one in the background; watch them with 'docker service ps'."
    )

    @Argument(help: "Service to rebalance (default: all that stay available meanwhile).")
    var service: String?
    @OptionGroup var json: JSONFlag
    @OptionGroup var socket: SocketOption

    func run() async throws {
        try await DockerEndpoint.check(against: socket)

        let daemon = socket.daemon(for: "rebalance")
        let query = service.map { [APIRequest.Parameter("service", $0)] } ?? []
        let response = try await daemon.send("POST", ["swarm", "rebalance"], query: query)
        try daemon.print(response, asJSON: json.json) { document in
            let moves = document["moves"]?.arrayValue ?? []
            if moves.isEmpty { return "nothing to move" }
            Console.complain(
                "note: tasks move one by one, which takes a while; see 'docker service ps'"
            )
            return moves.map {
                "\(Table.cell($0["task"])): \(Table.cell($0["from"])) -> \(Table.cell($0["to"]))"
            }
            .joined(separator: "\n")
        }
    }
}
