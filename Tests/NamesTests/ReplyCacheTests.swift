import Base
import Names
import Seeds
import Testing

/// A cache in a class, for use in expectations.
private final class Shelf {
    private var cache: ReplyCache

    init(entries: Int) {
        cache = ReplyCache(limits: .init(entries: entries), hash: SipHash(key: 3, 4))
    }

    var isEmpty: Bool { cache.isEmpty }
    var count: Int { cache.count }
    var byteCount: Int { cache.byteCount }

    subscript(place: Int) -> UpstreamReply { cache[place] }

    func insert(
        _ name: DomainName,
        _ selector: ReplyCache.Selector,
        _ reply: UpstreamReply,
        at now: Moment
    ) {
        cache.insert(Self.key(name), selector, reply, at: now)
    }

    func find(
        _ name: DomainName,
        _ selector: ReplyCache.Selector,
        at now: Moment
    ) -> ReplyCache.Found? {
        cache.find(Self.key(name), selector, at: now)
    }

    func forget(atOrBelow name: DomainName) -> Int { cache.forget(atOrBelow: name) }

    private static func key(_ name: DomainName) -> NameKey {
        var key = NameKey(seed: 0)
        key.load(name)
        return key
    }
}

@Suite("Reply cache")
struct ReplyCacheTests {
    private let cache = Shelf(entries: 50)
    private static let start = Moment(nanoseconds: 1_000_000_000)

    private static func selector(_ type: RecordType = .a, group: UInt64 = 1) -> ReplyCache.Selector
    {
        .init(type: type, dnssecOK: false, checkingDisabled: false, group: group)
    }

    private static func after(_ seconds: UInt64) -> Moment {
        start.advanced(milliseconds: seconds * 1000)
    }

    private static func answer(ttl: UInt32, body: Int = 10) -> UpstreamReply {
        UpstreamReply(
            body: [UInt8](repeating: 7, count: body),
            answerCount: 1,
            answerTTL: ttl
        )
    }

    private static func denial(_ code: UInt16, ttl: UInt32?) -> UpstreamReply {
        UpstreamReply(code: code, denialTTL: ttl)
    }

    @Test("an answer expires after its TTL, and TTL 0 is not cached")
    func positive() throws {
        let key = try DomainName("a.example")
        cache.insert(key, Self.selector(), Self.answer(ttl: 60), at: Self.start)
        let found = try #require(cache.find(key, Self.selector(), at: Self.after(59)))
        #expect(found.age == 59 && !found.isStale)
        #expect(cache.find(key, Self.selector(), at: Self.after(60))?.isStale == true)
        #expect(cache.find(key, Self.selector(), at: Self.after(86_461)) == nil)
        #expect(cache.find(key, Self.selector(.aaaa), at: Self.start) == nil)
        #expect(cache.find(key, Self.selector(group: 2), at: Self.start) == nil)
        let other = try DomainName("b.example")
        cache.insert(other, Self.selector(), Self.answer(ttl: 0), at: Self.start)
        #expect(cache.find(other, Self.selector(), at: Self.start) == nil)
    }

    @Test("answers are fresh for at most an hour, and negative ones for five minutes")
    func caps() throws {
        let key = try DomainName("a.example")
        cache.insert(key, Self.selector(), Self.answer(ttl: 86_400), at: Self.start)
        #expect(cache.find(key, Self.selector(), at: Self.after(3599))?.isStale == false)
        #expect(cache.find(key, Self.selector(), at: Self.after(3600))?.isStale == true)
        cache.insert(key, Self.selector(.mx), Self.denial(0, ttl: 86_400), at: Self.start)
        #expect(cache.find(key, Self.selector(.mx), at: Self.after(299))?.isStale == false)
        #expect(cache.find(key, Self.selector(.mx), at: Self.after(300))?.isStale == true)
    }

    @Test("a negative answer without a SOA record is not cached", arguments: [0, 3] as [UInt16])
    func withoutSOA(code: UInt16) throws {
        let key = try DomainName("a.example")
        cache.insert(key, Self.selector(), Self.denial(code, ttl: nil), at: Self.start)
        #expect(cache.isEmpty)
    }

    @Test(
        "a negative answer applies only to its name and type",
        arguments: [0, 3] as [UInt16]
    )
    func denial(code: UInt16) throws {
        let name = try DomainName("home.lan")
        cache.insert(name, Self.selector(.aaaa), Self.denial(code, ttl: 60), at: Self.start)
        let found = try #require(cache.find(name, Self.selector(.aaaa), at: Self.start))
        #expect(cache[found.place].code == code)
        // A negative answer for AAAA does not hide an A record, as it did in systemd-resolved.
        #expect(cache.find(name, Self.selector(.a), at: Self.start) == nil)
        for other in ["tv.home.lan", "a.b.home.lan", "lan", "xhome.lan"] {
            let other = try DomainName(other)
            #expect(cache.find(other, Self.selector(.aaaa), at: Self.start) == nil, "\(other)")
        }
    }

