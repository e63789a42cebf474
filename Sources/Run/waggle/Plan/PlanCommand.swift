import ArgumentParser
import LinuxSystem
import Terminal

struct PlanCommand: AsyncParsableCommand {
    /// Ends the command with its own status, and without a message.
    struct HasChanges: Error {}

    static let configuration = CommandConfiguration(
        commandName: "plan",
        abstract: "Show what a docker command would change, and change nothing.",
        discussion: """
            For example: waggle plan stack deploy -c compose.yml --prune shop

            It exits with 0 if nothing would change, and with 5 if something would.
            """
    )

    /// Options before these words could send `docker` to the real swarm.
    private static let objects = ["stack", "service", "network", "secret", "config", "node"]

    @OptionGroup var json: JSONFlag
    @OptionGroup var socket: SocketOption
    @Argument(parsing: .captureForPassthrough, help: "The words after 'docker'.")
    var arguments: [String] = []

    func run() async throws {
        if arguments == ["--help"] || arguments == ["-h"] { throw CleanExit.helpRequest(self) }
        let words = try Self.detached(arguments)
        try await DockerEndpoint.check(against: socket)
        let plan = try await Plan(at: socket.daemon(for: "plan")) { try Self.run($0.words(words)) }
        try plan.show(asJSON: json.json)
    }

    /// The words for a `docker` that does not wait for tasks, which never start in a plan.
    static func detached(_ arguments: [String]) throws -> [String] {
        var words = arguments.first == "docker" ? Array(arguments.dropFirst()) : arguments
        guard words.count >= 2, objects.contains(words[0]), !words[1].hasPrefix("-") else {
            throw CommandFailure(
                .usage,
                what: "plan",
                why: "expected a command of \(objects.joined(separator: ", "))",
                advice: "for example: waggle plan stack deploy -c compose.yml shop"
            )
        }
        words = words.map { $0.hasPrefix("--detach=") || $0 == "-d=false" ? "--detach=true" : $0 }
        if words[0] == "service", ["create", "update", "scale", "rollback"].contains(words[1]) {
            words.insert("--detach", at: 2)
        }
        return words
    }

    private static func run(_ words: [String]) throws {
        let status = try Program.relay(words)
        if status == 0 { return }
        throw CommandFailure(
            .failed,
            what: "plan",
            why: status == 127
                ? "docker is not installed" : "docker has failed with status \(status)",
            advice: status == 127 ? "install it" : "the real command would stop at the same place"
        )
    }
}
