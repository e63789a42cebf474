package import ArgumentParser
import HTTPAPI
import OpenSSL
package import Terminal

/// The `waggle` executable.
@main
package struct Waggle: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "waggle",
        abstract: "DNS and service discovery for containers, and a swarm for the docker command.",
        discussion: """
            Names:
              waggle endpoint add   Give an address a name on a network.
              waggle sandbox add    Answer a network's names at an address.
              waggle records        List the names.
              waggle explain        Show why a name gets its answer.
              waggle join           Share names with other machines.

            Containers, after 'waggle setup' and 'docker swarm init':
              waggle deploy         Run the Compose file of this folder.
              waggle project        Stop, start, roll back or remove it.

            This node:
              waggle status         Show its state.
              waggle doctor         Find faults, with their fixes.
            """,
        version: "\(WaggleVersion.text) (commit \(buildCommit))",
        groupedSubcommands: [
            CommandGroup(
                name: "DNS",
                subcommands: [
                    EndpointCommand.self, SandboxCommand.self, NetworkCommand.self,
                    RecordsCommand.self, ExplainCommand.self, DigCommand.self, QueryCommand.self,
                    QueriesCommand.self, TopCommand.self, FlushCommand.self,
                ]
            ),
            CommandGroup(
                name: "Gossip",
                subcommands: [
                    JoinCommand.self, JoinTokenCommand.self, MembersCommand.self, LeaveCommand.self,
                    ForgetCommand.self, KeysCommand.self,
                ]
            ),
            CommandGroup(
                name: "Swarm",
                subcommands: [
                    DeployCommand.self, ProjectCommand.self, PlanCommand.self, JobsCommand.self,
                    RebalanceCommand.self, VolumeCommand.self, UICommand.self, BackupCommand.self,
                    RestoreCommand.self, ReconnectCommand.self, ImportCommand.self,
                ]
            ),
            CommandGroup(
                name: "Node",
                subcommands: [
                    StatusCommand.self, DoctorCommand.self, DaemonCommand.self, SetupCommand.self,
                    MachineTrial.self,
                ]
            ),
            CommandGroup(
                name: "Advanced",
                subcommands: [AuditCommand.self, JournalCommand.self, OCIHookCommand.self]
            ),
        ]
    )

    package init() {}

    /// Runs the command in the process's arguments and exits with its status.
    package static func main() async {
        // Must precede the first use of libldns, which also uses OpenSSL.
        CryptoLibrary.start()
        let status = await run(Array(CommandLine.arguments.dropFirst()))
        exit(withError: ExitCode(status.rawValue))
    }

    private static func parse(withHint arguments: [String]) throws -> any ParsableCommand {
        do {
            return try parseAsRoot(arguments)
        } catch  where exitCode(for: error) != .success {
            throw CommandHint.failure(for: arguments) ?? error
        }
    }

    /// Runs one command; prints any error as one line on stderr.
    package static func run(_ arguments: [String]) async -> CommandStatus {
        do {
            var command = try parse(withHint: arguments)
            if var asynchronous = command as? any AsyncParsableCommand {
                try await asynchronous.run()
            } else {
                try command.run()
            }
            return .done
        } catch is PlanCommand.HasChanges {
            return .changes
        } catch {
            if exitCode(for: error) == .success {
                Console.write(fullMessage(for: error))
                return .done
            }
            let failure = CommandFailure(
                error,
                in: CommandPath(arguments, root: Self.self).words,
                parserMessage: { message(for: $0) }
            )
            Console.complain(failure.line)
            return failure.status
        }
    }
}
