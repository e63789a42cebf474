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
            "network inspect a": "waggle network show", "endpoint list": "waggle endpoint ls",
            "jobs ls": "waggle jobs", "reload": "systemctl reload waggle",
            "endpoint ls -q": "--json", "members --format json": "--json",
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

    @Test(
        "a habit of docker or dig works, or gets its own message",
        arguments: [
            ("endpoint rm a b", 2, "it takes one name"),
            ("status --socket unix:///nowhere", 3, "answers at /nowhere"),
            ("explain -x 10.0.0.1 --from a --socket /nowhere", 3, "no daemon"),
            ("explain SRV _80._tcp.web --from a --socket /nowhere", 3, "no daemon"),
            ("keys add /nowhere", 2, "/nowhere"), ("endpoint add --file /nowhere", 2, "/nowhere"),
            ("backup x --key-file /nowhere", 2, "/nowhere"),
        ]
    )
    func habit(typed: String, status: Int32, text: String) async throws {
        let outcome = try await Harness.run(
            [Executable.path] + typed.split(separator: " ").map { String($0) }
        )
        #expect(outcome.status == status && outcome.error.contains(text), "\(outcome)")
    }
}
