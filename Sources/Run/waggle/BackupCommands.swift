import ArgumentParser
import FoundationEssentials
import HTTPAPI
import JSONWire
import RaftNode
import Terminal

/// The `--key-file` flag of `backup` and `restore`.
struct BackupKeyOption: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "File with the backup's key; - reads stdin.",
            valueName: "file"
        )
    )
    var keyFile: String

    /// Decrypts a backup, and checks all of its records.
    static func read(_ file: String, key: [UInt8]?) throws -> [UInt8] {
        let source = try BackupStream.source(
            file,
            key: key
        )
        var bytes: [UInt8] = []
        try JournalBackup.read(
            next: { count in
                let part = try source.next(count)
                bytes += part
                return part
            },
            each: { _ in }
        )
        return bytes
    }
}

struct BackupCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup",
        abstract: "Write an encrypted backup of the swarm.",
        discussion: """
            Run it on any manager, while the swarm keeps working. The file has the swarm's state and \
            this manager's identity, which is all that 'waggle restore' needs. It does not have images \
            or volumes. Create the key once, with '(umask 077; head -c 32 /dev/urandom > FILE)', and keep it \
            apart from the backup.
            """
    )

    @Argument(help: "Backup file to create; with --keep, a directory.") var file: String
    @Option(
        help: ArgumentHelp(
            "Add a backup to the directory, check it, and keep this many of this node's.",
            valueName: "count"
        )
    )
    var keep: Int?
    @OptionGroup var key: BackupKeyOption
    @OptionGroup var socket: SocketOption

    func validate() throws {
        if keep ?? 1 < 1 { throw ValidationError("--keep must be at least 1") }
    }

    func run() async throws {
        let secret = try JournalCopies.run(as: "backup", file, keyFile: key.keyFile) {
            try JournalCopies.key(key.keyFile)
        }
        let series =
            keep == nil ? nil : try await BackupSeries(in: file, of: socket.daemon(for: "backup"))
        let file = series?.next ?? file
        if FileManager.default.fileExists(atPath: file) {
            throw CommandFailure(
                .failed,
                what: "backup",
                why: "\(file) already exists",
                advice: "choose another name, or name a directory and add --keep"
            )
        }
        let response = try await socket.daemon(for: "backup").withLongTimeout.send(
            "GET",
            ["swarm", "backup"]
        )
        let bytes = response.body
        try JournalCopies.run(as: "backup", file, keyFile: key.keyFile) {
            try BackupStream.write(file, key: secret) { put in
                for start in stride(from: 0, to: bytes.count, by: 1 << 20) {
                    try put(Array(bytes[start..<min(start + (1 << 20), bytes.count)]))
                }
            }
        }
        if let warning = response.header("Warning") {
            Console.complain("waggle: backup: \(warning)")
        }
        Console.write("\(file): \(bytes.count) bytes, encrypted")
        guard let series, let keep else { return }
        try JournalCopies.run(as: "backup", file, keyFile: key.keyFile) {
            _ = try BackupKeyOption.read(file, key: secret)
        }
        try series.prune(keeping: keep) { (try? BackupKeyOption.read($0, key: secret)) != nil }
    }
}

struct RestoreCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore",
        abstract: "Start the swarm in a backup on this node, as its only manager.",
        discussion: """
            The daemon has to run and must not be in a swarm. This node takes the place of the manager \
            that made the backup, and all other managers become workers. Do not restore while a \
            majority of the old managers runs: that makes two swarms.
            """
    )

    @Argument(help: "File written by 'waggle backup'.") var file: String
    @OptionGroup var key: BackupKeyOption
    @Option(
        help: ArgumentHelp(
            "Address that other nodes use; by default the old one if this machine has it.",
            valueName: "addr[:port]"
        )
    )
    var advertiseAddr = ""
    @Option(help: ArgumentHelp("Address to listen on.", valueName: "addr[:port]"))
    var listenAddr = ""
    @Option(help: ArgumentHelp("Address for the containers' traffic.", valueName: "addr"))
    var dataPathAddr = ""
    @OptionGroup var socket: SocketOption

    func run() async throws {
        let bytes = try JournalCopies.run(as: "restore", file, keyFile: key.keyFile) {
            // Checked here, so that an error names the file.
            try BackupKeyOption.read(file, key: try JournalCopies.key(key.keyFile, isNew: false))
        }
        let query = [
            ("advertise", advertiseAddr), ("listen", listenAddr), ("dataPath", dataPathAddr),
        ]
        .map { APIRequest.Parameter($0, $1) }
        let daemon = socket.daemon(for: "restore").withLongTimeout
        let response = try await daemon.send(
            "POST",
            ["swarm", "restore"],
            query: query,
            body: bytes
        )
        try daemon.print(response, asJSON: false) { Self.text($0) }
    }

    private static func text(_ swarm: JSONValue) -> String {
        let address = swarm["address"]?.stringValue ?? ""
        let lock =
            swarm["locked"]?.boolValue == true
            ? "\n\nThe swarm has autolock on. Keep the key that 'docker swarm unlock-key' prints."
            : ""
        return """
            Swarm restored: this node (\(swarm["node"]?.stringValue ?? "")) is its only manager, at \(address).

            If the other nodes did not know a manager at this address, run this on each of them:

                waggle reconnect \(address)

            A node that joined after the backup has to run 'docker swarm leave --force', and then:

                docker swarm join --token \(swarm["workerToken"]?.stringValue ?? "") \(address)

            Then add managers with 'docker node promote'.\(lock)
            """
    }
}

struct ReconnectCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "reconnect",
        abstract: "Tell this node the new address of its swarm's manager.",
        discussion: """
            Use it after 'waggle restore' or 'docker swarm init --force-new-cluster' at another address. \
            The node keeps its id and its containers, and accepts only a manager of its own swarm.
            """
    )

    @Argument(help: ArgumentHelp("Address of a manager.", valueName: "host[:port]")) var manager:
        String
    @OptionGroup var socket: SocketOption

    func run() async throws {
        let query = [APIRequest.Parameter("manager", manager)]
        _ = try await socket.daemon(for: "reconnect").send(
            "POST",
            ["swarm", "reconnect"],
            query: query
        )
        Console.write("This node is connected to its swarm.")
    }
}

extension LocalAPI {
    /// The same client with time for a large state.
    fileprivate var withLongTimeout: LocalAPI {
        LocalAPI(
            client: APIClient(socketPath: client.socketPath, timeoutMilliseconds: 600_000),
            words: words
        )
    }
}
