import ArgumentParser
import Base
import FoundationEssentials
import HTTPAPI
import Names
import Terminal

struct QueryCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "query",
        abstract: "Query a DNS server, by default the one in /etc/resolv.conf.",
        usage:
            "waggle query [@ADDR[:PORT]] NAME [TYPE] [--from X] [--tcp] [--dnssec] [--short] [--json]",
        discussion: """
            It also takes dig's -x ADDRESS, -t TYPE, -p PORT, +short, +tcp, +dnssec and +noall +answer.

            Example:
              waggle query tasks.db --from web --short
            """
    )

    @Argument(help: ArgumentHelp("@ADDR[:PORT], NAME and TYPE, in any order.", valueName: "words"))
    var words: [String] = []
    @Option(name: .customShort("x"), help: .hidden) var reverse: String?
    @Option(name: .customShort("t"), help: .hidden) var type: String?
    @Option(name: .customShort("p"), help: .hidden) var port: UInt16?
    @Flag(help: "Use TCP.") var tcp = false
    @Flag(help: "Request DNSSEC signatures.") var dnssec = false
    @Flag(help: "Print only the answer's values.") var short = false
    @Option(help: Resolver.help) var from: String?
    @OptionGroup var json: JSONFlag
    @OptionGroup var socket: SocketOption

    private func target() throws(QueryTargetError) -> QueryTarget {
        try QueryTarget(words, reverse: reverse, type: type)
    }

    func validate() throws {
        do {
            _ = try target()
        } catch {
            throw ValidationError("\(error)")
        }
        if from != nil, port != nil || words.contains(where: { $0.hasPrefix("@") }) {
            throw ValidationError("give either --from or @ADDR")
        }
    }

    func run() async throws {
        let target = try target()
        guard let from else {
            let exchange =
                try target.server.map { (endpoint: $0, scope: target.scope) }
                ?? Self.systemServer()
            let server = SocketEndpoint(
                address: exchange.endpoint.address,
                port: port ?? exchange.endpoint.port
            )
            return try await ask(
                target,
                QueryExchange(server: server, scope: exchange.scope),
                shownAs: server
            )
        }
        let resolver = try await Resolver(from, at: socket.daemon(for: "query"))
        if let relay = resolver.relay {
            return try await relay.run {
                try await ask(target, QueryExchange(server: $0), shownAs: resolver.address)
            }
        }
        let flags = [
            ("--tcp", tcp), ("--dnssec", dnssec), ("--short", short), ("--json", json.json),
        ]
        let options = [("-x", reverse), ("-t", type)].flatMap { flag, value in
            value.map { [flag, $0] } ?? []
        }
        let own = try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
        let arguments =
            flags.filter(\.1).map(\.0) + options + ["--", "@\(resolver.address)"] + words
        throw resolver.run([own, "query"] + arguments, for: "query")
    }

    private func ask(
        _ target: QueryTarget,
        _ exchange: QueryExchange,
        shownAs server: SocketEndpoint
    ) async throws {
        let message = QueryMessage(
            id: .random(in: .min ... .max),
            name: target.name,
            type: target.type,
            dnssec: dnssec || target.options.contains(.dnssec)
        )
        do {
            var reply = try await exchange.ask(
                message,
                overTCP: tcp || target.options.contains(.tcp)
            )
            reply.server = server
            let style: QueryPrinter.Style =
                if json.json { .json } else if short || target.options.contains(.short) {
                    .short
                } else if target.options.contains(.noall) { .answers } else { .full }
            Console.write(try QueryPrinter.text(reply, to: message, style: style))
        } catch {
            throw CommandFailure(
                .failed,
                what: "query",
                why: "\(server): \(error)",
                advice: "check the server's address or try --tcp"
            )
        }
    }

    /// The first server in `/etc/resolv.conf`.
    private static func systemServer() throws -> (endpoint: SocketEndpoint, scope: InterfaceScope?)
    {
        let path = "/etc/resolv.conf"
        let text = Console.exists(path) ? try Console.text(path, bytesMax: 1 << 20) : ""
        let server = ResolvConf(text, own: nil).askedServers[0]
        return (server.endpoint, server.scope)
    }
}
