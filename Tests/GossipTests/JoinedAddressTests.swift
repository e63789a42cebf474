import Base
import Gossip
import Testing

@Suite("The address that waggle join has opened")
struct JoinedAddressTests {
    private func address(_ text: String) throws -> JoinedAddress {
        let parts = text.split(separator: "/").map { String($0) }
        let address = try #require(IPAddress(parts[0]))
        return JoinedAddress(
            address,
            subnet: parts.dropFirst().first.flatMap { Int($0) }.flatMap {
                CIDR(around: address, prefixBits: $0)
            }
        )
    }

    @Test(
        "gossip follows only a lasting address in the same subnet",
        arguments: [
            ("10.0.0.2/24", ["192.0.2.2/24", "10.0.0.3/24", "10.0.0.2/24"], "10.0.0.2"),
            ("10.0.0.2/24", ["192.0.2.2/24", "10.0.0.3/24"], "10.0.0.3"),
            ("10.0.0.2/24", ["192.0.2.2/24"], nil),
            ("10.0.0.2/8", ["10.1.0.1/24"], nil),
            ("10.0.0.2/24", ["10.0.0.3/8"], nil),
            ("100.64.0.2/32", ["100.64.0.3/32"], nil),
            ("10.0.0.2", ["10.0.0.3/24", "10.0.0.4"], nil),
            ("10.0.0.2", ["10.0.0.2/24"], "10.0.0.2"),
            ("fd00::2/64", ["fd00::dead/64", "fd00::3/64"], "fd00::3"),
        ] as [(String, [String], String?)]
    )
    func follows(joined: String, own: [String], expected: String?) throws {
        let all = try own.map { (try address($0), isLasting: !$0.contains("dead")) }
        #expect(try address(joined).current(among: all).map { "\($0.address)" } == expected)
    }
}
