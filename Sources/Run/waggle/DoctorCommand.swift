import ArgumentParser
import HTTPAPI
import JSONWire
import Terminal

struct DoctorCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "doctor",
        abstract: "Find faults of this node, and on a manager those of the whole swarm.",
        discussion: "It changes nothing, and exits with 1 if it finds a fault."
    )

    @OptionGroup var json: JSONFlag
    @OptionGroup var socket: SocketOption

    func run() async throws {
        let daemon = socket.daemon(for: "doctor")
        let response = try await daemon.send("GET", ["swarm", "doctor"])
        try daemon.print(response, asJSON: json.json, human: Views.doctor)
        let count = try JSONValue(parsing: response.body)["findings"]?.arrayValue?.count ?? 0
        if count > 0 {
            throw CommandFailure(
                .failed,
                what: "doctor",
                why: count == 1 ? "1 fault" : "\(count) faults"
            )
        }
    }
}
