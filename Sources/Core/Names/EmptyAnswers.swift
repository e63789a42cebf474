package import Base

/// The names for which the clients of one sandbox have just got no address, as a stopped service's.
///
/// A client then tries the name under its search domains, where a wildcard or another host would answer.
package struct EmptyAnswers: Sendable {
    private static let milliseconds: UInt64 = 2000
    private static let entriesMax = 64

    private var entries: [(name: DomainName, client: IPAddress, until: Moment)] = []

    /// Without any name.
    package init() {}

    /// Whether no name is left, as of the last question.
    package var isEmpty: Bool { entries.isEmpty }

    /// Notes an empty answer.
    package mutating func note(_ name: DomainName, to client: IPAddress, at now: Moment) {
        entries.removeAll { $0.until <= now || $0.name == name && $0.client == client }
        if entries.count == Self.entriesMax { entries.removeFirst() }
        entries.append((name, client, now.advanced(milliseconds: Self.milliseconds)))
    }

    /// Whether a query is the next step of such a client's search.
    package mutating func hides(
        _ key: borrowing NameKey,
        from client: IPAddress,
        in view: View,
        at now: Moment
    ) -> Bool {
        entries.removeAll { $0.until <= now }
        for domain in view.search {
            guard let labels = key.labels(before: domain.bytes), labels > 0 else { continue }
            let name = key.name(labels: 0..<labels)
            if entries.contains(where: { $0.name == name && $0.client == client }) { return true }
        }
        return false
    }
}
