package import Base

/// Caches replies of upstreams for their TTL, with limits on entries and bytes.
///
/// - A new entry is on probation; a second question for it makes it protected. Entries on
///   probation are evicted first, so a flood of names that are asked only once never evicts
///   popular names (a segmented LRU).
/// - A denial is cached for its name and type only. It is not validated here, and many servers
///   wrongly deny names that have other types or names below them.
/// - An expired entry stays for a day as *stale*, for use when no upstream can be reached (RFC
///   8767). A substitute does not.
/// - A failure is cached for one second, then two, then four (RFC 9520 §3.2).
///
/// Untrusted clients choose the names, so their hash is keyed.
package struct ReplyCache: ~Copyable {
    package struct Limits: Hashable, Sendable {
        package let entries: Int
        package let bytes: Int

        /// 0 `entries` disable the cache; the limit on bytes is a kilobyte for each entry.
        package init(entries: Int) {
            self.entries = entries
            bytes = entries * 1024
        }
    }

    /// The properties besides the name that must be equal for two questions to share a reply.
    package struct Selector: Hashable, Sendable {
        package let type: RecordType
        package let dnssecOK: Bool
        package let checkingDisabled: Bool
        /// Whether the query has the AD flag.
        package var asksAuthentic = false
        /// The id of the `UpstreamGroup`.
        package let group: UInt64

        package init(type: RecordType, dnssecOK: Bool, checkingDisabled: Bool, group: UInt64) {
            self.type = type
            self.dnssecOK = dnssecOK
            self.checkingDisabled = checkingDisabled
            self.group = group
        }

        var word: UInt64 {
            let flags: UInt64 =
                (asksAuthentic ? 4 : 0) | (dnssecOK ? 2 : 0) | (checkingDisabled ? 1 : 0)
            return group << 19 | UInt64(type.code) << 3 | flags
        }
    }

    package struct Found: Hashable, Sendable {
        /// The place of the reply; valid until the next insertion.
        package let place: Int
        /// Seconds since the reply arrived.
        package let age: UInt32
        /// Time until the entry expires; 0 when it has expired.
        package let millisecondsLeft: UInt64
        /// The entry has expired.
        package let isStale: Bool
        /// The entry is stale and its refresh has just failed: it may be used at once.
        package let isPostponed: Bool
        /// The entry is a cached failure, not an answer.
        package let isFailure: Bool
        /// A popular entry is about to expire; true only once for each entry.
        package let wantsRefresh: Bool
    }

    private struct Entry {
        let hash: UInt64
        let name: [UInt8]
        let selector: Selector
        var reply: UpstreamReply
        /// Consecutive failures; 0 for a reply.
        var failures: Int
        var storedAt: Moment
        var freshUntil: Moment
        /// Until then the stale reply is used at once, since a refresh has just failed.
        var postponedUntil: Moment = .zero
        var bytes: Int
        var hits: Int
        var isRefreshed: Bool
        /// The next entry of the same bucket.
        var chained: Int
        var older: Int
        var newer: Int
        var isProtected: Bool
    }

    private struct List {
        var newest = none
        var oldest = none
        var count = 0
    }

    private static let none = -1
    /// How long an expired entry is kept (RFC 8767 §5 suggests one to three days).
    static let staleMilliseconds: UInt64 = 86_400_000
    /// Maximum time for which a failure is cached, and so the longest pause between two attempts
    /// at a name.
    static let failureSecondsMax: UInt64 = 5
    /// Size of an entry without its name and reply.
    private static let entryBytes = 200

    private let limits: Limits
    private let hash: SipHash
    private var buckets: [Int]
    private var entries: [Entry] = []
    private var free: [Int] = []
    private var probation = List()
    private var protected = List()
    package private(set) var byteCount = 0
    /// Entries that were removed before they expired because the cache was full.
    package private(set) var evictionCount = 0

    package init(limits: Limits, hash: SipHash) {
        self.limits = limits
        self.hash = hash
        buckets = [Int](repeating: Self.none, count: 64)
    }

    package var count: Int { probation.count + protected.count }

    package var isEmpty: Bool { count == 0 }

    /// The reply at a place.
    ///
    /// Returned as a copy of two references and some numbers; borrowing it would allocate each
    /// time.
    package subscript(place: Int) -> UpstreamReply { entries[place].reply }

    // MARK: Finding

    /// Looks up a question; the result shows whether it is a stale reply or a failure.
    package mutating func find(
        _ key: borrowing NameKey,
        _ selector: Selector,
        at now: Moment
    ) -> Found? {
        if isEmpty { return nil }
        guard let place = place(key, selector), isCached(place, at: now) else { return nil }
        return hit(place, at: now)
    }

    private func isCached(_ place: Int, at now: Moment) -> Bool {
        let until = entries[place].freshUntil
        if entries[place].failures > 0 || entries[place].reply.isSubstitute { return until > now }
        return until.advanced(milliseconds: Self.staleMilliseconds) > now
    }

    private mutating func hit(_ place: Int, at now: Moment) -> Found {
        let entry = entries[place]
        let isStale = entry.freshUntil <= now
        let lifetime = entry.freshUntil.milliseconds(since: entry.storedAt)
        let left = entry.freshUntil.milliseconds(since: now)
        let wantsRefresh =
            !isStale && !entry.isRefreshed && entry.hits >= 2 && left * 10 < lifetime
            && entry.failures == 0
        entries[place].hits += 1
        if wantsRefresh { entries[place].isRefreshed = true }
        promote(place)
        return Found(
            place: place,
            age: UInt32(clamping: now.milliseconds(since: entry.storedAt) / 1000),
            millisecondsLeft: isStale ? 0 : left,
            isStale: isStale,
            isPostponed: isStale && entry.postponedUntil > now,
            isFailure: entry.failures > 0,
            wantsRefresh: wantsRefresh
        )
    }

    private func place(_ key: borrowing NameKey, _ selector: Selector) -> Int? {
        let hash = key.hash(self.hash, fromLabel: 0, and: selector.word)
        var place = buckets[Int(truncatingIfNeeded: hash) & (buckets.count - 1)]
        while place != Self.none {
            if entries[place].hash == hash, entries[place].selector == selector,
                key.suffix(fromLabel: 0, equals: entries[place].name)
            {
                return place
            }
            place = entries[place].chained
        }
        return nil
    }

    // MARK: Keeping

    /// Caches a reply for its TTL and replaces the old entry of the same question.
    ///
    /// `secondsMax`: an additional limit, for upstreams that have their own cache. `name`: the key's,
    /// which spares a copy.
    package mutating func insert(
        _ key: borrowing NameKey,
        _ selector: Selector,
        _ reply: UpstreamReply,
        secondsMax: UInt32 = .max,
        name: DomainName? = nil,
        at now: Moment
    ) {
        // A prefetch must not replace what the right upstream has said.
        if reply.isSubstitute, !isEmpty, let old = place(key, selector), entries[old].failures == 0,
            !entries[old].reply.isSubstitute, entries[old].freshUntil > now
        {
            return
        }
        let seconds = min(reply.lifetimeSeconds, secondsMax)
        if seconds == 0 {
            // The old reply must not be used any more, not even as stale.
            if !isEmpty, let old = place(key, selector) { remove(old) }
            return
        }
        let until = now.advanced(milliseconds: UInt64(seconds) * 1000)
        put(key, name ?? key.name, selector, reply, failures: 0, until: until, at: now)
    }

    /// Caches a failure, unless there is a stale answer.
    package mutating func insertFailure(
        _ key: borrowing NameKey,
        _ selector: Selector,
        _ reply: UpstreamReply,
        at now: Moment
    ) {
        var failures = 1
        if let old = place(key, selector) {
            if entries[old].failures == 0, isCached(old, at: now) { return }
            failures = entries[old].failures + 1
        }
        let seconds = min(UInt64(1) << UInt64(min(failures - 1, 8)), Self.failureSecondsMax)
        let until = now.advanced(milliseconds: seconds * 1000)
        put(key, key.name, selector, reply, failures: failures, until: until, at: now)
    }

    /// Allows a stale reply to be used at once for a while, because its refresh failed.
    ///
    /// The reply is still marked as stale.
    package mutating func postpone(_ place: Int, at now: Moment, milliseconds: UInt64) {
        entries[place].postponedUntil = now.advanced(milliseconds: milliseconds)
    }

    private mutating func put(
        _ key: borrowing NameKey,
        _ name: DomainName,
        _ selector: Selector,
        _ reply: UpstreamReply,
        failures: Int,
        until: Moment,
        at now: Moment
    ) {
        if let old = place(key, selector) { remove(old) }
        let bytes =
            Self.entryBytes + key.byteCount + reply.body.count
        guard limits.entries > 0, bytes <= limits.bytes else { return }
        while count >= limits.entries || byteCount + bytes > limits.bytes { evict() }
        growBuckets()
        let hash = key.hash(self.hash, fromLabel: 0, and: selector.word)
        let bucket = Int(truncatingIfNeeded: hash) & (buckets.count - 1)
        let entry = Entry(
            hash: hash,
            name: name.bytes,
            selector: selector,
            reply: reply,
            failures: failures,
            storedAt: now,
            freshUntil: until,
            bytes: bytes,
            hits: 0,
            isRefreshed: false,
            chained: buckets[bucket],
            older: Self.none,
            newer: Self.none,
            isProtected: false
        )
        let place: Int
        if let reused = free.popLast() {
            place = reused
            entries[place] = entry
        } else {
            place = entries.count
            entries.append(entry)
        }
        buckets[bucket] = place
        byteCount += bytes
        link(place, isProtected: false)
    }

    private mutating func growBuckets() {
        if count < buckets.count { return }
        buckets = [Int](repeating: Self.none, count: buckets.count * 2)
        for list in [probation, protected] {
            var place = list.oldest
            while place != Self.none {
                let bucket = Int(truncatingIfNeeded: entries[place].hash) & (buckets.count - 1)
                entries[place].chained = buckets[bucket]
                buckets[bucket] = place
                place = entries[place].newer
            }
        }
    }

    // MARK: Eviction

    /// Removes a name and all names below it; returns the number of removed entries.
    package mutating func forget(atOrBelow name: DomainName) -> Int {
        if name.isRoot {
            let (count, evictions) = (self.count, evictionCount)
            self = ReplyCache(limits: limits, hash: hash)
            evictionCount = evictions
            return count
        }
        var found: [Int] = []
        for list in [probation, protected] {
            var place = list.oldest
            while place != Self.none {
                if Self.isName(entries[place].name, atOrBelow: name.bytes) { found.append(place) }
                place = entries[place].newer
            }
        }
        for place in found { remove(place) }
        return found.count
    }

    private static func isName(_ name: [UInt8], atOrBelow other: [UInt8]) -> Bool {
        var at = 0
        while name.count - at > other.count { at += Int(name[at]) + 1 }
        return name[at...] == other[...]
    }

    private mutating func evict() {
        let place = probation.oldest != Self.none ? probation.oldest : protected.oldest
        evictionCount += 1
        remove(place)
    }

    private mutating func remove(_ place: Int) {
        precondition(place != Self.none, "nothing is left to remove")
        let entry = entries[place]
        let bucket = Int(truncatingIfNeeded: entry.hash) & (buckets.count - 1)
        if buckets[bucket] == place {
            buckets[bucket] = entry.chained
        } else {
            var before = buckets[bucket]
            while entries[before].chained != place { before = entries[before].chained }
            entries[before].chained = entry.chained
        }
        unlink(place)
        byteCount -= entry.bytes
        entries[place].reply = UpstreamReply()
        free.append(place)
    }

    // MARK: Order

    /// Limit of the protected segment: four fifths of all entries.
    private var protectedMax: Int { max(1, limits.entries * 4 / 5) }

    private mutating func promote(_ place: Int) {
        if protected.newest == place { return }
        unlink(place)
        link(place, isProtected: true)
        if protected.count > protectedMax {
            let demoted = protected.oldest
            unlink(demoted)
            link(demoted, isProtected: false)
        }
    }

    private mutating func link(_ place: Int, isProtected: Bool) {
        var list = isProtected ? protected : probation
        entries[place].isProtected = isProtected
        entries[place].older = list.newest
        entries[place].newer = Self.none
        if list.newest != Self.none { entries[list.newest].newer = place }
        list.newest = place
        if list.oldest == Self.none { list.oldest = place }
        list.count += 1
        if isProtected { protected = list } else { probation = list }
    }

    private mutating func unlink(_ place: Int) {
        let (older, newer) = (entries[place].older, entries[place].newer)
        var list = entries[place].isProtected ? protected : probation
        if older == Self.none { list.oldest = newer } else { entries[older].newer = newer }
        if newer == Self.none { list.newest = older } else { entries[newer].older = older }
        list.count -= 1
        if entries[place].isProtected { protected = list } else { probation = list }
    }
}
