import ArgumentParser
import Terminal

/// The program `waggle-simulate`.
@main
struct SimulateCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "waggle-simulate",
        abstract: "Simulate clusters in virtual time; equal seeds give equal runs.",
        subcommands: [Gossip.self, Tables.self, Raft.self, Cluster.self]
    )

    func run() throws { throw ValidationError("gossip, tables, raft or cluster is missing") }

    /// Prints any error as one line on stderr.
    static func main() {
        let arguments = Array(CommandLine.arguments.dropFirst())
        do {
            var command = try parseAsRoot(arguments)
            try command.run()
        } catch {
            if exitCode(for: error) == .success { exit(withError: error) }
            let failure =
                error as? CommandFailure
                ?? CommandFailure(
                    parserMessage: message(for: error),
                    in: CommandPath(arguments, root: Self.self).words,
                    of: _commandName
                )
            Console.complain(failure.line(of: _commandName))
            exit(withError: ExitCode(failure.status.rawValue))
        }
    }
}
