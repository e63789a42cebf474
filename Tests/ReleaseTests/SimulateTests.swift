import Foundation
import Harness
import Testing

/// Larger runs with the release build of `waggle-simulate`, beside `WAGGLE_BIN`.
@Suite(
    "Simulation: the command",
    .enabled(
        if: ProcessInfo.processInfo.environment["WAGGLE_BIN"] != nil,
        "WAGGLE_BIN names no release executable; use make test-release"
    ),
    .timeLimit(.minutes(10))
)
struct SimulateTests {
    static let program = ProcessInfo.processInfo.environment["WAGGLE_BIN"]

    private struct Outcome {
        let status: Int32
        let output: Data
        let error: String

        /// One document per line.
        var documents: [[String: Any]] {
            output.split(separator: 10).compactMap {
                try? JSONSerialization.jsonObject(with: $0) as? [String: Any]
            }
        }
    }

    /// Runs `waggle-simulate` with these arguments.
    private func simulate(_ words: String, _ kind: String = "gossip") throws -> Outcome {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: try #require(Self.program))
            .deletingLastPathComponent().appending(path: "waggle-simulate")
        process.arguments = [kind] + words.split(separator: " ").map { String($0) }
        let (output, error) = (Pipe(), Pipe())
        process.standardOutput = output
        process.standardError = error
        try process.run()
        let data = output.fileHandleForReading.readDataToEndOfFile()
        let complaint = error.fileHandleForReading.readDataToEndOfFile()
        process.waitUntilExit()
        return Outcome(
            status: process.terminationStatus,
            output: data,
            error: String(decoding: complaint, as: UTF8.self)
        )
    }

    /// A figure of a preset; for a distribution its member `part`.
    private func figure(
        _ document: [String: Any],
        _ preset: String,
        _ name: String,
        _ part: String? = nil
    ) -> Int? {
        let figures = document["figures"] as? [String: [String: Any]]
        guard let part else { return figures?[preset]?[name] as? Int }
        return (figures?[preset]?[name] as? [String: Int])?[part]
    }

    @Test("the same seed gives the same output, also the largest seed")
    func replay() throws {
        let words = "--json --nodes 48 --seed 18446744073709551615"
        let first = try simulate(words)
        #expect(first.status == 0)
        #expect(first.output == (try simulate(words).output))
        #expect(first.documents.count == 1)
        #expect(first.documents.first?["seed"] as? UInt64 == .max)
    }

    @Test("without flags the command prints a table of the default presets")
    func usual() throws {
        let outcome = try simulate("")
        #expect(outcome.status == 0)
        let text = String(decoding: outcome.output, as: UTF8.self)
        for preset in ["swim", "lifeguard", "memberlist-lan", "waggle"] {
            #expect(text.contains(preset))
        }
        #expect(text.contains("every invariant held"))
    }

    @Test("crashes of 128 nodes are detected as the formula predicts, and drained a probe later")
    func crashes() throws {
        let outcome = try simulate(
            "--json --cases 4 --seed 1000 --seeds 20 --preset lifeguard --preset memberlist-lan"
                + " --preset waggle"
        )
        #expect(outcome.status == 0)
        #expect(outcome.documents.count == 20)
        func medians(_ preset: String, _ name: String) -> Int {
            let all = outcome.documents.compactMap { figure($0, preset, name, "median") }
            #expect(all.count == 20)
            return all.reduce(0, +) / max(1, all.count)
        }
        // Lower medians of four, slightly below the median of all (12.2 s and 10.1 s).
        #expect((11_500...12_500).contains(medians("lifeguard", "firstDeadMilliseconds")))
        let memberlist = medians("memberlist-lan", "firstDeadMilliseconds")
        #expect((9400...10_400).contains(memberlist))
        #expect(medians("waggle", "firstDeadMilliseconds") * 100 <= memberlist * 105)
        let suspicion = medians("waggle", "firstSuspicionMilliseconds")
        #expect(suspicion <= 2000)
        // One failed probe drains no member, since a lossy link fails many.
        #expect((1...600).contains(medians("waggle", "firstDrainMilliseconds") - suspicion))
    }

    @Test("in a part of Lifeguard's grid our preset declares no live member dead")
    func interval() throws {
        let outcome = try simulate(
            "--json --scenario F1 --cases 5 --seed 3 --preset swim --preset waggle"
        )
        #expect(outcome.status == 0)
        let document = try #require(outcome.documents.first)
        let swim = try #require(figure(document, "swim", "falseDeaths"))
        let waggle = try #require(figure(document, "waggle", "falseDeaths"))
        #expect(swim >= 20)
        #expect(waggle * 20 <= swim)
    }

    @Test("the halves of a partition merge within seconds")
    func partition() throws {
        let outcome = try simulate("--json --scenario P1 --preset waggle")
        #expect(outcome.status == 0)
        let document = try #require(outcome.documents.first)
        let healed = try #require(figure(document, "waggle", "fullViewMilliseconds", "max"))
        #expect(healed <= 10_000)
    }

    @Test("a run fails if a requested fault never happened, and prints a command to replay it")
    func failure() throws {
        // One in a hundred of the few datagrams is lost; with some seeds none.
        let outcome = try simulate("--json --nodes 2 --loss 1 --seeds 12 --preset waggle")
        #expect(outcome.status == 1)
        #expect(outcome.documents.count == 12)
        let parts = outcome.error.split(separator: "'")
        try #require(parts.count >= 2)
        #expect(outcome.error.contains("faultsHappened 1 of 2"))
        let words = String(parts[1]).replacing("waggle-simulate gossip ", with: "")
        #expect(try simulate(words).status == 1)
    }

    @Test(
        "invalid arguments are refused with one line",
        arguments: [
            "--scenario X9", "--preset x", "--nodes 1", "--nodes 2001", "--loss 100", "--seeds 0",
            "--cases 0", "--model full",
        ]
    )
    func refusal(words: String) throws {
        let outcome = try simulate(words)
        #expect(outcome.status == 2)
        #expect(outcome.output.isEmpty)
        #expect(outcome.error.split(separator: "\n").count == 1)
    }

    @Test("five managers keep all invariants with two hundred seeds, and every fault happens")
    func raft() throws {
        let run = try simulate("--nodes 5 --seeds 200", "raft")
        #expect(run.status == 0, "\(run.error)")
        let text = String(decoding: run.output, as: UTF8.self)
        print(text)
        #expect(text.contains("all held"))
        for word in ["loss", "crash", "partition", "churn", "misdelivery", "notice"] {
            #expect(text.contains(word))
        }
        let wrong = try simulate("--faults rain", "raft")
        #expect(wrong.status != 0)
        #expect(wrong.error.contains("no such fault"))
    }
}
