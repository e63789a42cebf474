/// An upstream's reply with the fields that forwarding needs; the bytes are opaque.
package struct UpstreamReply: Hashable, Sendable {
    /// The sections after the question, without OPT.
    ///
    /// Compressed names in it may point to the question, which starts at 12 and has the same
    /// length in every reply.
    package var body: [UInt8]
    package var answerCount: UInt16
    package var authorityCount: UInt16
    package var additionalCount: UInt16
    /// The response code including the upper bits from OPT.
    package var code: UInt16
    /// Whether the reply is truncated (TC).
    package var isTruncated: Bool
    package var hasOPT: Bool
    /// Whether the upstream has validated it (AD).
    package var isAuthentic = false
    /// Whether only its code and TC are usable: a header without a question, or followed by
    /// invalid bytes.
    package var isBare = false
    /// Whether it is the empty reply of a server that is neither authoritative nor recursive
    /// (AA=0, RA=0, no SOA record), such as a referral.
    package var isLame: Bool {
        get { standing == .lame }
        set { standing = newValue ? .lame : .usual }
    }
    /// The INFO-CODE of the reply's extended error (RFC 8914).
    package var extendedError: UInt16?
    /// The lowest TTL of the answer's records in seconds; nil without records.
    package var answerTTL: UInt32?
    /// Seconds for which a denial may be cached: the lesser of the SOA record's TTL and its
    /// MINIMUM (RFC 2308 §5); nil without a SOA record.
    package var denialTTL: UInt32?
    /// Whether it ends in an alias that a non-recursive server did not follow.
    package var isOpenAlias = false
    /// A further limit for caching it, from its other records and from how its aliases end.
    package var secondsMax = UInt32.max
    /// Whether a later upstream has given it in place of one that was silent or has failed.
    package var isSubstitute: Bool {
        get { standing == .substitute }
        set { standing = newValue ? .substitute : .usual }
    }
    private var standing = Standing.usual

    private enum Standing { case usual, lame, substitute }

    package init(
        body: [UInt8] = [],
        answerCount: UInt16 = 0,
        authorityCount: UInt16 = 0,
        additionalCount: UInt16 = 0,
        code: UInt16 = 0,
        isTruncated: Bool = false,
        hasOPT: Bool = true,
        extendedError: UInt16? = nil,
        answerTTL: UInt32? = nil,
        denialTTL: UInt32? = nil
    ) {
        self.body = body
        self.answerCount = answerCount
        self.authorityCount = authorityCount
        self.additionalCount = additionalCount
        self.code = code
        self.isTruncated = isTruncated
        self.hasOPT = hasOPT
        self.extendedError = extendedError
        self.answerTTL = answerTTL
        self.denialTTL = denialTTL
    }

    package static let noErrorCode: UInt16 = 0
    package static let formErrCode: UInt16 = 1
    package static let servFailCode: UInt16 = 2
    package static let notImpCode: UInt16 = 4
    package static let nxDomainCode: UInt16 = 3
    private static let refusedCode: UInt16 = 5

    /// The highest TTL that clients get.
    package var ttlMax: UInt32 { isSubstitute ? 5 : .max }

    /// Whether its sender does not serve this name, as opposed to failing at it.
    var isRefusal: Bool { code == Self.refusedCode || isLame }

    /// Whether it settles the question: an answer or a denial.
    ///
    /// After FORMERR, SERVFAIL, NOTIMP, REFUSED and similar codes, or the reply of a server that
    /// does not recurse, another upstream may still answer.
    package var isConclusive: Bool {
        (code == Self.noErrorCode || code == Self.nxDomainCode) && !isLame
    }

    /// Whether it is a denial, NXDOMAIN or NODATA; another upstream may know the name.
    package var isDenial: Bool { isConclusive && answerCount == 0 }

    /// Whether this may be the reply of a server without EDNS that cannot parse the question (RFC
    /// 6891 §7; RFC 2671 §5.3 also allowed SERVFAIL, then without a question).
    package var mayRefuseEDNS: Bool {
        if hasOPT { return false }
        return code == Self.formErrCode || code == Self.notImpCode
            || isBare && code == Self.servFailCode
    }

    /// Seconds for which the reply may be cached; 0 if it must not be.
    package var lifetimeSeconds: UInt32 {
        if isTruncated || !isConclusive { return 0 }
        if code == Self.noErrorCode, denialTTL == nil, let answerTTL {
            return min(answerTTL, secondsMax, ttlMax, Self.answerSecondsMax)
        }
        // RFC 2308 §5: a denial without a SOA record is not cached.
        guard let denialTTL else { return 0 }
        return min(denialTTL, answerTTL ?? .max, secondsMax, ttlMax, Self.denialSecondsMax)
    }

    /// Limit for cached answers, whatever their TTL: one hour.
    static let answerSecondsMax: UInt32 = 3600
    /// Limit for cached denials: five minutes, as RFC 2308 §5 recommends a limit.
    static let denialSecondsMax: UInt32 = 300
}
