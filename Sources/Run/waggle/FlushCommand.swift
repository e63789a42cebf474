import ArgumentParser
import Base
import HTTPAPI
import JSONWire
import Terminal

struct FlushCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "flush",
        abstract: "Flush cached upstream replies, for all names or for one domain.",
        discussion: "Local names are never cached. SIGHUP flushes the whole cache, too."
    )

    @Argument(help: "Domain to flush; the whole cache by default.") var name: String?
    @OptionGroup var json: JSONFlag
    @OptionGroup var socket: SocketOption

    func validate() throws {
        guard let name else { return }
        do {
            _ = try DomainName(typed: name)
        } catch {
            throw ValidationError("\(name) is not a domain name: \(error)")
        }
    }

    func run() async throws {
        let daemon = socket.daemon(for: "flush")
        let body: JSONValue = name.map { ["name": .string($0)] } ?? [:]
        let response = try await daemon.send("POST", ["flush"], body: body.bytes)
        try daemon.print(response, asJSON: json.json) { document in
            "\(Table.cell(document["flushed"])) flushed"
        }
    }
}
