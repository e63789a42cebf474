import Base
import LDNS
import Testing

/// Zone files in the styles of several servers; the first line of each test's text is line 1.
@Suite("Zone files")
struct ZoneFileTests {
    private static func lines(
        _ text: some Sequence<UInt8>,
        zone: String? = nil,
        files: [String: String] = [:]
    ) throws -> [String] {
        let zone = try zone.map { try DomainName($0) }
        return try ZoneText.records(
            in: Array(text),
            origin: zone,
            zone: zone,
            defaultTTL: 3600,
            file: "dir/db"
        ) { path in
            guard let text = files[path] else { throw Absent() }
            return Array(text.utf8)
        }.map { "\($0.owner) \($0.ttl) \($0.type)" }
    }

    private struct Absent: Error, CustomStringConvertible {
        var description: String { "no such file" }
    }

    private static func fault(
        _ text: String,
        zone: String? = nil,
        files: [String: String] = [:]
    ) -> String {
        do {
            return "\(try lines(text.utf8, zone: zone, files: files))"
        } catch {
            return "\(error)"
        }
    }

    /// In BIND's style: the origin is only in the server's configuration.
    private static let bind = """
        $TTL 604800
        @    IN SOA ns1.x.example. root.x.example. ( 2 604800 86400 2419200 604800 )
        www  IN A   10.0.0.4
        """

