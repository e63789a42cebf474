import ArgumentParser
import SwarmCore

struct ProjectCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "project",
        abstract: "Stop, start or remove a deployed Compose project.",
        discussion:
            "Run it on a manager, in the project's folder or with -p. It returns once all nodes have followed.",
        subcommands: [Stop.self, Start.self, Restart.self, Down.self]
    )

    struct Stop: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Stop services until their next start or deploy."
        )

        @OptionGroup var target: ProjectTarget
        @Argument(help: "Services of the Compose file (default: all).") var service: [String] = []

        func run() async throws { try await target.run(.stop, service) }
    }

    struct Start: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Start services, and those that they depend on."
        )

        @OptionGroup var target: ProjectTarget
        @Argument(help: "Services of the Compose file (default: all).") var service: [String] = []

        func run() async throws { try await target.run(.start, service) }
    }

    struct Restart: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Stop services, and start them in new containers."
        )

        @OptionGroup var target: ProjectTarget
        @Argument(help: "Services of the Compose file (default: all).") var service: [String] = []

        func run() async throws { try await target.run(.restart, service) }
    }

    struct Down: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Stop and remove the services, with their networks, secrets and configs."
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
