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
            Run 'waggle setup' once, or export DOCKER_HOST=unix:///run/waggle/waggle.sock. Then:

              docker swarm init
              docker service create --name web --publish 8080:80 --replicas 3 nginx

            The commands below cover what the docker command does not.
            """,
        version: "\(WaggleVersion.text) (commit \(buildCommit))",
        subcommands: [DaemonCommand.self, SetupCommand.self, MachineTrial.self],
        groupedSubcommands: [
            CommandGroup(
                name: "Swarm",
                subcommands: [
                    DeployCommand.self, ProjectCommand.self, PlanCommand.self, JobsCommand.self,
                    RebalanceCommand.self,
                    VolumeCommand.self,
                    BackupCommand.self,
                    RestoreCommand.self, ReconnectCommand.self, ImportCommand.self,
                ]
            ),
            CommandGroup(
                name: "Inspect",
                subcommands: [
                    StatusCommand.self, DoctorCommand.self, UICommand.self, TopCommand.self,
                    RecordsCommand.self, ExplainCommand.self, DigCommand.self,
                    QueryCommand.self, QueriesCommand.self, JournalCommand.self,
                ]
            ),
            CommandGroup(
                name: "Names",
                subcommands: [
                    SandboxCommand.self, EndpointCommand.self, NetworkCommand.self,
                    FlushCommand.self, OCIHookCommand.self,
                ]
            ),
            CommandGroup(
                name: "Gossip cluster",
                subcommands: [
                    MembersCommand.self, JoinCommand.self, JoinTokenCommand.self, LeaveCommand.self,
                    ForgetCommand.self,
                    AuditCommand.self, KeysCommand.self,
                ]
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
