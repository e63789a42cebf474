import LinuxSystem
import Terminal

/// Runs `docker` against one socket, whatever the user's context is.
struct DockerCommand: Sendable {
    let socket: String

    /// The words that run it, without these variables in its environment.
    func words(_ words: [String], without variables: [String] = []) -> [String] {
        ["env"]
            + (["DOCKER_CONTEXT", "DOCKER_TLS", "DOCKER_TLS_VERIFY"] + variables).flatMap {
                ["-u", $0]
            }
            + ["DOCKER_HOST=unix://\(Console.absolute(socket))", "docker"] + words
    }

    /// Shows its output, and returns whether it has succeeded.
    func show(_ arguments: [String], input: String = "") throws -> Bool {
        try Program.relay(words(arguments), input: input, showsOutput: true) == 0
    }

    /// Shows nothing but its error.
    func run(_ arguments: [String], input: String = "", without variables: [String] = []) throws {
        do {
            _ = try Program.output(
                of: "env",
                Array(words(arguments, without: variables).dropFirst()),
                input: input,
                outputBytesMax: 16 << 20,
                seconds: 3_600
            )
        } catch {
            throw CommandFailure(
                .failed,
                what: "",
                why: String(error.message.split(separator: "\n").last ?? "docker has failed")
            )
        }
    }
}
