import ArgumentParser
import HTTPAPI
import JSONWire
import LinuxSystem

struct ImportCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "import",
        abstract: "Take over the services of a swarm that Docker runs.",
        discussion: """
            'save' reads the old swarm's networks, secrets, configs and services, and changes nothing there. \
            'create' creates them in this node's swarm. Objects that already exist are not changed.
            """,
        subcommands: [Save.self, Create.self]
    )

    func run() throws { throw ValidationError("save or create is missing") }

    struct Save: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "save",
            abstract: "Save the specs of an old swarm to a file.",
            discussion:
                "Run it on a manager of the old swarm. Docker does not reveal the values of secrets."
        )

        @Argument(help: "File to create.") var file: String
        @Option(help: ArgumentHelp("Unix socket of the old swarm's manager.", valueName: "socket"))
        var from = "/run/docker.sock"

        func run() async throws {
            if Console.exists(file) {
                throw CommandFailure(
                    .usage,
                    what: "import save",
                    why: "\(file) exists already",
                    advice: "choose another file name"
                )
            }
            let old = LocalAPI(client: APIClient(socketPath: from), words: ["import", "save"])
            var lists: [SwarmSpecs.Kind: JSONValue] = [:]
            for kind in SwarmSpecs.Kind.allCases {
                lists[kind] = try await old.docker("GET", [kind.rawValue])
            }
            let specs = SwarmSpecs(lists)
            do throws(SystemError) {
                try DurableFile.replace(file, with: specs.json.bytes + [0x0a])
            } catch {
                throw CommandFailure(.failed, what: "import save", why: "\(error)")
            }
            let counts = SwarmSpecs.Kind.allCases.map { "\($0.rawValue) \(specs[$0].count)" }
            Console.write("\(file): " + counts.joined(separator: ", "))
        }
    }

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "create",
            abstract: "Create the networks, secrets, configs and services of a saved file here.",
            discussion: """
                Asks for the value of each secret, one line each. Values with several lines, and commands \
                without a terminal, need --secrets.
                """
        )

        private static let fileBytesMax = 256 << 20
        /// A service has about a hundred.
        private static let valuesMax = 4_000_000

        @Argument(help: "File written by 'waggle import save'.") var file: String
        @Option(
            help: ArgumentHelp(
                "Directory with one file per secret, named after it.",
                valueName: "folder"
            )
        )
        var secrets: String?
        @OptionGroup var socket: SocketOption

        func run() async throws {
            let specs: SwarmSpecs
            do {
                let bytes = try Console.read(file, bytesMax: Self.fileBytesMax)
                let limits = JSONLimits(
                    bytesMax: bytes.count,
                    depthMax: 64,
                    valueCountMax: Self.valuesMax
                )
                specs = try SwarmSpecs(file: try JSONValue(parsing: bytes, limits: limits))
            } catch let failure as CommandFailure {
                throw failure
            } catch {
                throw CommandFailure(
                    .usage,
                    what: "import create",
                    why: "\(file): \(error)",
                    advice: "use a file written by 'waggle import save'"
                )
            }
            let here = socket.daemon(for: "import", "create")
            try await SwarmCreation(here, secretFolder: secrets).create(specs)
        }
    }
}

extension LocalAPI {
    /// Sends a request of the Docker Engine API, in the daemon's own version of it.
    func docker(
        _ method: String,
        _ path: [String],
        _ body: JSONValue? = nil
    ) async throws -> JSONValue {
        let request = APIRequest(method: method, path: path, query: [], body: body?.bytes ?? [])
        let response = try await client.send(request)
        if let failure = CommandFailure(response, in: words) { throw failure }
        let limits = JSONLimits(bytesMax: response.body.count, depthMax: 64, valueCountMax: .max)
        return try JSONValue(parsing: response.body, limits: limits)
    }
}
