import ArgumentParser
import Foundation
import Testing
import waggle

@Suite("The manual's page of commands")
struct CommandReferenceTests {
    private static let introduction = """
        # Commands
        `waggle COMMAND --help` and `man waggle` explain each command and its options.

        A command exits with 0 on success, 1 if it fails, 2 for wrong usage or configuration, 3 if the daemon cannot be
        reached, and 4 if there is no such object. `waggle plan` exits with 5 if it finds changes.

        """

    private func usages(of command: any ParsableCommand.Type) -> [String] {
        let subcommands = command.configuration.subcommands
        return subcommands.isEmpty
            ? [Waggle.usageString(for: command)] : subcommands.flatMap(usages)
    }

    @Test("it has the usage of every command")
    func page() throws {
        let file = URL(filePath: #filePath).deletingLastPathComponent()
            .appending(path: "../../docs/reference/commands.md").standardized
        let help = Waggle.helpMessage(columns: 116).trimmingCharacters(in: .newlines)
        let all = usages(of: Waggle.self).joined(separator: "\n")
        let text = "\(Self.introduction)\n```\n\(help)\n```\n\n## Usage\n```\n\(all)\n```\n"
        if ProcessInfo.processInfo.environment["WAGGLE_WRITE_FIXTURES"] != nil {
            try text.write(to: file, atomically: true, encoding: .utf8)
        }
        let isCurrent = try String(contentsOf: file, encoding: .utf8) == text
        #expect(isCurrent, "WAGGLE_WRITE_FIXTURES=1 make test SUITE=Waggle writes it again")
    }
}
