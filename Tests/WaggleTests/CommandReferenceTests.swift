import ArgumentParser
import Foundation
import Testing
import waggle

@Suite("The manual's page of commands")
struct CommandReferenceTests {
    private static let introduction = """
        # Commands
        This is the output of `--help`.

        A command exits with 0 on success, 1 if it fails, 2 for wrong usage or configuration, 3 if the daemon cannot be
        reached, and 4 if there is no such object. `waggle plan` exits with 5 if it finds changes.

        """

    private func sections(of command: any ParsableCommand.Type, _ path: String) -> [String] {
        let lines = Waggle.helpMessage(for: command, columns: 116).components(separatedBy: "\n")
            .filter { !$0.hasPrefix("  --version") && !$0.hasPrefix("  -h, --help") }
        let help = lines.joined(separator: "\n").replacing("OPTIONS:\n\n", with: "")
            .trimmingCharacters(in: .whitespacesAndNewlines).replacing(/\s*OPTIONS:$/, with: "")
        return ["## \(path)\n```\n\(help)\n```\n"]
            + command.configuration.subcommands.flatMap {
                sections(of: $0, "\(path) \($0._commandName)")
            }
    }

    @Test("it has the help of every command")
    func page() throws {
        let file = URL(filePath: #filePath).deletingLastPathComponent()
            .appending(path: "../../docs/reference/commands.md").standardized
        let text = ([Self.introduction] + sections(of: Waggle.self, "waggle")).joined(
            separator: "\n"
        )
        if ProcessInfo.processInfo.environment["WAGGLE_WRITE_FIXTURES"] != nil {
            try text.write(to: file, atomically: true, encoding: .utf8)
        }
        let isCurrent = try String(contentsOf: file, encoding: .utf8) == text
        #expect(isCurrent, "WAGGLE_WRITE_FIXTURES=1 make test SUITE=Waggle writes it again")
    }
}
