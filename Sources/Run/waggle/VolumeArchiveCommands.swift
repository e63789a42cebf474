import ArgumentParser
import Base
import HTTPAPI
import HTTPClient
import JSONWire
import LinuxSystem
import Terminal
import Waiting

extension VolumeCommand {
    struct Export: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Write a volume of any node to standard output, as a tar archive.",
            discussion: "Example: waggle volume export shop_backups > backups.tar"
        )
        @Argument(help: "Name of the volume.") var name: String
        @Option(help: "Node of the copy, if there are several.") var node = ""
        @Flag(help: "Go on although a container writes to it.") var live = false
        @OptionGroup var socket: SocketOption

        func run() async throws {
            if StandardStream.output.isTerminal {
                throw CommandFailure(
                    .usage,
                    what: "",
                    why: "an archive is no text",
                    advice: "add '> \(name).tar'"
                )
            }
            StandardStream.surviveClosedPipes()
            try await DockerEndpoint.check(against: socket)

            let daemon = socket.daemon(for: "volume", "export")
            let call = try await daemon.beginArchive(
                "GET",
                "export",
                ["name": name, "node": node, "live": "\(live)"]
            )
            let head = try await call.head()
            if head.status != 200 { _ = try await daemon.reply(of: call) }
            var progress = ArchiveProgress(
                total: head.header("Waggle-Volume-Bytes").flatMap { Int($0) }
            )
            defer { progress.end() }
            // `tar` stops reading at the archive's end, before the zeros and the checksum.
            var lost = (bytes: 0, error: SystemError?.none)
            do {
                while let part = try await call.next() {
                    var rest = part[...]
                    do throws(SystemError) { try StandardStream.output.write(&rest) } catch {
                        lost.error = error
                    }
                    lost.bytes += rest.count { $0 != 0 }
                    if let error = lost.error, !error.isBrokenPipe || lost.bytes > 64 {
                        throw CommandFailure(
                            .failed,
                            what: "",
                            why: "the archive is incomplete: \(error)"
                        )
                    }
                    progress.add(part.count)
                }
            } catch is HTTPClientError {
                throw CommandFailure(
                    .failed,
                    what: "",
                    why:
                        "the archive is incomplete, since the volume has changed or its node was lost",
                    advice: "delete the archive, and try again"
                )
            }
        }
    }

    struct Import: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Fill a volume from a tar archive on standard input, and set its home.",
            discussion: "Example: waggle volume import shop_db --node node2 < db.tar"
        )
        @Argument(help: "Name of the volume.") var name: String
        @Option(help: "Node that gets the data (default: its home, or else this node).") var node =
            ""
        @Flag(help: "Set the volume's data aside, in a new volume.") var replace = false
        @OptionGroup var socket: SocketOption

        func run() async throws {
            if StandardStream.isInputTerminal {
                throw CommandFailure(
                    .usage,
                    what: "",
                    why: "it needs an archive",
                    advice: "add '< \(name).tar'"
                )
            }
            try await DockerEndpoint.check(against: socket)

            let daemon = socket.daemon(for: "volume", "import")
            let query = ["name": name, "node": node, "replace": "\(replace)"]
            let call = try await daemon.beginArchive(
                "POST",
                "import",
                query,
                body: .streamed(length: nil)
            )
            // The daemon may refuse before the archive's end.
            Task { await Self.send(to: call) }
            let reply: JSONValue
            do { reply = try await daemon.reply(of: call) } catch let error as HTTPClientError {
                throw CommandFailure(
                    .failed,
                    what: "",
                    why: "lost the daemon: \(error)",
                    advice: "see 'waggle volume ls', and try again"
                )
            }
            for note in [String](reading: reply["notes"]) { Console.complain("note: \(note)") }
            Console.write("\(name) is on \(Table.cell(reply["node"]))")
        }

        private static func send(to call: HTTPCall) async {
            var progress = ArchiveProgress(total: nil)
            defer { progress.end() }
            do {
                while case let part = try await onThread({ try StandardStream.readInput(1 << 20) }),
                    !part.isEmpty
                {
                    try await call.write(part)
                    progress.add(part.count)
                }
                try await call.finish()
            } catch let error as SystemError {
                Console.complain("\(error)")
                call.close()
            } catch {
                // The reply says why.
            }
        }
    }
}

/// The bytes that have passed, on a terminal.
private struct ArchiveProgress {
    private let isShown = StandardStream.error.isTerminal
    private let total: Int?
    private var bytes = 0
    private var next = ContinuousClock.now

    init(total: Int?) { self.total = total }

    mutating func add(_ count: Int) {
        bytes += count
        guard isShown, next <= .now else { return }
        next = .now + .milliseconds(200)
        StandardStream.error.write(
            "\r\(bytes >> 20)\(total.map { " of \(max($0, bytes) >> 20)" } ?? "") MiB"
        )
    }

    func end() { if isShown, bytes > 0 { StandardStream.error.write("\r\u{1b}[K") } }
}

extension LocalAPI {
    fileprivate func beginArchive(
        _ method: String,
        _ route: String,
        _ query: [String: String],
        body: HTTPRequest.Body = .whole([])
    ) async throws -> HTTPCall {
        // For the usual messages if no daemon answers.
        _ = try await send("GET", ["status"])
        let request = APIRequest(
            method: method,
            path: WaggleRoute.prefix + ["swarm", "volumes", route],
            query: query.map { .init($0, $1) }
        )
        return try await HTTPClient(socketPath: client.socketPath).begin(
            HTTPRequest(method, request.target, body: body)
        )
    }

    /// Throws for an error response.
    fileprivate func reply(of call: HTTPCall) async throws -> JSONValue {
        var response = APIResponse(
            status: try await call.head().status,
            contentType: "application/json",
            body: []
        )
        while let part = try await call.next() { response.body += part }
        return try response.document(in: words)
    }
}
