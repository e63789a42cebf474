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

    @Test("a command with more than five options has an example, which it takes")
    func examples() throws {
        var commands: [any ParsableCommand.Type] = [Waggle.self]
        while let command = commands.popLast() {
            commands += command.configuration.subcommands
            let lines = Waggle.helpMessage(for: command, columns: 200)
                .replacing("\\\n", with: "").split(separator: "\n")
            // Every command has --help and --version.
            guard lines.count(where: { $0.hasPrefix("  -") }) > 5 + 2 else { continue }
            let examples = lines.drop { $0 != "Example:" }.filter { $0.hasPrefix("  waggle ") }
            #expect(!examples.isEmpty, "\(command)")
            for example in examples {
                let words = example.split(separator: " ").dropFirst().map { String($0) }
                #expect(try type(of: Waggle.parseAsRoot(words)) == command, "\(example)")
            }
        }
    }

    @Test("the first screen of the help has the everyday commands, names first")
    func firstScreen() {
        let screen = Waggle.helpMessage(columns: 80).components(separatedBy: "\n").prefix(24)
        let commands = screen.filter { $0.hasPrefix("  waggle ") }.map {
            $0.split(separator: " ")[1]
        }
        #expect(commands.first == "endpoint")
        #expect(Set(commands).isSuperset(of: ["join", "explain", "deploy", "status", "doctor"]))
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
