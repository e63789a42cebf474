package import Names

/// The queries of all workers for one reader, from its creation until it is dropped.
package final class QueryReader: Sendable {
    private let inboxes: [WorkerInbox]
    private let taps: [QueryTap]

    /// Shows each query that passes the filter.
    package convenience init(of server: NameServer, _ filter: QueryFilter) {
        self.init(server.inboxes) { QueryTap(filter) }
    }

    init(_ inboxes: [WorkerInbox], tap: () -> QueryTap) {
        self.inboxes = inboxes
        taps = inboxes.map { _ in tap() }
        for (inbox, tap) in zip(inboxes, taps) { inbox.post(.tap(tap, isOpen: true)) }
    }

    deinit {
        for (inbox, tap) in zip(inboxes, taps) { inbox.post(.tap(tap, isOpen: false)) }
    }

    /// What has arrived since the last call, the oldest first, and how many were dropped.
    package func take() -> (entries: [QueryLogEntry], lost: Int) {
        let all = taps.map { $0.take() }
        return (
            all.flatMap(\.entries).sorted { $0.unixNanoseconds < $1.unixNanoseconds },
            all.reduce(0) { $0 + $1.lost }
        )
    }
}
