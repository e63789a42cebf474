import Base
import Foundation
import Names
import Testing

@Suite("Rewriting resolv.conf")
struct ResolvConfRewriteTests {
    private static func address(_ text: String) throws -> IPAddress {
        try #require(IPAddress(text))
    }

    private static func choice(_ text: String, sandbox: Bool = false) throws -> UpstreamChoice {
        UpstreamChoice(
            try #require(SocketEndpoint(text, defaultPort: 53)),
            fromSandbox: sandbox
        )
    }

    private static func rewrite(
        _ original: String?,
        _ change: (inout ResolvConfRewrite.Circumstances) throws -> Void = { _ in }
    ) throws -> ResolvConfRewrite {
        var circumstances = ResolvConfRewrite.Circumstances(path: "/c/resolv.conf")
        circumstances.hostServers = [try address("10.1.1.1"), try address("10.1.1.2")]
        try change(&circumstances)
        return ResolvConfRewrite(original, circumstances)
    }

    @Test("the nameserver is replaced, search and options are kept, old servers are in a comment")
    func whole() throws {
        let result = try Self.rewrite(
            """
            # from the host
            nameserver 10.1.1.1
            nameserver 10.1.1.2
            search corp.example
            options timeout:2
            """
        )
        #expect(
            result.text == """
                nameserver 127.0.0.11
                search corp.example
                options timeout:2 ndots:0

                # Based on host file: '/c/resolv.conf' (internal resolver)
                # ExtServers: [host(10.1.1.1) host(10.1.1.2)]
                # Overrides: []
                # Option ndots from: internal
                # Written by Waggle; what stood here comes back when the container goes.

                """
        )
        #expect(
            try result.found.upstreams == [Self.choice("10.1.1.1"), Self.choice("10.1.1.2")]
        )
        #expect(result.warnings == [])
    }

    @Test(
        "search, options and other lines are rewritten",
        arguments: [
            // An `ndots` option in the file is kept.
            ("options ndots:2 rotate", ["options ndots:2 rotate", "ndots from: host"]),
            ("options ndots:x rotate", ["options rotate ndots:0\n", "ndots from: internal"]),
            ("options a\noptions b", ["options a b ndots:0\n"]),
            ("domain one.example\nsearch two.example Three", ["search two.example Three\n"]),
            ("search one\ndomain two", ["search two\n"]),
            // With these entries musl and glibc stop the search before they query the name itself.
            ("search bad..name ok", ["search ok\n"]),
            ("search . corp.example", ["search corp.example\n"]),
            ("search .", ["nameserver 127.0.0.11\noptions ndots:0\n"]),
            ("search corp.example .\noptions ndots:1", ["search corp.example\noptions ndots:1\n"]),
            (
                "\u{feff}Search A.Example\r\nOPTIONS NDOTS:2\r\n",
                ["search A.Example\noptions ndots:2\n"]
            ),
            ("sortlist 10.0.0.0/8\nfamily inet6", ["sortlist 10.0.0.0/8\nfamily inet6\n"]),
            ("lookup file bind\r", ["lookup file bind\n"]),
            ("nameserver dns.example", ["Invalid nameservers: [dns.example]"]),
            ("", ["nameserver 127.0.0.11\noptions ndots:0\n\n"]),
        ]
    )
    func lines(original: String, parts: [String]) throws {
        let text = try Self.rewrite(SavedText.text(Array(original.utf8))).text
        for part in parts { #expect(text.contains(part), "\(text)") }
        #expect(text.hasPrefix("nameserver 127.0.0.11\n"))
        #expect(text.components(separatedBy: "\nnameserver ").count == 1)
    }

    @Test(
        "the host's servers and loopback are queried from the host, others from the container",
        arguments: [
            ("nameserver 10.1.1.1", ["10.1.1.1"], [false]),
            ("nameserver 127.0.0.53", ["127.0.0.53"], [false]),
            ("nameserver ::1", ["::1"], [false]),
            ("nameserver 9.9.9.9\nnameserver 10.1.1.2", ["9.9.9.9", "10.1.1.2"], [true, false]),
            ("nameserver 127.0.0.11", [], []),
            ("nameserver 0.0.0.0", ["127.0.0.1"], [false]),
            ("nameserver 10.65538", ["10.1.0.2"], [true]),
            (
                "nameserver 9.9.9.1\nnameserver 9.9.9.2\nnameserver 9.9.9.3\nnameserver 9.9.9.4",
                ["9.9.9.1", "9.9.9.2", "9.9.9.3"], [true, true, true]
            ),
        ]
    )
    func servers(original: String, addresses: [String], inside: [Bool]) throws {
        let result = try Self.rewrite(original)
        #expect(result.found.upstreams.map { "\($0.address.address)" } == addresses)
        #expect(result.found.upstreams.map { $0.fromSandbox } == inside)
        let shown = zip(addresses, inside).map { $1 ? $0 : "host(\($0))" }
        let comment =
            shown.isEmpty
            ? "# NO EXTERNAL NAMESERVERS DEFINED\n"
            : "# ExtServers: [\(shown.joined(separator: " "))]\n"
        #expect(result.text.contains(comment), "\(result.text)")
    }

    @Test("a link-local server is queried on its interface, and over TCP if the file says so")
    func linkLocal() throws {
        let result = try Self.rewrite("nameserver fe80::1%eth0\noptions use-vc ndots:3")
        let server = try #require(result.found.upstreams.first)
        #expect(server.text == "fe80::1%eth0" && server.fromSandbox && server.isStreamOnly)
        #expect(result.found.hasNdots)
        #expect(result.text.contains("# ExtServers: [fe80::1%eth0]\n"))
        #expect(try !Self.rewrite("options rotate").found.hasNdots)
    }

    @Test("configured upstreams replace those of the file, also in the comment")
    func named() throws {
        let result = try Self.rewrite("nameserver 10.1.1.1") { circumstances in
            circumstances.named = [
                try Self.choice("192.0.2.53:5353"), try Self.choice("9.9.9.9", sandbox: true),
            ]
        }
        #expect(result.text.contains("# ExtServers: [host(192.0.2.53:5353) 9.9.9.9]\n"))
        #expect(result.text.contains("# Overrides: [nameservers]\n"))
        #expect(result.found.upstreams.map { "\($0.address.address)" } == ["10.1.1.1"])
    }

    @Test("without servers in the file the daemon's upstreams are used and named")
    func defaults() throws {
        let result = try Self.rewrite(nil) { circumstances in
            circumstances.defaults = [try Self.choice("192.0.2.1")]
        }
        #expect(result.text.contains("# ExtServers: [host(192.0.2.1)]\n"))
        #expect(result.found.upstreams == [])
    }

    @Test("a rewritten file has one server, and is rewritten to the same text")
    func again() throws {
        let original = "nameserver 10.1.1.1\nsearch a b\noptions rotate\nfamily inet\n"
        let once = try Self.rewrite(original).text
        let twice = try Self.rewrite(once)
        #expect(twice.found.upstreams == [])
        let end = "\n\n#"
        #expect(once.components(separatedBy: end)[0] == twice.text.components(separatedBy: end)[0])
    }

    @Test("a path cannot break out of its comment")
    func path() throws {
        let result = try Self.rewrite(nil) { $0.path = "/a\nnameserver 6.6.6.6" }
        #expect(result.text.contains("'/a?nameserver 6.6.6.6'"))
        #expect(ResolvConf(result.text).nameServers == [])
    }
}

