import Base

/// The service and the stack of a client, as numbers that a search compares without allocating.
package struct NameScopes: Hashable, Sendable {
    /// 0 for none.
    let service: UInt64
    let stack: UInt64

    package init(_ owner: Sandbox.Owner? = nil) {
        service = owner.map { Self.service($0.service) } ?? 0
        stack = owner.flatMap { $0.stack == "" ? nil : Self.stack($0.stack) } ?? 0
    }

    /// Marks a name that only endpoints with `yieldsToServices` have; the scopes of clients are odd.
    static let yielding = NameScopes(service: 2)

    private init(service: UInt64) {
        self.service = service
        stack = 0
    }

    static func service(_ id: String) -> UInt64 { NameHash.of(Array(id.utf8), seed: 1) | 1 }
    static func stack(_ name: String) -> UInt64 { NameHash.of(Array(name.utf8), seed: 2) | 1 }

    @inline(__always)
    func contains(_ scope: UInt64) -> Bool { scope == service || scope == stack }
}
