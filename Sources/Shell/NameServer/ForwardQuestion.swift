package import Base
package import DNSWire
package import Names

/// Where a query is forwarded, and what its client gets of the reply.
package struct ForwardRoute: Sendable {
    package internal(set) var group: UpstreamGroup
    /// Whether the client gets the upstream's AD flag.
    var passesAuthentic = false
    /// Whether the name exists here, so that it never gets NXDOMAIN.
    var isNameKnown = false
    /// Whether other servers can send queries to that sandbox.
    var isOfListener = false
    /// The sandbox that asks.
    var sandbox = ""

    /// A route for a client that gets no AD flag.
    package init(group: UpstreamGroup) { self.group = group }

    /// Whether a query with these flags is forwarded with the AD flag.
    func asksAuthentic(_ flags: HeaderFlags) -> Bool {
        passesAuthentic && flags.rawValue & HeaderFlags.authenticData.rawValue != 0
    }

    /// Makes an upstream's reply the client's.
    func adapt(_ reply: inout UpstreamReply) {
        if !passesAuthentic { reply.isAuthentic = false }
        // A client's cache would take NXDOMAIN for all types of the name (RFC 8020).
        if isNameKnown, reply.code == UpstreamReply.nxDomainCode, reply.answerCount == 0 {
            (reply.code, reply.isAuthentic) = (UpstreamReply.noErrorCode, false)
        }
    }
}

/// A query that was forwarded, kept until its reply arrives.
package struct ForwardQuestion: Sendable {
    struct Logged: Sendable {
        let asker: QueryLogEntry.Asker
        let taps: [QueryTap]
    }

    /// What few queries have; on the heap, so that the others are quick to copy.
    private final class More: Sendable {
        let chain: AliasChain?
        let logged: Logged?

        init(_ chain: AliasChain?, _ logged: Logged?) {
            (self.chain, self.logged) = (chain, logged)
        }
    }

    let head: ForwardedReply.Head
    /// In lower case; the forwarder and the cache share its bytes.
    private let name: DomainName
    /// One bit for each byte of the name that the client has sent as a capital.
    private var capitals = SIMD4<UInt64>()
    package let type: RecordType
    private let classCode: UInt16
    package let profile: NamePolicy.Profile
    var route: ForwardRoute
    /// Time of the client's query, if it continues after an earlier exchange.
    var askedAt: Moment?
    private var more: More?

    /// Copies the question of a parsed query.
    package init(
        _ query: borrowing QueryView,
        over transport: Transport,
        route: ForwardRoute,
        profile: NamePolicy.Profile,
        datagramMax: Int = MessageSize.datagramMax
    ) {
        let labels = query.labels
        guard let name = try? DomainName(labels: labels) else {
            preconditionFailure("a question that was read has a well-formed name")
        }
        head = ForwardedReply.Head(query, over: transport, datagramMax: datagramMax)
        (self.name, type, self.profile, self.route) = (name, query.type, profile, route)
        classCode = query.questionClass
        for index in labels.indices where labels[index] &- 65 < 26 {
            capitals[index / 64] |= 1 << UInt64(index % 64)
        }
    }

    /// The aliases followed so far; nil if the upstream is asked for the query's own name.
    var chain: AliasChain? {
        get { more?.chain }
        set { more = More(newValue, logged) }
    }

    /// Nil unless a reader takes the query.
    var logged: Logged? {
        get { more?.logged }
        set { more = More(chain, newValue) }
    }

    var hasChain: Bool { more != nil && chain != nil }

    /// The name to ask the upstream for.
    var askedName: DomainName { more?.chain?.target ?? name }

    /// The size of the question section.
    var questionBytes: Int { name.bytes.count + 5 }

    /// The question section as the client sent it.
    package var question: [UInt8] { [UInt8](capacity: questionBytes) { writeQuestion(into: &$0) } }

    func writeQuestion(into out: inout OutputSpan<UInt8>) {
        for (index, byte) in name.bytes.enumerated() {
            out.append(capitals[index / 64] >> UInt64(index % 64) & 1 == 0 ? byte : byte & 0xdf)
        }
        out.append(0)
        out.append(uint16: type.code)
        out.append(uint16: classCode)
    }
}
