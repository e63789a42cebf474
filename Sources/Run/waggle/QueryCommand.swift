import ArgumentParser
import Base
import FoundationEssentials
import HTTPAPI
import Names

struct QueryCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "query",
        abstract: "Query a DNS server, by default the one in /etc/resolv.conf.",
        usage:
            "waggle query [@ADDR[:PORT]] NAME [TYPE] [--from X] [--tcp] [--dnssec] [--short] [--json]"
    )

    @Argument(
        help: ArgumentHelp("@ADDR[:PORT], NAME and TYPE, in that order.", valueName: "words")
    )
    var words: [String]
    @Flag(help: "Use TCP.") var tcp = false
    @Flag(help: "Request DNSSEC signatures.") var dnssec = false
    @Flag(help: "Print only the answer's values.") var short = false
    @Option(help: Resolver.help) var from: String?
    @OptionGroup var json: JSONFlag
    @OptionGroup var socket: SocketOption

    func validate() throws {
        do {
            _ = try QueryTarget(words)
        } catch {
            throw ValidationError("\(error)")
        }
        if from != nil, words.contains(where: { $0.hasPrefix("@") }) {
            throw ValidationError("give either --from or @ADDR")
        }
    }

    func run() async throws {
        if let from {
            let resolver = try await Resolver(from, at: socket.daemon(for: "query"))
            let flags = [
                ("--tcp", tcp), ("--dnssec", dnssec), ("--short", short), ("--json", json.json),
            ]
            let own = try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
            let arguments = flags.filter(\.1).map(\.0) + ["--", "@\(resolver.address)"] + words
            throw resolver.run([own, "query"] + arguments, for: "query")
        }
        let target = try QueryTarget(words)
        let exchange =
            if let server = target.server {
                QueryExchange(server: server, scope: target.scope)
            } else { Self.systemExchange() }
        let message = QueryMessage(
            id: .random(in: .min ... .max),
            name: target.name,
            type: target.type,
            dnssec: dnssec
        )
        do {
            let reply = try await exchange.ask(message, overTCP: tcp)
            let style: QueryPrinter.Style = json.json ? .json : short ? .short : .full
            Console.write(try QueryPrinter.text(reply, to: message, style: style))
        } catch {
            throw CommandFailure(
                .failed,
                what: "query",
                why: "\(exchange.server): \(error)",
                advice: "check the server's address or try --tcp"
            )
        }
    }

    /// An exchange with the first server in `/etc/resolv.conf`.
    private static func systemExchange() -> QueryExchange {
        let file = FileManager.default.contents(atPath: "/etc/resolv.conf")
        let text = file.map { SavedText.text(Array($0)) } ?? ""
        let server = ResolvConf(text, own: nil).askedServers[0]
        return QueryExchange(server: server.endpoint, scope: server.scope)
    }
}