    @Test("without $ORIGIN the configured zone is the origin")
    func named() throws {
        #expect(
            try Self.lines(Self.bind.utf8, zone: "X.example.")
                == ["x.example 604800 SOA", "www.x.example 604800 A"]
        )
    }

    @Test(
        "a relative name without an origin is refused with advice",
        arguments: [
            (Self.bind, 2, "@"), ("www A 10.0.0.4", 1, "www"),
            ("www.x.example A 10.0.0.4", 1, "www.x.example"),
            ("\nx.example. MX 10 mail", 2, "mail"), ("x.example. NS @", 1, "@"),
            ("x.example. SRV 1 1 53 ns.x", 1, "ns.x"),
            ("$GENERATE 1-2 h$ A 10.0.0.$", 1, "h1"),
        ]
    )
    func relative(text: String, line: Int, name: String) {
        let fault = Self.fault(text)
        #expect(
            fault.hasPrefix("dir/db:\(line): \(name) is relative and the file names no origin; ")
        )
        #expect(fault.contains("$ORIGIN x.example."))
        #expect(fault.contains(#"{"zone": "x.example", "file": PATH} in dns.zoneFiles"#))
    }

    @Test("a SOA record or a wildcard of the root is refused")
    func root() {
        for origin in ["", "$ORIGIN .\n"] {
            let line = origin.isEmpty ? 1 : 2
            #expect(
                Self.fault("\(origin). SOA ns. h. 1 1 1 1 1")
                    == "dir/db:\(line): a SOA record of the root would speak for every name there is; "
                    + "write the zone's own name"
            )
            #expect(
                Self.fault("\(origin)*. A 10.0.0.1").hasPrefix(
                    "dir/db:\(line): a wildcard of the root"
                )
            )
        }
        // In the style of BIND's files for secondary zones.
        #expect(Self.fault("$ORIGIN .\nx.example 5 A 10.0.0.1") == #"["x.example 5 A"]"#)
        #expect(Self.fault("$ORIGIN x.example\nwww 5 A 10.0.0.1") == #"["www.x.example 5 A"]"#)
    }

    @Test("a file for one zone has only records of that zone, and a single SOA record")
    func outside() {
        #expect(
            Self.fault("www A 10.0.0.1\nwww.y.example. A 10.0.0.2", zone: "x.example")
                == "dir/db:2: www.y.example is outside of the zone x.example; remove the record or "
                + "correct the name"
        )
        let twice = "a. SOA n. h. 1 1 1 1 1\nb. SOA n. h. 1 1 1 1 1\na. SOA n. h. 2 1 1 1 1"
        #expect(
            Self.fault(twice) == "dir/db:3: a has another SOA record (line 1); keep one of them"
        )
    }

    @Test(
        "without a TTL a record has that of $TTL, the last record, or the SOA's MINIMUM",
        arguments: [
            ("a. 30 A 10.0.0.1\nb. A 10.0.0.1", [30, 30]),
            ("a. 1h30m A 10.0.0.1\nb. IN A 10.0.0.1\nc. IN 1W A 10.0.0.1", [5400, 5400, 604800]),
            ("$TTL 1H\na. 30 A 10.0.0.1\nb. A 10.0.0.1", [30, 3600]),
            ("a. 30 A 10.0.0.1\n$TTL 2d\nb. A 10.0.0.1", [30, 172_800]),
            ("a. SOA n. h. 1 1 1 1 15m\nb. A 10.0.0.1", [900, 900]),
            ("a. 60 SOA n. h. 1 1 1 1 15m\nb. A 10.0.0.1", [60, 60]),
            ("a. A 10.0.0.1", [3600]),
            ("a. 0 A 10.0.0.1\nb. A 10.0.0.1", [0, 0]),
        ]
    )
    func ttl(text: String, expected: [Int]) throws {
        let found = try Self.lines(text.utf8).map { $0.split(separator: " ")[1] }
        #expect(found == expected.map { "\($0)" })
    }

    @Test("$INCLUDE reads another file, with a path relative to the including file")
    func include() throws {
        let files = [
            "dir/hosts": "www A 10.0.0.4\n$ORIGIN deep.x.example.\nz A 10.0.0.5",
            "/etc/more": "m A 10.0.0.6", "dir/loop": "$INCLUDE loop", "dir/bad": "\nwww A 10.0.0",
        ]
        let text = """
            $TTL 5
            $ORIGIN x.example.
            a A 10.0.0.1
            $INCLUDE hosts
              TXT "still a"
            $include "/etc/more" sub
            b A 10.0.0.2
            """
        #expect(
            try Self.lines(text.utf8, files: files) == [
                "a.x.example 5 A", "www.x.example 5 A", "z.deep.x.example 5 A", "a.x.example 5 TXT",
                "m.sub.x.example 5 A", "b.x.example 5 A",
            ]
        )
        #expect(
            Self.fault("$INCLUDE loop", files: files).contains("see whether one includes itself")
        )
        #expect(
            Self.fault("\n$INCLUDE none")
                == "dir/db:2: dir/none cannot be included: no such file; correct the path"
        )
        #expect(
            Self.fault("$INCLUDE bad", zone: "x.example", files: files).hasPrefix("dir/bad:2: ")
        )
    }

    @Test("$GENERATE creates a series of records")
    func generate() throws {
        func records(_ text: String) throws -> [String] {
            try ZoneText.records(
                in: text,
                origin: try DomainName("x.example"),
                defaultTTL: 5,
                file: "z"
            ).map { "\($0.owner) \($0.ttl) \($0.type) \($0.data.suffix(2))" }
        }
        #expect(
            try records("$GENERATE 8-12/2 h$ 1m IN A 10.0.0.$") == [
                "h8.x.example 60 A [0, 8]", "h10.x.example 60 A [0, 10]",
                "h12.x.example 60 A [0, 12]",
            ]
        )
        #expect(
            try records("$GENERATE 1-1 ${9,3}-${0,2,x}-${14,0,X}-\\$ A 10.0.0.${-1}")
                == ["010-01-f-\\$.x.example 5 A [0, 0]"]
        )
        #expect(
            try records("$GENERATE 18-18 ${0,3,n} PTR h$").first?.hasPrefix("2.1.x.example") == true
        )
        for bad in ["5-1", "a-b", "1", "1-2/0", "1-99999999999"] {
            #expect(
                Self.fault("$GENERATE \(bad) a$ A 10.0.0.1", zone: "x").hasPrefix(
                    "dir/db:1: \(bad) is"
                )
            )
        }
        #expect(
            Self.fault("$GENERATE 1-2 a${x A 10.0.0.1", zone: "x").contains("a${x is not a valid")
        )
        #expect(
            Self.fault("$GENERATE 0-4000000 a$ A 10.0.0.1", zone: "x").contains("more than 100000")
        )
        #expect(Self.fault("$GENERATE 1-2 a$ A", zone: "x").contains("needs FIRST-LAST"))
    }

    private static let clean =
        "$TTL 60\n$ORIGIN x.example.\n@ A 10.0.0.1\n  TXT \"a b\" ; c\nwww A 10.0.0.2\n"

    @Test("encoding, line ends and tabs make no difference")
    func saved() throws {
        let expected = try Self.lines(Self.clean.utf8)
        #expect(expected == ["x.example 60 A", "x.example 60 TXT", "www.x.example 60 A"])
        let texts = [
            Self.clean.replacing("\n", with: "\r\n"), Self.clean.replacing("\n", with: "\r"),
            Self.clean.replacing(" ", with: "\t").replacing("a\tb", with: "a b"),
            Self.clean.replacing("\n", with: " \t\n"), Self.clean.replacing("\n", with: "\n\n"),
            Self.clean.uppercased(), Self.clean.lowercased(), "\n\n" + Self.clean,
            Self.clean.replacing(" A", with: "\u{a0}A"), "\u{feff}" + Self.clean,
            "\u{feff}; one file\n\u{feff}" + Self.clean,
        ]
        for text in texts {
            #expect(try Self.lines(text.utf8) == expected, "\(text.debugDescription)")
        }
        let units = Array(Self.clean.utf16)
        let little = units.flatMap { [UInt8(truncatingIfNeeded: $0), UInt8($0 >> 8)] }
        let big = units.flatMap { [UInt8($0 >> 8), UInt8(truncatingIfNeeded: $0)] }
        for bytes in [[0xff, 0xfe] + little, [0xfe, 0xff] + big] {
            #expect(try Self.lines(bytes) == expected)
        }
        for bytes in [little, big] {
            let error = #expect(throws: ZoneTextError.self) { try Self.lines(bytes) }
            #expect(error?.description.hasSuffix("save it as UTF-8") == true)
        }
    }

    /// Zone files written by other servers, and their records in the zone `x.example`.
    private static let foreign: [(text: String, lines: [String])] = [
        // Debian's bind9, `db.local`: separated by tabs only.
        (
            """
            ;
            ; BIND data file for local loopback interface
            ;
            $TTL\t604800
            @\tIN\tSOA\tlocalhost. root.localhost. (
            \t\t\t      2\t\t; Serial
            \t\t\t 604800\t\t; Refresh
            \t\t\t  86400\t\t; Retry
            \t\t\t2419200\t\t; Expire
            \t\t\t 604800 )\t; Negative Cache TTL
            ;
            @\tIN\tNS\tlocalhost.
            @\tIN\tAAAA\t::1

            """, ["x.example 604800 SOA", "x.example 604800 NS", "x.example 604800 AAAA"]
        ),
        // BIND, for a secondary zone.
        (
            """
            $ORIGIN .
            $TTL 3600\t; 1 hour
            x.example\t\tIN SOA\tns.x.example. root.x.example. (
            \t\t\t\t2024010101 ; serial
            \t\t\t\t1H 15M 4W 1D
            \t\t\t\t)
            \t\t\tNS\tns.x.example.
            $ORIGIN x.example.
            $TTL 300\t; 5 minutes
            ns\t\t\tA\t10.0.0.1
            """, ["x.example 3600 SOA", "x.example 3600 NS", "ns.x.example 300 A"]
        ),
        // PowerDNS, `pdnsutil list-zone`.
        (
            """
            $ORIGIN .
            x.example\t3600\tIN\tSOA\tns.x.example hostmaster.x.example 1 10800 3600 604800 3600
            *.x.example\t60\tIN\tA\t10.0.0.2
            x.example\t60\tIN\tTXT\t"v=spf1 -all; \\"q\\""
            """, ["x.example 3600 SOA", "*.x.example 60 A", "x.example 60 TXT"]
        ),
        // A zone transfer printed by dig: it starts and ends with the SOA record.
        (
            """

            ; <<>> DiG 9.18 <<>> axfr x.example
            ;; global options: +cmd
            x.example.\t\t60\tIN\tSOA\tns. h. 1 2 3 4 5
            www.x.example.\t\t60\tIN\tCNAME\twww.example.net.
            x.example.\t\t60\tIN\tSOA\tns. h. 1 2 3 4 5
            ;; Query time: 0 msec
            """, ["x.example 60 SOA", "www.x.example 60 CNAME"]
        ),
        // Windows, with the hour of the last update of a host.
        (
            """
            ;
            ;  Database file x.example.dns for Default zone scope in zone x.example.
            ;      Zone version:  5
            ;

            @                       IN  SOA dc1.x.example. hostmaster.x.example. (
                                    \t\t5            ; serial number
                                    \t\t900          ; refresh
                                    \t\t600          ; retry
                                    \t\t86400        ; expire
                                    \t\t3600       ) ; default TTL
            ;
            ;  Zone NS records
            ;

            @                       NS\tdc1.x.example.
            _ldap._tcp              600\tSRV\t0 100 389\tdc1.x.example.
            dc1                     [AGE:3616283]\t1200\tA\t10.0.0.4
                                    [AGE:3616283]\t1200\tAAAA\tfd00::4
            """,
            [
                "x.example 3600 SOA", "x.example 3600 NS", "_ldap._tcp.x.example 600 SRV",
                "dc1.x.example 1200 A", "dc1.x.example 1200 AAAA",
            ]
        ),
    ]

    @Test("zone files written by other servers are accepted", arguments: foreign.indices)
    func servers(index: Int) throws {
        let (text, lines) = Self.foreign[index]
        #expect(try Self.lines(text.utf8, zone: "x.example") == lines)
        let windows = text.replacing("\n", with: "\r\n")
        #expect(try Self.lines(windows.utf8, zone: "x.example") == lines)
    }

    @Test(
        "extensions of other servers are refused with advice",
        arguments: [
            ("@ 0 WINS 10.0.0.1", "WINS is not a record type; remove the record or write TYPEn"),
            ("@ ALIAS www.example.net.", "ALIAS is not a record type; remove the record"),
            ("version.bind. CH TXT \"9\"", "the class is CH; write IN or nothing"),
            ("a TXT \"one\ntwo\"", "unmatched quotation mark"),
            ("$DATE 20260101000000", "$DATE is not read; only $ORIGIN"),
            ("@ NS ns\n@ CNAME www.example.net.", "x.example has a CNAME and another record"),
            (
                "x.example SOA ns. h. 1 2 3 4 5",
                "x.example.x.example has a SOA record in the file of the zone x.example; write @ or"
            ),
        ]
    )
    func refused(text: String, message: String) {
        let fault = Self.fault(text, zone: "x.example")
        #expect(fault.hasPrefix("dir/db:"))
        #expect(fault.contains(message))
    }

    @Test("typographic quotation marks are refused with advice")
    func damaged() {
        #expect(
            Self.fault("a. TXT \u{201c}v=spf1 -all\u{201d}")
                == "dir/db:1: a typographic quotation mark; write \""
        )
    }
}
