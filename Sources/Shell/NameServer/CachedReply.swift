import Base
import DNSWire
import Names

/// A worker's cached reply, for reports.
package struct CachedReply: Hashable, Sendable {
    /// The response code, including the upper bits from the OPT record.
    package let code: UInt16
    /// Answers as `TYPE DATA`, in a simplified form for most types.
    package let records: [String]
    package let ageSeconds: UInt32
    /// Remaining time in the cache; 0 when expired.
    package let secondsLeft: UInt32
    /// Whether the reply has expired and is only used while no upstream answers.
    package let isStale: Bool
}

/// A query to look up in the workers' caches.
struct CachedQuestion: Sendable {
    let name: DomainName
    let type: RecordType
    let group: UpstreamGroup
    /// The slot of the querying sandbox.
    let slot: Int
}

extension UpstreamClient {
    /// Finds the cached replies to a query, with and without DNSSEC records.
    mutating func cached(_ question: CachedQuestion, at now: Moment) -> [CachedReply] {
        [(false, false), (false, true), (true, false), (true, true)].compactMap {
            dnssecOK,
            asksAuthentic in
            var asked = Forwarder.Question(
                name: question.name,
                type: question.type,
                dnssecOK: dnssecOK,
                checkingDisabled: false,
                group: question.group,
                sandbox: question.slot
            )
            asked.asksAuthentic = asksAuthentic
            var key = NameKey(seed: 0)
            key.load(question.name)
            guard let found = forwarder.cache.find(key, asked.selector, at: now) else { return nil }
            let reply = forwarder.cache[found.place]
            // A lookup counts as a query, so it prefetches an entry that is about to expire.
            if found.wantsRefresh { forwarder.refresh(asked, at: now) }
            return CachedReply(
                code: reply.code,
                records: AliasChain.texts(of: reply, at: question.name, question.type),
                ageSeconds: found.age,
                secondsLeft: UInt32(clamping: (found.millisecondsLeft + 999) / 1000),
                isStale: found.isStale
            )
        }
    }
}

extension AliasChain {
    /// The answers of a reply as `TYPE DATA`.
    fileprivate static func texts(
        of reply: UpstreamReply,
        at name: DomainName,
        _ type: RecordType
    ) -> [String] {
        let message = message(reply, name, type)
        guard let walked = try? ReplyWalker(message.span) else { return [] }
        var texts: [String] = []
        walked.records(message.span) { record in
            guard record.section == .answer, texts.count < textsMax else { return }
            texts.append("\(record.type) \(text(record, message))")
        }
        return texts
    }

    private static let textsMax = 20

    private static func text(_ record: ReplyWalker.Record, _ message: [UInt8]) -> String {
        let data = message[record.dataAt..<record.end]
        switch record.type {
        case .a: return data.map { String($0) }.joined(separator: ".")
        case .aaaa: return IPv6Address(bytes: Array(data)).map { "\($0)" } ?? "?"
        case .cname, .ns, .ptr:
            let target = MessageName.expanded(message.span, record.dataAt)
            return (try? DomainName(wire: target.dropLast())).map { "\($0)." } ?? "?"
        default: return "of \(data.count) bytes"
        }
    }
}
