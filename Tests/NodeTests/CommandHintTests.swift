import Harness
import Testing

@Suite("Commands that Waggle does not have")
struct CommandHintTests {
    @Test(
        "the error has the one that was meant",
        arguments: [
            "stauts": "waggle status", "version": "waggle --version",
            "service ls": "docker service ls", "compose up -d": "waggle deploy",
            "volume mvoe db.1 b": "waggle volume move", "volume create a": "docker volume create",
            "join --token SWMTKN-1-x a:2377": "docker swarm join",
        ]
    )
    func meant(typed: String, meant: String) async throws {
        let outcome = try await Harness.run(
            [Executable.path] + typed.split(separator: " ").map { String($0) }
        )
        #expect(
            outcome.status == 2 && outcome.error.contains("did you mean '\(meant)'?"),
            "\(outcome)"
        )
    }
}
