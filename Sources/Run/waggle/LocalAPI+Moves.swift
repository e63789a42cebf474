import Base
import HTTPAPI
import HTTPClient
import JSONWire
import Terminal

extension LocalAPI {
    private static let lineBytesMax = 1 << 20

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
            let call = try await HTTPClient(socketPath: client.socketPath).begin(
                HTTPRequest("POST", request.target, body: .whole(body))
            )
            let status = try await call.head().status
            var bytes: [UInt8] = []
            while let part = try await call.next() {
                bytes += part
                while status == 200, let end = bytes.firstIndex(of: 0x0a) {
                    try show(progress: try JSONValue(parsing: Array(bytes[..<end])))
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
