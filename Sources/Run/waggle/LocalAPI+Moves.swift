import Base
import HTTPAPI
import HTTPClient
import JSONWire
import Terminal

extension LocalAPI {
    private static let lineBytesMax = 1 << 20

    /// Passes on each line of a stream of JSON, until that ends.
    ///
    /// Throws: `HTTPClientError` if it breaks, `CommandFailure` for an error response.
    func follow(
        _ request: APIRequest,
        body: [UInt8] = [],
        _ take: (JSONValue) throws -> Void
    ) async throws {
        let call = try await HTTPClient(socketPath: client.socketPath).begin(
            HTTPRequest(request.method, request.target, body: .whole(body))
        )
        let status = try await call.head().status
        var bytes: [UInt8] = []
        while let part = try await call.next() {
            bytes += part
            if status == 200, let end = bytes.lastIndex(of: 0x0a) {
                for line in bytes[..<end].split(separator: 0x0a) {
                    try take(try JSONValue(parsing: Array(line)))
                }
                bytes.removeSubrange(...end)
            }
            if bytes.count > Self.lineBytesMax {
                throw HTTPClientError.tooLarge(bytesMax: Self.lineBytesMax)
            }
        }
        if let failure = CommandFailure(
            APIResponse(status: status, contentType: "application/json", body: bytes),
            in: words
        ) {
            throw failure
        }
    }

    /// Begins a move at a route below `/swarm`, and prints its progress until it ends.
    func followMove(
        _ path: [String],
        query: [APIRequest.Parameter] = [],
        body: [UInt8] = [],
        of subject: String
    ) async throws {
        let request = APIRequest(
            method: "POST",
            path: WaggleRoute.prefix + ["swarm"] + path,
            query: query
        )
        do {
            try await follow(request, body: body) { try show(progress: $0) }
        } catch let error as HTTPClientError {
            throw CommandFailure(
                .failed,
                what: words.joined(separator: " "),
                why: "lost the daemon: \(error)",
                advice: "'waggle volume ls' shows where \(subject) is"
            )
        }
    }

    private func show(progress line: JSONValue) throws {
        if let error = line["error"]?.stringValue {
            throw CommandFailure(
                .failed,
                what: words.joined(separator: " "),
                why: error.printable(keepsLayout: true)
            )
        }
        // Not buffered, so that a pipe or a file shows the progress too.
        Console.tell(Table.cell(line["status"]))
    }
}
