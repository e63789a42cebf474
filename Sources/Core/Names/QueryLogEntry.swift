package import Base

/// A query and its result, for the query log and `waggle queries`.
package struct QueryLogEntry: Hashable, Sendable {
    /// The source of an answer.
    package enum Source: UInt8, Sendable {
        /// Local names, or a refusal.
        case local
        /// A cached reply.
        case cache
        case upstream
    }

    /// Who has asked.
    package struct Asker: Hashable, Sendable {
        package let sandbox: String
        package let client: SocketEndpoint
        package let isStream: Bool

        /// `isStream`: over TCP.
        package init(sandbox: String, client: SocketEndpoint, isStream: Bool) {
            (self.sandbox, self.client, self.isStream) = (sandbox, client, isStream)
        }
    }

    /// A longer answer is cut.
    package static let addressesMax = 16

    package let asker: Asker
    package let name: DomainName
    package let type: RecordType
    package let source: Source
    /// The mnemonic of the response code.
    package var code = ""
    /// The number of records in the answer, and its first addresses in their order.
    package var answerCount = 0
    package var addresses: [IPAddress] = []
    /// When the reply was ready, and how long after the query.
    package var unixNanoseconds: Int64 = 0
    package var microseconds: UInt32 = 0

    /// An entry without a result yet.
    package init(asker: Asker, name: DomainName, type: RecordType, source: Source) {
        (self.asker, self.name, self.type, self.source) = (asker, name, type, source)
    }
}

/// The queries that a reader of `waggle queries` gets.
package struct QueryFilter: Hashable, Sendable {
    /// A sandbox, or the first labels of the names of tasks: `web` or `web.1`; empty for all.
    package var from = ""
    /// Labels that occur in the name, in a row: `db` finds `tasks.db` and `db.example.org`.
    package var name = DomainName.root
    /// Only errors, and A queries without an answer.
    package var isFailedOnly = false

    /// All queries.
    package init() {}

    /// The bytes of a task's id, with which its sandbox's name ends.
    private static let taskBytes = 25

    /// Whether the queries of a sandbox count.
    package func covers(_ sandbox: String) -> Bool {
        let (whole, start) = (sandbox.utf8, from.utf8)
        guard whole.starts(with: start) else { return false }
        if start.isEmpty || whole.count == start.count { return true }
        let rest = whole.dropFirst(start.count)
        return rest.first == 0x2e && rest.dropLast(Self.taskBytes).last == 0x2e
    }

    /// Whether a name in the form of a query counts.
    package func admits(_ labels: Span<UInt8>) -> Bool {
        let wanted = name.bytes
        var start = 0
        while labels.count - start >= wanted.count {
            var same = 0
            while same < wanted.count, case let byte = labels[start + same],
                wanted[same] == (byte &- 65 < 26 ? byte | 32 : byte)
            {
                same += 1
            }
            if same == wanted.count { return true }
            start += 1 + Int(labels[start])
        }
        return false
    }
}
