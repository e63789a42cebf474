import ArgumentParser
import Base
import HTTPAPI
import JSONWire
import Names
import Terminal

struct SandboxCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "sandbox",
        abstract: "Manage sandboxes: the DNS view and resolver of one container each.",
        subcommands: [Add.self, Remove.self, List.self]
    )

    func run() throws { throw ValidationError("add, rm or ls is missing") }

    struct Add: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "add",
            abstract: "Start a resolver in a network namespace or on an address.",
            discussion: """
                Example:
                  waggle sandbox add probe --listen 127.0.0.1:5300 --network lab.test
                """
        )

        @Argument(help: "Sandbox name.") var name: String?
        @Option(help: "Path of the network namespace.") var netns: String?
        @Option(help: "Use the network namespace of this process.") var pid: Int?
        @Option(help: ArgumentHelp("Listen on this address instead.", valueName: "addr:port"))
        var listen: String?
        @Option(
            parsing: .upToNextOption,
            help: ArgumentHelp("Networks, in lookup order.", valueName: "net")
        )
        var network: [String] = []
        @Option(
            parsing: .upToNextOption,
            help: ArgumentHelp("Upstream DNS servers of this sandbox.", valueName: "addr")
        )
        var upstream: [String] = []
        @Option(
            parsing: .upToNextOption,
            help: ArgumentHelp(
                "Further client networks allowed to use --listen.",
                valueName: "cidr"
            )
        )
        var allow: [String] = []
        @Flag(help: "Forward queries only to upstreams on its own networks.") var `internal` = false
        @Flag(help: "Redirect port 53 instead of binding it.") var redirect = false
        @Option(help: ArgumentHelp("resolv.conf to rewrite.", valueName: "file"))
        var resolvConf: String?
        @Option(help: ArgumentHelp("hosts file that gets --hostname.", valueName: "file"))
        var hosts: String?
        @Option(help: "Hostname of the container.") var hostname: String?
        @Option(
            parsing: .upToNextOption,
            help: ArgumentHelp("Addresses of --hostname in --hosts.", valueName: "addr")
        )
        var address: [String] = []
        @Option(help: ArgumentHelp("File that gets --hostname.", valueName: "file"))
        var hostnameFile: String?
        @Option(
            help: ArgumentHelp(
                "Root directory of the container for the files above.",
                valueName: "dir"
            )
        )
        var root: String?
        @OptionGroup var socket: SocketOption

        mutating func run() async throws {
            claimName()
            let request = try SandboxRequest(body)
            let daemon = socket.daemon(for: "sandbox", "add")
            try await daemon.add(to: "sandboxes", request.json.bytes)
            if case .listen(let place) = request.place, !place.address.isLoopback, allow.isEmpty {
                Console.complain(
                    "note: \(place) answers only this machine and its networks' subnets; --allow adds other clients"
                )
            }
        }

        /// Finds the name among the values of a list flag.
        ///
        /// A list flag takes all words up to the next flag, so `--network A NAME` reads as two
        /// networks. The name is the last upstream, block or address that does not parse,
        /// otherwise the last of several networks.
        mutating func claimName() {
            if name != nil { return }
            if let last = upstream.last, (try? UpstreamChoice(.string(last), path: "")) == nil {
                name = upstream.removeLast()
            } else if let last = allow.last, CIDR(last) == nil {
                name = allow.removeLast()
            } else if let last = address.last, IPAddress(last) == nil {
                name = address.removeLast()
            } else if network.count > 1 {
                name = network.removeLast()
            }
        }

        /// The request body that the flags describe.
        var body: JSONValue {
            var body: JSONValue = [:]
            body["name"] = name.map { .string($0) }
            body["netns"] = netns.map { .string(Console.absolute($0)) }
            body["pid"] = pid.map { .integer($0) }
            body["listen"] = listen.map { .string($0) }
            if !network.isEmpty { body["network"] = .strings(network) }
            if !upstream.isEmpty { body["upstream"] = .strings(upstream) }
            if !allow.isEmpty { body["allow"] = .strings(allow) }
            if `internal` { body["internal"] = true }
            if redirect { body["redirect"] = true }
            body["resolvConf"] = resolvConf.map { .string(Console.absolute($0)) }
            body["hosts"] = hosts.map { .string(Console.absolute($0)) }
            body["hostname"] = hostname.map { .string($0) }
            if !address.isEmpty { body["address"] = .strings(address) }
            body["hostnameFile"] = hostnameFile.map { .string(Console.absolute($0)) }
            body["root"] = root.map { .string(Console.absolute($0)) }
            return body
        }
    }

    struct Remove: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rm",
            abstract: "Remove a sandbox and its endpoints."
        )

        @Argument(help: "Sandbox name.") var name: String
        @OptionGroup var socket: SocketOption

        func run() async throws {
            _ = try await socket.daemon(for: "sandbox", "rm").send("DELETE", ["sandboxes", name])
        }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "ls",
            abstract: "List sandboxes."
        )

        @OptionGroup var json: JSONFlag
        @OptionGroup var socket: SocketOption

        func run() async throws {
            try await socket.daemon(for: "sandbox", "ls").show(["sandboxes"], asJSON: json.json) {
                Views.sandboxes($0)
            }
        }
    }
}
