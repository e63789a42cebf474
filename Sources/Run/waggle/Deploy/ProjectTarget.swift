import ArgumentParser
import ComposeWire
import HTTPAPI
import LinuxSystem
import SwarmCore
import Terminal
import Transfers

/// The project and the daemon that a command of `waggle project` is for.
struct ProjectTarget: ParsableArguments {
    @OptionGroup var options: ProjectOptions
    @OptionGroup var socket: SocketOption

    /// The project's name.
    func name() async throws -> String {
        try await DockerEndpoint.check(against: socket)
        return try Compose(options).name()
    }

    func run(
        _ verb: ProjectRequest.Verb,
        _ services: [String] = [],
        deletesVolumes: Bool = false,
        release: Int? = nil,
        asks: Bool = true
    ) async throws {
        try await DockerEndpoint.check(against: socket)
        let compose = try Compose(options)
        let isNamed = options.projectName != nil || compose.isOnlyNamed

        // As Compose does, it reads no file for -p, unless -f names one.
        let readsFile = deletesVolumes && (!isNamed || !options.file.isEmpty)
        let project = readsFile ? try compose.project() : nil
        var request = ProjectRequest(
            verb,
            project: try project?.name ?? compose.name()
        )
        (request.file, request.release) = (project?.file, release)
        request.folder = isNamed ? nil : compose.folder
        request.services = services
        request.deletesVolumes = deletesVolumes
        var engine = Deploy(request)
        let outcome = try await engine.run { step in
            do {
                switch step {
                case .ask(let request): return .answered(try await ask(request))
                case .watch:
                    return .watched(
                        try await socket.daemon().rollouts(
                            of: request.project,
                            isStartEnough: verb != .rollback
                        )
                    )
                case .confirm(let volumes):
                    let lines = volumes.map { "  \($0)" }
                    let text = ["These volumes will be deleted, with all their data:"] + lines
                    return confirm("deletion", text, asks: asks)
                case .agree(let risks): return confirm("rollback", risks, asks: asks)
                default: preconditionFailure("\(verb) has no step \(step)")
                }
            } catch  where !(error is APIClientError && step == .ask(request)) {
                return .failed(Deploy.Failure(error))
            }
        }
        try Self.show(outcome)
    }

    private func ask(_ request: ProjectRequest) async throws -> ProjectStatus {
        // A node takes its time to delete a large volume.
        let client = APIClient(
            socketPath: socket.daemon().client.socketPath,
            timeoutMilliseconds: request.phase == .delete ? 600_000 : 60_000
        )
        return try ProjectStatus(
            callBytes: try await LocalAPI(client: client, words: []).send(
                "POST",
                ["swarm", "projects"],
                body: request.callBytes
            ).body
        )
    }

    private func confirm(_ subject: String, _ lines: [String], asks: Bool) -> Deploy.Input {
        Console.tell(lines.joined(separator: "\n"))
        guard asks else { return .done }
        StandardStream.output.write("Continue? [y/N] ")
        let answer = readLine()?.filter { !$0.isWhitespace }.lowercased()
        if answer == nil { Console.tell("") }
        return answer == "y" || answer == "yes"
            ? .done
            : .failed(
                Deploy.Failure(.other, "the \(subject) was not confirmed; answer y, or add --yes")
            )
    }

    private static func show(_ outcome: Deploy.Outcome) throws {
        switch outcome {
        case .planned, .deployed: break
        case .refused(let reasons):
            for reason in reasons { Console.complain(reason) }
            throw CommandFailure(.failed, what: "", why: "nothing was changed")
        case .stopped(let why):
            Console.complain(why)
            throw CommandFailure(
                .failed,
                what: "",
                why: "it is not complete",
                advice: "correct the cause, and run it again"
            )
        case .unknown(let why):
            throw CommandFailure(
                .unreachable,
                what: "",
                why: "its result is unknown, since the swarm does not answer: \(why)",
                advice: "see 'waggle status', and run it again"
            )
        case .failed(let causes):
            let names = causes.keys.map(\.name).sorted()
            for line in causes.map({ "\($0.name): \($1)" }).sorted() { Console.complain(line) }
            throw CommandFailure(
                .failed,
                what: "",
                why: "\(names.joined(separator: ", ")) failed",
                advice: "see 'docker compose logs \(names.joined(separator: " "))'"
            )
        }
    }
}