    @Test("a flush removes a name and its subdomains only")
    func forgetting() throws {
        let names = ["lan", "home.lan", "tv.home.lan", "xhome.lan", "home.example", "a"]
        for name in names {
            for type in [RecordType.a, .aaaa] {
                let reply = Self.answer(ttl: 60)
                cache.insert(try DomainName(name), Self.selector(type), reply, at: Self.start)
            }
        }
        #expect(cache.forget(atOrBelow: try DomainName("Home.Lan")) == 4)
        let left = try names.filter {
            cache.find(try DomainName($0), Self.selector(), at: Self.start) != nil
        }
        #expect(left == ["lan", "xhome.lan", "home.example", "a"])
        #expect(cache.forget(atOrBelow: .root) == 8)
        #expect(cache.isEmpty && cache.byteCount == 0)
    }

    @Test("an answer that cannot be cached removes the old one")
    func replaced() throws {
        let key = try DomainName("a.example")
        cache.insert(key, Self.selector(), Self.answer(ttl: 10), at: Self.start)
        cache.insert(key, Self.selector(), Self.answer(ttl: 0), at: Self.after(20))
        #expect(cache.find(key, Self.selector(), at: Self.after(20)) == nil)
    }

    @Test("a later negative answer replaces a stale answer")
    func zombie() throws {
        let key = try DomainName("a.example")
        cache.insert(key, Self.selector(), Self.answer(ttl: 10), at: Self.start)
        cache.insert(key, Self.selector(), Self.denial(3, ttl: 10), at: Self.after(20))
        for second in [21, 40] as [UInt64] {
            let found = try #require(cache.find(key, Self.selector(), at: Self.after(second)))
            #expect(cache[found.place].code == 3)
        }
    }

    @Test("a flood of names queried once does not evict frequently used ones")
    func flood() throws {
        for number in 0..<30 {
            let key = try DomainName("hot\(number).example")
            cache.insert(key, Self.selector(), Self.answer(ttl: 3600), at: Self.start)
            _ = cache.find(key, Self.selector(), at: Self.start)
        }
        for number in 0..<5000 {
            let key = try DomainName("r\(number).flood.example")
            cache.insert(key, Self.selector(), Self.answer(ttl: 3600), at: Self.start)
        }
        #expect(cache.count == 50)
        for number in 0..<30 {
            let key = try DomainName("hot\(number).example")
            #expect(cache.find(key, Self.selector(), at: Self.start) != nil)
        }
    }

    @Test("the size in bytes is limited too, and a reply that is too large is not cached")
    func bytes() throws {
        for number in 0..<40 {
            let key = try DomainName("big\(number).example")
            cache.insert(key, Self.selector(), Self.answer(ttl: 60, body: 4000), at: Self.start)
            #expect(cache.byteCount <= 50 * 1024)
        }
        #expect(cache.count > 5)
        let key = try DomainName("huge.example")
        cache.insert(key, Self.selector(), Self.answer(ttl: 60, body: 60_000), at: Self.start)
        #expect(cache.find(key, Self.selector(), at: Self.start) == nil)
    }

    @Test("a frequently used entry is prefetched once shortly before it expires")
    func refresh() throws {
        let key = try DomainName("a.example")
        cache.insert(key, Self.selector(), Self.answer(ttl: 100), at: Self.start)
        for second in [1, 50, 89] as [UInt64] {
            let found = cache.find(key, Self.selector(), at: Self.after(second))
            #expect(found?.wantsRefresh == false)
        }
        #expect(cache.find(key, Self.selector(), at: Self.after(91))?.wantsRefresh == true)
        #expect(cache.find(key, Self.selector(), at: Self.after(92))?.wantsRefresh == false)
    }

    @Test("a cache without entries caches nothing")
    func off() throws {
        let none = Shelf(entries: 0)
        let key = try DomainName("a.example")
        none.insert(key, Self.selector(), Self.answer(ttl: 60), at: Self.start)
        #expect(none.isEmpty && none.find(key, Self.selector(), at: Self.start) == nil)
    }

    @Test(
        "the cache finds the same replies as a plain dictionary",
        arguments: Seeds.of(UInt64(1)...20)
    )
    func model(seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        let cache = Shelf(entries: 4000)
        var model: [String: (until: UInt64, marker: UInt8)] = [:]
        var second: UInt64 = 0
        for step in 0..<2000 {
            second += UInt64(generator.below(3))
            let name = "n\(generator.below(300)).example"
            let key = try DomainName(name)
            if generator.below(2) == 0 {
                let ttl = 1 + generator.below(60)
                let marker = UInt8(truncatingIfNeeded: step)
                let reply = UpstreamReply(body: [marker], answerCount: 1, answerTTL: ttl)
                cache.insert(key, Self.selector(), reply, at: Self.after(second))
                model[name] = (second + UInt64(ttl), marker)
            } else {
                let found = cache.find(key, Self.selector(), at: Self.after(second))
                let expected = model[name]
                #expect((found == nil) == (expected == nil))
                if let found, let expected {
                    #expect(cache[found.place].body == [expected.marker])
                    #expect(found.isStale == (expected.until <= second))
                }
            }
        }
    }
}
