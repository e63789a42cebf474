import NIOHTTP1

/// A header of a request or reply.
package struct HTTPHeader: Hashable, Sendable {
    package var name: String
    package var value: String

    package init(_ name: String, _ value: String) {
        self.name = name
        self.value = value
    }
}

/// One request to a server on a unix socket.
package struct HTTPRequest: Hashable, Sendable {
    /// How the server learns where the body ends.
    package enum Body: Hashable, Sendable {
        case whole([UInt8])
        /// The parts follow by `HTTPCall.write`, until `HTTPCall.finish`; in chunks if their
        /// length is unknown.
        case streamed(length: Int?)
    }

    package var method: String
    /// The path and query, percent-encoded.
    package var target: String
    /// Without Host, Connection, and the headers that describe the body's length.
    package var headers: [HTTPHeader]
    package var body: Body

    package init(
        _ method: String,
        _ target: String,
        headers: [HTTPHeader] = [],
        body: Body = .whole([])
    ) {
        self.method = method
        self.target = target
        self.headers = headers
        self.body = body
    }
}

/// The status and headers of a reply.
package struct HTTPReplyHead: Hashable, Sendable {
    package let status: Int
    package let headers: [HTTPHeader]

    package init(status: Int, headers: [HTTPHeader]) {
        self.status = status
        self.headers = headers
    }

    init(_ head: HTTPResponseHead) {
        status = Int(head.status.code)
        headers = head.headers.map { HTTPHeader($0.name, $0.value) }
    }

    /// The first header with this name, in any case.
    package func header(_ name: String) -> String? {
        headers.first { $0.name.lowercased() == name.lowercased() }?.value
    }
}

/// A complete reply.
package struct HTTPReply: Hashable, Sendable {
    package let head: HTTPReplyHead
    package let body: [UInt8]

    package var status: Int { head.status }

    package init(head: HTTPReplyHead, body: [UInt8]) {
        self.head = head
        self.body = body
    }
}

/// Why an exchange ended early.
package enum HTTPClientError: Error, Hashable, Sendable, CustomStringConvertible {
    /// Nothing answers on the socket.
    case unreachable(path: String, cause: ConnectFailure)
    case broken(cause: String)
    case timeout(milliseconds: Int64)
    case tooLarge(bytesMax: Int)
    /// The caller's task was cancelled.
    case cancelled

    package var description: String {
        switch self {
        case .unreachable(let path, let cause): "nothing answers at \(path) (\(cause))"
        case .broken(let cause): "the connection was closed early (\(cause))"
        case .timeout(let milliseconds): "timeout after \(milliseconds) ms"
        case .tooLarge(let bytesMax): "the response is larger than \(bytesMax) bytes"
        case .cancelled: "the request was cancelled"
        }
    }

    /// Whether the request cannot have reached the server.
    package var isUnsent: Bool {
        if case .unreachable = self { true } else { false }
    }
}
