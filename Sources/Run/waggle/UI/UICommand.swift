import ArgumentParser
import Base
import HTTPAPI
import LinuxSystem
import Terminal

struct UICommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "ui",
        abstract: "Serve a live, read-only page of the swarm on 127.0.0.1.",
        discussion: "Run it on a manager. From another machine: ssh -L PORT:127.0.0.1:PORT NODE."
    )

    @Option(help: "Port to listen on; 0 for any free one.") var port: UInt16 = 0
    @Flag(help: "Show the last log lines of services, which may hold secrets.") var logs = false
    @OptionGroup var socket: SocketOption

    func run() async throws {
        let daemon = socket.daemon(for: "ui")
        _ = try await daemon.send("GET", ["swarm", "overview"])
        let token = KernelRandom.bytes(16).hexadecimal()
        let client = APIClient(socketPath: daemon.client.socketPath, timeoutMilliseconds: 10_000)
        let page = Page(token: token, daemon: client, showsLogs: logs)
        let address = SocketEndpoint(address: .v4(IPv4Address(127, 0, 0, 1)), port: port)
        var limits = APILimits()
        limits.bodyBytesMax = 0
        let server: APIServer
        do {
            server = try await APIServer.bind(
                [APIListener(.tcp(address), handler: page.answer)],
                limits: limits
            )
        } catch {
            throw CommandFailure(
                .failed,
                what: "ui",
                why: "\(error)",
                advice: "choose another --port"
            )
        }
        StandardStream.output.write("http://\(server.addresses[0])/\(token)/\n")
        await server.run()
    }
}
