import Base

/// Lines for people beside a result, in headers, so that a route's status and body stay what programs expect.
extension APIResponse {
    private static let noteHeader = "X-Waggle-Note"
    private static let noteBytesMax = 1024

    /// The notes of the response, in order.
    package var notes: [String] {
        headers.filter { $0.name.lowercased() == Self.noteHeader.lowercased() }.map(\.value)
    }

    /// The same response with notes, which may contain text from other nodes.
    package func with(notes: [String]) -> APIResponse {
        var response = self
        response.headers += notes.map {
            Header(Self.noteHeader, $0.printable().clipped(to: Self.noteBytesMax))
        }
        return response
    }
}
