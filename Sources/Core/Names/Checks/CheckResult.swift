import Base

/// What an endpoint's owner has last found out about its health.
package struct CheckResult: Hashable, Sendable {
    private static let outputBytesMax = 100

    /// Whether the endpoint leaves the names that it shares with working ones.
    package let isFailing: Bool
    /// For people, such as `HTTP 503`.
    package let output: String

    /// Limits the output, which may come from another node.
    package init(isFailing: Bool, output: String) {
        self.isFailing = isFailing
        self.output = output.printable().clipped(to: Self.outputBytesMax)
    }
}