@Suite("The hosts file")
struct HostsFileTests {
    private static let usual = """
        127.0.0.1\tlocalhost
        ::1\tlocalhost ip6-localhost ip6-loopback
        fe00::\tip6-localnet
        ff00::\tip6-mcastprefix
        ff02::1\tip6-allnodes
        ff02::2\tip6-allrouters

        """

    @Test(
        "the container's own name is added, existing lines are kept",
        arguments: [
            (nil, "web", Self.usual + "10.0.1.5\tweb\n"),
            ("", "web.example.org", Self.usual + "10.0.1.5\tweb.example.org web\n"),
            ("127.0.0.1 localhost", "web", "127.0.0.1 localhost\n10.0.1.5\tweb\n"),
            (
                "127.0.0.1 localhost\n10.0.1.5 other web # x\n", "web",
                "127.0.0.1 localhost\n10.0.1.5 other web # x\n"
            ),
            (
                "127.0.0.1 localhost\n10.0.1.5 other # web\n", "web",
                "127.0.0.1 localhost\n10.0.1.5 other # web\n10.0.1.5\tweb\n"
            ),
            ("# localhost\n", "web", Self.usual + "# localhost\n10.0.1.5\tweb\n"),
            ("127.0.0.1 localhost\n", nil, "127.0.0.1 localhost\n"),
            // With a byte order mark and CRLF.
            (
                "\u{feff}127.0.0.1\tLocalHost\r\n\r\n10.0.1.5 WEB \r\n", "web",
                "127.0.0.1\tLocalHost\r\n\r\n10.0.1.5 WEB \r\n"
            ),
        ] as [(String?, String?, String)]
    )
    func names(original: String?, hostname: String?, expected: String) throws {
        let address = try #require(IPAddress("10.0.1.5"))
        let saved = try original.map { try SavedText.text(Array($0.utf8)) }
        let text = HostsFile.text(saved, hostname: hostname, addresses: [address])
        #expect(text == expected)
        #expect(HostsFile.text(text, hostname: hostname, addresses: [address]) == text)
    }
}
