import Base

/// The text that admits a node to a gossip cluster: `WGLTKN-1`, and each key in hexadecimal after a dash.
extension KeyRing {
    private static let tokenPrefix = "WGLTKN-1-"

    /// The keys as `waggle join --token` takes them.
    package var token: String {
        Self.tokenPrefix + keys.map { $0.bytes.hexadecimal() }.joined(separator: "-")
    }

    /// Returns nil for any text that is no token.
    package init?(token: String) {
        guard token.hasPrefix(Self.tokenPrefix) else { return nil }
        self.init()
        for part in token.dropFirst(Self.tokenPrefix.count).split(
            separator: "-",
            omittingEmptySubsequences: false
        ) {
            guard let bytes = [UInt8](hexadecimal: part), (try? add(SecretKey(bytes))) != nil else {
                return nil
            }
        }
    }
}
