import Base
import Names
import Testing

@Suite("resolv.conf")
struct ResolvConfTests {
    @Test("a typical file")
    func usual() throws {
        let conf = ResolvConf(
            """
            # made by hand
            nameserver 192.0.2.53
            nameserver 2001:db8::53
            search Corp.Example example.net
            options timeout:2 ndots:3 rotate
            """
        )
        #expect(
            conf.nameServers.map(\.endpoint.description) == ["192.0.2.53:53", "[2001:db8::53]:53"]
        )
        #expect(conf.search.map(\.description) == ["corp.example", "example.net"])
        #expect(conf.ndots == 3)
        #expect(conf.options == ["timeout:2", "ndots:3", "rotate"])
        #expect(conf.warnings == [])
    }

    @Test(
        "unusual lines cause at most a warning",
        arguments: [
            ("nameserver 10.0.0.1 10.0.0.2", ["10.0.0.1", "10.0.0.2"], 1),
            ("nameserver\t10.0.0.1  # main", ["10.0.0.1"], 0),
            ("nameserver 10.0.0.1;second", ["10.0.0.1"], 0),
            ("  nameserver 10.0.0.1\r\nnameserver 10.0.0.2", ["10.0.0.1", "10.0.0.2"], 0),
            ("nameserver 127.0.0.11\nnameserver 10.0.0.1", ["10.0.0.1"], 1),
            ("nameserver 10.0.0.1\nnameserver 10.0.0.1", ["10.0.0.1"], 0),
            // Addresses in the forms that the C library accepts.
            ("nameserver 0.0.0.0\nnameserver ::", ["127.0.0.1", "::1"], 0),
            ("nameserver 127.3\nnameserver 0x7f.1", ["127.0.0.3", "127.0.0.1"], 0),
            ("nameserver 2130706433\nnameserver 012.1.258", ["127.0.0.1", "10.1.1.2"], 0),
            ("nameserver 127.11", [], 1),
            ("nameserver 1.2.3.256\nnameserver 08.1\nnameserver 1.2.3.4.5", [], 3),
            ("nameserver 10.0.0.1%eth0", [], 1),
            // With a byte order mark, CRLF, tabs or upper case.
            ("\u{feff}nameserver 10.0.0.1\r\n\r\n", ["10.0.0.1"], 0),
            ("NameServer\t10.0.0.1 \t\nNAMESERVER FD00::1", ["10.0.0.1", "fd00::1"], 0),
            ("nameserver", [], 1),
            ("nameserver dns.example", [], 1),
            ("nameserver 10.0.0.1:53", [], 1),
            ("nameserver fe80::1%", [], 1),
            ("nameserverx 10.0.0.1\n\u{0}\u{1}", [], 2),
            ("search a..b\nsortlist 10.0.0.0", [], 1),
            ("options ndots:x", [], 1),
            ("", [], 0),
        ]
    )
    func odd(text: String, servers: [String], warnings: Int) throws {
        let conf = ResolvConf(try SavedText.text(Array(text.utf8)))
        #expect(conf.nameServers.map(\.endpoint.address.description) == servers)
        #expect(conf.warnings.count == warnings)
    }

    @Test("a link-local server keeps its interface")
    func scope() throws {
        let server = try #require(ResolvConf("nameserver fe80::1%eth0").nameServers.first)
        #expect(server.scope?.description == "eth0")
        #expect(server.endpoint.description == "[fe80::1]:53")
    }

    @Test("the last search or domain line wins")
    func search() {
        #expect(ResolvConf("search a b\ndomain c").search.map(\.description) == ["c"])
        #expect(ResolvConf("search a\nsearch").search == [])
        #expect(ResolvConf("search . a a").search.map(\.description) == ["a"])
    }

    @Test(
        "a file without servers means 127.0.0.1, as in the C library",
        arguments: [
            "", "\n", "search example.org\n", "nameserver dns.example", "# nameserver 9.9.9.9",
        ]
    )
    func nobody(text: String) {
        let servers = ResolvConf(text, own: nil).askedServers
        #expect(servers.map(\.endpoint.description) == ["127.0.0.1:53"])
    }

    @Test("on the host itself 127.0.0.11 is a normal server")
    func containerEngine() {
        let servers = ResolvConf("nameserver 127.0.0.11", own: nil).askedServers
        #expect(servers.map(\.endpoint.description) == ["127.0.0.11:53"])
    }

    @Test("use-vc in any letter case means TCP")
    func stream() {
        #expect(ResolvConf("options rotate use-vc").asksOverTCP)
        #expect(ResolvConf("Options USE-VC\r\n").asksOverTCP)
        #expect(!ResolvConf("options rotate\n# use-vc").asksOverTCP)
    }

    @Test("ndots is limited as in glibc")
    func ndots() {
        #expect(ResolvConf("options ndots:99").ndots == 15)
        #expect(ResolvConf("options ndots:-1").ndots == nil)
        #expect(ResolvConf("options rotate").ndots == nil)
    }
}
