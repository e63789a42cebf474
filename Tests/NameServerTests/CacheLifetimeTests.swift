import DNSWire
import NameServer
import Names
import Testing

@Suite("How long a forwarded reply is kept")
struct CacheLifetimeTests {
    private func name(_ number: Int) -> [UInt8] { [1, UInt8(97 + number), 0] }

    private func record(_ owner: Int, type: UInt8, ttl: UInt8, _ data: [UInt8]) -> [UInt8] {
        name(owner) + [0, type, 0, 1, 0, 0, 0, ttl, 0, UInt8(data.count)] + data
    }

    @Test(
        "a denial behind aliases lasts no longer than its SOA record says, and without one not at all",
        arguments: 0...2,
        [0, 3] as [UInt8]
    )
    func denials(aliases: Int, code: UInt8) throws {
        for (ttl, minimum, expected) in [
            (200, 2, 2), (3, 200, 3), (nil, 0, 0), (200, 200, aliases == 0 ? 200 : 100),
        ] as [(UInt8?, UInt8, UInt32)] {
            var bytes: [UInt8] = [
                0, 1, 0x81, 0x80 | code, 0, 1, 0, UInt8(aliases), 0, ttl == nil ? 0 : 1, 0, 0,
            ]
            bytes += name(0) + [0, 1, 0, 1]
            for number in 0..<aliases {
                bytes += record(number, type: 5, ttl: 100, name(number + 1))
            }
            if let ttl {
                bytes += record(
                    aliases,
                    type: 6,
                    ttl: ttl,
                    Array(repeating: 0, count: 21) + [minimum]
                )
            }
            #expect(
                UpstreamReply(bytes.span, try ReplyWalker(bytes.span)).lifetimeSeconds == expected
            )
        }
    }
}
