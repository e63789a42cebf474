import Base
package import JSONWire

/// One HTTP request as a handler receives it.
package struct APIRequest: Sendable, Hashable {
    /// A parameter of the query.
    package struct Parameter: Sendable, Hashable {
        package var name: String
        package var value: String

        package init(_ name: String, _ value: String) {
            self.name = name
            self.value = value
        }
    }

    /// In upper case; HEAD is converted to GET, because only the server distinguishes them.
    package var method: String
    /// The path's segments, percent-decoded: `/waggle/v1/a%2Fb` is `["waggle", "v1", "a/b"]`.
    package var path: [String]
    /// In the order given.
    package var query: [Parameter]
    package var headers: [APIHeader] = []
    package var body: [UInt8]
    /// Whether only the response's head is wanted.
    package var isHead = false
    /// The client, if it has connected to a unix socket.
    package var peer: APIPeer?
    /// The path and query as the client wrote them; nil unless a server received the request.
    package var sentTarget: String?

    package init(
        method: String,
        path: [String],
        query: [Parameter] = [],
        body: [UInt8] = []
    ) {
        self.method = method
        self.path = path
        self.query = query
        self.body = body
    }

    /// The value of the first header with this name, in any case.
    package func header(_ name: String) -> String? { headers.value(of: name) }

    /// Parses a request target in origin form, absolute form or `*` (RFC 9112 §3.2).
    ///
    /// Returns nil for an invalid escape, an escape that is not UTF-8, or a NUL.
    package init?(method: String, target: String, body: [UInt8]) {
        var rest = target[...]
        for scheme in ["http://", "https://"] where rest.hasPrefix(scheme) {
            rest = rest.dropFirst(scheme.count).drop { $0 != "/" && $0 != "?" }
        }
        let halves = rest.split(separator: "?", maxSplits: 1, omittingEmptySubsequences: false)
        self.init(method: method, path: [], body: body)
        for segment in (halves.first ?? "").split(separator: "/") {
            guard let text = Self.decode(segment, plusIsSpace: false) else { return nil }
            path.append(text)
        }
        guard halves.count == 2 else { return }
        for pair in halves[1].split(separator: "&") {
            let parts = pair.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            guard let name = Self.decode(parts[0], plusIsSpace: true),
                let value = Self.decode(parts.count == 2 ? parts[1] : "", plusIsSpace: true)
            else { return nil }
            query.append(Parameter(name, value))
        }
    }

    /// The target in origin form, with all characters escaped except unreserved ones (RFC 3986
    /// §2.3).
    package var target: String {
        let pairs = query.map { "\(Percent.encode($0.name))=\(Percent.encode($0.value))" }
        return "/" + path.map { Percent.encode($0) }.joined(separator: "/")
            + (pairs.isEmpty ? "" : "?" + pairs.joined(separator: "&"))
    }

    private static func decode(_ text: some StringProtocol, plusIsSpace: Bool) -> String? {
        var bytes: [UInt8] = []
        var input = Array(text.utf8)[...]
        while let byte = input.popFirst() {
            if byte == UInt8(ascii: "%") {
                guard let high = hexDigit(input.popFirst()), let low = hexDigit(input.popFirst())
                else { return nil }
                bytes.append(high << 4 | low)
            } else {
                bytes.append(plusIsSpace && byte == UInt8(ascii: "+") ? 0x20 : byte)
            }
        }
        return bytes.contains(0) ? nil : String(validating: bytes, as: UTF8.self)
    }

    private static func hexDigit(_ byte: UInt8?) -> UInt8? {
        switch byte {
        case let byte? where (48...57).contains(byte): byte - 48
        case let byte? where (97...102).contains(byte | 0x20): (byte | 0x20) - 87
        default: nil
        }
    }
}

/// A header of a request or response.
package struct APIHeader: Sendable, Hashable {
    package var name: String
    package var value: String

    package init(_ name: String, _ value: String) {
        self.name = name
        self.value = value
    }
}

extension [APIHeader] {
    fileprivate func value(of name: String) -> String? {
        first { $0.name.lowercased() == name.lowercased() }?.value
    }
}

/// One complete HTTP response.
package struct APIResponse: Sendable, Hashable {
    /// A header other than Content-Type and Content-Length, which the server writes.
    package typealias Header = APIHeader

    /// The header with the state's index, for use in `?watch=`.
    package static let indexHeader = "X-Waggle-Index"

    /// Between 200 and 599.
    package var status: Int
    package var contentType: String
    package var headers: [Header]
    package var body: [UInt8]

    package init(status: Int, contentType: String, headers: [Header] = [], body: [UInt8]) {
        self.status = status
        self.contentType = contentType
        self.headers = headers
        self.body = body
    }

    /// A JSON document.
    ///
    /// `index` is the index of the state that it shows.
    package static func json(
        _ value: JSONValue,
        status: Int = 200,
        index: UInt64? = nil
    ) -> APIResponse {
        APIResponse(
            status: status,
            contentType: "application/json",
            headers: index.map { [Header(indexHeader, String($0))] } ?? [],
            body: value.bytes + [0x0a]
        )
    }

    /// `{"message": "..."}`.
    package static func failure(_ status: Int, _ message: String) -> APIResponse {
        json(["message": .string(message)], status: status)
    }

    /// Plain text in UTF-8.
    package static func text(_ text: String, status: Int = 200) -> APIResponse {
        APIResponse(
            status: status,
            contentType: "text/plain; charset=utf-8",
            body: Array(text.utf8)
        )
    }

    /// A success without a body.
    package static let done = APIResponse(status: 204, contentType: "", body: [])

    /// The value of a header; its name is case-insensitive.
    package func header(_ name: String) -> String? { headers.value(of: name) }
}
