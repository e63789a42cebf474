import Base
import Testing

@Suite("Domain names")
struct DomainNameTests {
    @Test(
        "a typed name has the form that IDNA gives it",
        arguments: [
            ("Bücher.example.", "xn--bcher-kva.example"), ("例え.テスト", "xn--r8jz45g.xn--zckzah"),
            ("пример.рф", "xn--e1afmkfd.xn--p1ai"),
            ("münchen-ost", "xn--mnchen-ost-9db"), ("3年b組金八先生", "xn--3b-ww4c5e180e575a65lsy2b"),
            ("db", "db"),
        ]
    )
    func typed(text: String, ascii: String) throws {
        #expect(try DomainName(typed: text) == DomainName(ascii))
    }

    @Test("a typed duration without a unit has seconds")
    func durations() {
        #expect(
            ["30", "30s", "1m30s", "0", "1.5", "1m30", "", "x"].map {
                Duration(typed: $0)?.wholeSeconds
            } == [30, 30, 90, 0, nil, nil, nil, nil]
        )
    }
    @Test(
        "a parsed name is printed in lower case",
        arguments: [
            ("web", "web"), ("WEB.1.Abc.", "web.1.abc"), (".", "."), ("a\\.b.c", "a\\.b.c"),
            ("a\\000b", "a\\000b"), ("_http._tcp.web", "_http._tcp.web"), ("\\065x", "ax"),
            ("a\\;b", "a\\;b"), ("\\(\\)\\\"\\@\\$#", "\\(\\)\\\"\\@\\$#"), ("a@b;c", "a\\@b\\;c"),
        ]
    )
    func text(input: String, canonical: String) throws {
        let name = try DomainName(input)
        #expect(name.description == canonical)
        #expect(try DomainName(name.description) == name)
        #expect(try DomainName(wire: name.bytes) == name)
    }

    @Test("length limits are those of RFC 1035")
    func limits() throws {
        let label = String(repeating: "a", count: 63)
        _ = try DomainName(label)
        #expect(throws: NameError.label(bytes: 64)) { try DomainName(label + "a") }
        let longest = [label, label, label, String(repeating: "b", count: 61)]
        #expect(try DomainName(longest.joined(separator: ".")).bytes.count == 254)
        #expect(throws: NameError.length(bytes: 255)) {
            try DomainName(longest.joined(separator: ".") + "c")
        }
        #expect(throws: NameError.label(bytes: 0)) { try DomainName("a..b") }
        #expect(throws: NameError.empty) { try DomainName("") }
        #expect(throws: NameError.escape) { try DomainName("a\\25") }
        #expect(throws: NameError.escape) { try DomainName("a\\256") }
    }

    @Test("only A-Z are compared case-insensitively (RFC 4343)")
    func folding() throws {
        #expect(try DomainName(wire: [1, 0xc1]) != DomainName(wire: [1, 0xe1]))
        #expect(try DomainName(wire: [1, 0x41]) == DomainName(wire: [1, 0x61]))
        #expect(try DomainName(wire: [1, 0x5b]) != DomainName(wire: [1, 0x7b]))
    }

    @Test("suffixes match only at label boundaries")
    func suffixes() throws {
        let name = try DomainName("db.back.end")
        #expect(name.relative(to: try DomainName("back.end")) == (try DomainName("db")))
        #expect(name.relative(to: try DomainName("end")) == (try DomainName("db.back")))
        #expect(name.relative(to: name) == .root)
        #expect(try DomainName("xend").relative(to: try DomainName("end")) == nil)
    }

    @Test("a name key has the hash of every prefix of labels")
    func keys() throws {
        var key = NameKey(seed: 7)
        key.load(try DomainName(wire: [3, 0x57, 0x65, 0x62, 1, 0x31, 2, 0x61, 0x62]))
        #expect(key.labelCount == 3)
        #expect(key.prefixHash(1) == NameHash.of(try DomainName("web").bytes, seed: 7))
        #expect(key.prefixHash(2) == NameHash.of(try DomainName("web.1").bytes, seed: 7))
        #expect(key.prefixHash(3) == NameHash.of(try DomainName("web.1.ab").bytes, seed: 7))
        #expect(key.prefixHash(3) != NameHash.of(try DomainName("web.1.ab").bytes, seed: 8))
        #expect(key.labels(before: try DomainName("1.ab").bytes) == 1)
        #expect(key.labels(before: try DomainName("b").bytes) == nil)
        #expect(key.labels(before: key.name.bytes) == 0)
    }

    @Test("random numbers below a bound are uniform")
    func uniform() {
        var generator = SeededGenerator(seed: 1)
        var counts = [Int](repeating: 0, count: 6)
        for _ in 0..<60_000 { counts[Int(generator.below(6))] += 1 }
        // Chi-squared with 5 degrees of freedom: 20.5 is the 99.9th percentile.
        let chi = counts.reduce(0.0) { $0 + Double(($1 - 10_000) * ($1 - 10_000)) / 10_000 }
        #expect(chi < 20.5)
    }
}
