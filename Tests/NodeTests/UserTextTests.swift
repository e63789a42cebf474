import Foundation
import Harness
import Testing

@Suite("Users' texts in commands and files", .timeLimit(.minutes(5)))
struct UserTextTests {
    @Test("no error prints a control character")
    func terminal() async throws {
        try await LoopbackSwarm.with(1, on: "127.77.6") { swarm in
            let node = swarm.nodes[0]
            try await swarm.start(managers: [node])
            let text = "a\u{1b}[2J\u{9b}b"
            for words in [
                ["jobs", "run", text], ["rebalance", text], ["network", "show", text], [text],
            ] {
                let outcome = try await node.waggle(words)
                #expect(outcome.status != 0)
                #expect(
                    !outcome.error.unicodeScalars.contains { [0x1b, 0x9b].contains($0.value) },
                    "\(outcome)"
                )
            }
        }
    }

    @Test("a socket of another swarm that does not answer gets the flag that names it")
    func otherSocket() async throws {
        try await withNode(.init(configuration: #"{"engine": null}"#), isUp: false) { node in
            let words = [
                "import", "save", node.folder.file("x"), "--from", node.folder.file("none.sock"),
            ]
            let error = try await Harness.run([Executable.path] + words).error
            #expect(error.contains("--from") && !error.contains("--socket"), "\(error)")
        }
    }
}
