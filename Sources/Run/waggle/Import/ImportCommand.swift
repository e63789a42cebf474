import ArgumentParser
import Base
import HTTPAPI
import JSONWire
import Terminal

struct ImportCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "import",
        abstract: "Take the services of Docker's swarm to Waggle's, or back.",
        discussion: """
            'save' reads the old swarm, and changes nothing there. 'create' creates its networks, secrets, \
            configs and services in this node's swarm. Objects that already exist are not changed. To \
            move the same machines to Waggle, use 'waggle setup --import' in place of 'create'. Both also \
            work in the other direction: save Waggle's swarm, and create it with --socket at Docker's.
            """,
        subcommands: [Save.self, Create.self]
    )

    func run() throws { throw ValidationError("save or create is missing") }

    struct Save: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "save",
            abstract: "Save an old swarm to a file, and list what will not carry over.",
            discussion: """
                Run it on a manager of the old swarm. With --key-file, as root, the file is encrypted and \
                also has the secrets and registry passwords from dockerd's own directory.
                """
        )

        @Argument(help: "File to create.") var file: String
        @Option(
            help: ArgumentHelp(
                "File with the key to encrypt with; create one with '(umask 077; head -c 32 /dev/urandom > FILE)'.",
                valueName: "file"
            )
        )
        var keyFile: String?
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
            let target = try ImportFile(file, keyFile: keyFile, isNew: true, for: "import save")
            let old = LocalAPI(client: APIClient(socketPath: from), words: ["import", "save"])
            let (saved, consequences) = try await DockerSwarmReader(api: old).read(
                withCredentials: keyFile != nil
            )
            try target.write(saved)
            for consequence in consequences {
                Console.complain(
                    consequence.name == nil ? consequence.text.printable() : consequence.line
                )
            }
            let engine = LocalDockerd(
                api: old,
                info: try await old.docker("GET", ["info"]).fields()
            )
            if await old.isWaggle {
                for note in try engine.swarmModeNotes() { Console.complain(note.line) }
                Console.complain(
                    "Before you stop the tasks, run 'waggle setup --undo --check' on each node: Docker's swarm mode refuses live-restore and the firewall backend nftables."
                )
                return Console.write("\(file): \(saved.counts)")
            }
            for lost in (try? engine.lostGuards()) ?? [] { Console.complain(lost.line) }
            Console.complain(
                "Not carried over in any case: ids, virtual IPs and the history of tasks."
            )
            Console.write("\(file): \(saved.counts)")
            guard let keyFile else { return }
            do throws(CommandFailure) { _ = try SetupPlan.setup() } catch {
                Console.complain(
                    "This machine cannot move yet: \(error.why); \(error.advice ?? "see 'waggle setup --check'")"
                )
            }
            Console.write(
                "\nRun 'waggle setup --check' on each node. During the move, all have to reach TCP port \(RollCall.port) of this one."
            )
            Console.write("\nTo move, run these as root, in this order; all wait for the last one:")
            for (hostname, line) in saved.commands(file: file, keyFile: keyFile) {
                Console.write("    \(line)    # on \(hostname)")
            }
        }
    }

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "create",
            abstract: "Create the networks, secrets, configs and services of a saved file here.",
            discussion: """
                Nodes get their labels by their hostnames, now or when they join. A task with a volume or \
                bind mount waits for its old node. The command asks for the value of each secret that the \
                file lacks; values with several lines, and commands without a terminal, need --secrets.
                """
        )

        @Argument(help: "File written by 'waggle import save'.") var file: String
        @OptionGroup var options: ImportOptions
        @OptionGroup var socket: SocketOption

        func run() async throws {
            let saved = try ImportFile(file, keyFile: options.keyFile, for: "import create").read()
            let here = socket.daemon(for: "import", "create")
            let refused =
                try await here.isWaggle
                ? SwarmCreation(saved, secrets: options.secrets, at: here).create()
                : WayOut(saved, at: here).create(secrets: options.secrets)
            if refused.isEmpty { return }
            throw CommandFailure(
                .failed,
                what: "",
                why: "\(refused.count) of them could not be created",
                advice: "change the file or the swarm and run the command again"
            )
        }
    }
}

/// The flags that `waggle import create` and `waggle setup --import` share.
struct ImportOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp("File with the key that the swarm was saved with.", valueName: "file")
    )
    var keyFile: String?
    @Option(
        help: ArgumentHelp(
            "Directory with one file per secret, named after it.",
            valueName: "folder"
        )
    )
    var secrets: String?
}

extension LocalAPI {
    /// Whether Waggle answers, and not dockerd.
    var isWaggle: Bool {
        get async {
            (try? await client.send(APIRequest(method: "GET", path: ["_ping"])))?.header("Server")?
                .hasPrefix("Waggle/") == true
        }
    }

    /// Sends a request of the Docker Engine API, in the daemon's own version of it.
    @discardableResult
    func docker(
        _ method: String,
        _ path: [String],
        _ body: JSONValue? = nil,
        query: [APIRequest.Parameter] = []
    ) async throws -> JSONValue {
        let request = APIRequest(method: method, path: path, query: query, body: body?.bytes ?? [])
        return try await client.send(request).document(in: words)
    }
}

extension APIResponse {
    /// The JSON of the body; null without one.
    ///
    /// Throws: `CommandFailure` with the daemon's message, for the command with these words.
    func document(in words: [String]) throws -> JSONValue {
        if var failure = CommandFailure(self, in: words) {
            failure.advice = nil
            throw failure
        }
        if body.isEmpty { return .null }
        let limits = JSONLimits(bytesMax: body.count, depthMax: 64, valueCountMax: .max)
        return try JSONValue(parsing: body, limits: limits)
    }
}
