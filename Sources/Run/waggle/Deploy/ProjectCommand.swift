import Terminal
import JSONWire
import HTTPAPI
import ArgumentParser
import SwarmCore

struct ProjectCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "project",
        abstract: "Stop, start, roll back or remove a deployed Compose project.",
        discussion:
            "Run it on a manager, in the project's folder or with -p. It returns once all nodes have followed.",
        subcommands: [Stop.self, Start.self, Restart.self, History.self, Rollback.self, Down.self]
    )

    struct Stop: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Stop services until their next start or deploy.",
            discussion: """
                Example:
                  waggle project stop -p shop web
                """
        )

        @OptionGroup var target: ProjectTarget
        @Argument(help: "Services of the Compose file (default: all).") var service: [String] = []

        func run() async throws { try await target.run(.stop, service) }
    }

    struct Start: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Start services, and those that they depend on.",
            discussion: """
                Example:
                  waggle project start -p shop web
                """
        )

        @OptionGroup var target: ProjectTarget
        @Argument(help: "Services of the Compose file (default: all).") var service: [String] = []

        func run() async throws { try await target.run(.start, service) }
    }

    struct Restart: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Stop services, and start them again.",
            discussion: """
                Example:
                  waggle project restart -p shop web
                """
        )

        @OptionGroup var target: ProjectTarget
        @Argument(help: "Services of the Compose file (default: all).") var service: [String] = []

        func run() async throws { try await target.run(.restart, service) }
    }

    struct History: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "List the releases that a rollback can bring back.",
            discussion: """
                Example:
                  waggle project history -p shop
                """
        )
        @OptionGroup var target: ProjectTarget
        @OptionGroup var json: JSONFlag

        func run() async throws {
            try await target.socket.daemon(for: "project", "history").show(
                ["swarm", "projects", "history"],
                query: [.init("project", try await target.name())],
                asJSON: json.json
            ) { releases in
                Views.table(releases, ["RELEASE", "DEPLOYED", "ALL RAN", "CHANGED"]) { release in
                    [
                        release["release"]?.intValue.map { "\($0)" } ?? "current",
                        Table.cell(release["deployed"]), release["worked"] == true ? "yes" : "no",
                        Table.cell(release["changed"]),
                    ]
                }
            }
        }
    }

    struct Rollback: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Bring back an earlier release, with its images, configs and variables.",
            discussion: """
                Secrets and the data in volumes stay as they are, and no job runs again.

                Example:
                  waggle project rollback -p shop 2
                """
        )
        @OptionGroup var target: ProjectTarget
        @Argument(
            help: "Number in 'waggle project history' (default: the newest in which all ran)."
        )
        var release: Int?
        @Flag(
            name: [.short, .long],
            help: "Do not ask before a service with a volume gets an older image."
        )
        var yes = false

        func run() async throws { try await target.run(.rollback, release: release, asks: !yes) }
    }

    struct Down: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Stop and remove the services, with their networks, secrets and configs.",
            discussion: """
                Example:
                  waggle project down -p shop
                """
        )

        @OptionGroup var target: ProjectTarget
        @Flag(
            name: [.short, .long],
            help: "Also delete the Compose file's own volumes on all nodes."
        )
        var volumes = false
        @Flag(name: [.short, .long], help: "Do not ask before volumes are deleted.") var yes = false

        func run() async throws { try await target.run(.down, deletesVolumes: volumes, asks: !yes) }
    }
}
