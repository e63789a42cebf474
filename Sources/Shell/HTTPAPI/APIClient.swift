package import HTTPClient

/// Client of the daemon's unix socket; uses one connection per request.
package struct APIClient: Sendable {
    /// Maximum response size; the records of a million names fit.
    private static let bodyBytesMax = 1 << 30

    package let socketPath: String
    /// Timeout of the whole exchange.
    package let timeoutMilliseconds: Int64

    package init(socketPath: String, timeoutMilliseconds: Int64 = 60_000) {
        self.socketPath = socketPath
        self.timeoutMilliseconds = timeoutMilliseconds
    }

    /// Sends the request and waits for the complete response.
    ///
    /// Throws: `APIClientError`: `.unreachable` when no daemon answers on the socket, `.broken`
    /// when the exchange ends early, `.timeout` when it takes too long.
    package func send(_ request: APIRequest) async throws(APIClientError) -> APIResponse {
        var limits = HTTPClient.Limits()
        limits.bodyBytesMax = Self.bodyBytesMax
        let headers =
            request.method == "GET" ? [] : [HTTPHeader("Content-Type", "application/json")]
        let reply: HTTPReply
        do {
            reply = try await HTTPClient(socketPath: socketPath, limits: limits).send(
                HTTPRequest(
                    request.method,
                    request.target,
                    headers: headers + request.headers.map { HTTPHeader($0.name, $0.value) },
                    body: .whole(request.body)
                ),
                timeoutMilliseconds: timeoutMilliseconds
            )
        } catch { throw APIClientError(error) }
        return APIResponse(
            status: reply.status,
            contentType: reply.head.header("Content-Type") ?? "",
            headers: reply.head.headers.map { APIResponse.Header($0.name, $0.value) },
            body: reply.body
        )
    }
}

/// Reason for a missing response.
package enum APIClientError: Error, Hashable, Sendable, CustomStringConvertible {
    case unreachable(path: String, ConnectFailure)
    case broken(cause: String)
    case timeout(milliseconds: Int64)
    case tooLarge(bytesMax: Int)

    fileprivate init(_ error: HTTPClientError) {
        switch error {
        case .unreachable(let path, let cause): self = .unreachable(path: path, cause)
        case .broken(let cause): self = .broken(cause: cause)
        case .timeout(let milliseconds): self = .timeout(milliseconds: milliseconds)
        case .tooLarge(let bytesMax): self = .tooLarge(bytesMax: bytesMax)
        case .cancelled: self = .broken(cause: "\(error)")
        }
    }

    package var description: String {
        switch self {
        case .unreachable(let path, let cause): "no daemon answers at \(path) (\(cause))"
        case .broken(let cause): "the daemon closed the connection early (\(cause))"
        case .timeout(let milliseconds): "the daemon timed out after \(milliseconds / 1000) s"
        case .tooLarge(let bytesMax): "the response is larger than \(bytesMax) bytes"
        }
    }
}
