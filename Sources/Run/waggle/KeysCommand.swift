import ArgumentParser
import Base
import HTTPAPI
import JSONWire
import LinuxSystem
import Terminal

struct KeysCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "keys",
        abstract: "Manage gossip encryption keys: the primary key encrypts, every key decrypts.",
        discussion: """
            To rotate keys without interruption, add the new key on every node, then use it on \
            every node, then remove the old key on every node.
            """,
        subcommands: [List.self, Add.self, Use.self, Remove.self]
    )

    func run() throws { throw ValidationError("ls, add, use or rm is missing") }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "ls",
            abstract: "List key fingerprints."
        )

        @OptionGroup var json: JSONFlag
        @OptionGroup var socket: SocketOption

        func run() async throws {
            try await socket.daemon(for: "keys", "ls").show(["keys"], asJSON: json.json) {
                Views.keys($0)
            }
        }
    }

    struct Add: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "add",
            abstract: "Add a key for decryption; the first key added also encrypts."
        )

        @Argument(
            help: ArgumentHelp(
                "File with the key in base64; stdin by default.",
                valueName: "file"
            )
        )
        var file: String?
        @OptionGroup var socket: SocketOption

        func run() async throws {
            let text = try KeyText.read(
                file,
                for: "keys add",
                "a file with 16, 24 or 32 bytes in base64"
            )
            let body: JSONValue = ["key": .string(text)]
            let daemon = socket.daemon(for: "keys", "add")
            let response = try await daemon.send("POST", ["keys"], body: body.bytes)
            try daemon.print(response, asJSON: false) { Table.cell($0["fingerprint"]) }
        }
    }

    struct Use: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "use",
            abstract: "Make a key the primary key."
        )

        @Argument(help: "Fingerprint of the key.") var fingerprint: String
        @OptionGroup var socket: SocketOption

        func run() async throws {
            _ = try await socket.daemon(for: "keys", "use").send(
                "POST",
                ["keys", fingerprint, "use"]
            )
        }
    }

    struct Remove: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "rm",
            abstract: "Remove a key that is not the primary key."
        )

        @Argument(help: "Fingerprint of the key.") var fingerprint: String
        @OptionGroup var socket: SocketOption

        func run() async throws {
            _ = try await socket.daemon(for: "keys", "rm").send("DELETE", ["keys", fingerprint])
        }
    }
}

/// Reads a key from a file or stdin, which other users cannot see as they see an argument.
enum KeyText {
    private static let bytesMax = 4096

    static func read(_ file: String?, for command: String, _ wanted: String) throws -> String {
        let text: String
        do {
            if let file, file != "-" {
                text = try SavedText.text(TextFile.bytes(path: file, bytesMax: bytesMax))
            } else {
                text = try SavedText.text(TextFile.standardInput(bytesMax: bytesMax))
            }
        } catch {
            throw CommandFailure(
                .usage,
                what: command,
                why: "\(file ?? "standard input"): \(error)",
                advice: "specify \(wanted)"
            )
        }
        return String(text.filter { !$0.isWhitespace })
    }
}
