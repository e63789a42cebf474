import ArgumentParser
import HTTPAPI
import JSONWire
import Terminal

/// The `--socket` flag of all commands that call the daemon.
struct SocketOption: ParsableArguments {
    @Option(help: "Unix socket of the daemon (or \(APISocketPath.variable)).")
    var socket: String?

    /// The daemon at this socket.
    func daemon(for words: String...) -> LocalAPI {
        let path = APISocketPath.forCommand(
            flag: socket,
            environment: Console.environment,
            isRoot: Console.isRoot,
            exists: Console.exists,
            // Members of the socket's group need not be able to read the file.
            configured: { try? SystemConfiguration.read()["api"]?["socket"]?.stringValue }
        )
        return LocalAPI(client: APIClient(socketPath: path), words: words)
    }
}

/// Client of the daemon's local API for one command.
struct LocalAPI {
    let client: APIClient
    /// The command's words, for error messages.
    let words: [String]

    /// Sends a request under `/waggle/v1`.
    ///
    /// Throws: `APIClientError` without a response, `CommandFailure` for an error response.
    func send(
        _ method: String,
        _ path: [String],
        query: [APIRequest.Parameter] = [],
        body: [UInt8] = []
    ) async throws -> APIResponse {
        let response = try await client.send(
            APIRequest(
                method: method,
                path: WaggleRoute.prefix + path,
                query: query,
                body: body
            )
        )
        if let failure = CommandFailure(response, in: words) { throw failure }
        return response
    }

    /// Sends a change, and prints the daemon's notes about its effect.
    @discardableResult
    func change(_ method: String, _ path: [String]) async throws -> APIResponse {
        Self.printingNotes(of: try await send(method, path))
    }

    /// Adds something, or replaces what has its name or id, and prints the daemon's notes.
    @discardableResult
    func add(to collection: String, _ body: [UInt8]) async throws -> APIResponse {
        let response = try await client.send(
            APIRequest(
                method: "POST",
                path: WaggleRoute.prefix + [collection],
                query: [APIRequest.Parameter("replace", "true")],
                body: body
            )
        )
        if let failure = CommandFailure(response, in: words) { throw failure }
        return Self.printingNotes(of: response)
    }

    private static func printingNotes(of response: APIResponse) -> APIResponse {
        for note in response.notes { Console.complain("note: \(note)") }
        return response
    }

    /// GETs a document and prints it: unchanged with `--json`, otherwise formatted by `human`.
    func show(
        _ path: [String],
        query: [APIRequest.Parameter] = [],
        asJSON: Bool,
        human: (JSONValue) -> String
    ) async throws {
        let response = try await send("GET", path, query: query)
        try print(response, asJSON: asJSON, human: human)
    }

    /// Prints the document of a response, if it has one.
    func print(
        _ response: APIResponse,
        asJSON: Bool,
        human: (JSONValue) -> String
    ) throws {
        if asJSON {
            Console.write(json: String(decoding: response.body, as: UTF8.self).trimmingLineEnds)
            return
        }
        let limits = JSONLimits(
            bytesMax: response.body.count,
            depthMax: 32,
            valueCountMax: .max
        )
        do {
            let text = human(try JSONValue(parsing: response.body, limits: limits))
            if !text.isEmpty { Console.write(text) }
        } catch {
            throw CommandFailure(
                .failed,
                what: words.joined(separator: " "),
                why: "the daemon's response is not JSON: \(error)",
                advice: "check that the command and the daemon have the same version"
            )
        }
    }
}

extension String {
    fileprivate var trimmingLineEnds: String {
        var text = self
        while text.last?.isNewline == true { text.removeLast() }
        return text
    }
}
