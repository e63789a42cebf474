import Base
import InProcess
import LDNS
import LinuxSystem
import NameServer
import Testing

@Suite("IPv4 and IPv6 clients", .ownThread, .serialized)
struct FamilyTests {
    private static let loopback4 = IPAddress.v4(IPv4Address(127, 0, 0, 1))
    private static let loopback6 = IPAddress.v6(IPv6Address(high: 0, low: 1))

    private static func any6(_ port: UInt16) -> SocketEndpoint {
        SocketEndpoint(address: .v6(IPv6Address(high: 0, low: 0)), port: port)
    }

    @Test("a resolver at [::] answers IPv4 and IPv6 clients over UDP and TCP")
    func both() throws {
        // A port that the kernel chooses for UDP may be that of an IPv4 connection of another test.
        let fixture = try Fixture(at: Self.any6(.random(in: 12_000..<20_000)))
        let query = Query("web", .a)
        for address in [Self.loopback4, Self.loopback6] {
            let place = SocketEndpoint(address: address, port: fixture.endpoint.port)
            let datagram = try #require(try fixture.datagram(query.bytes, to: place))
            #expect(try DecodedMessage(datagram).answer.count == 3)
            let client = try StreamClient(place)
            try client.send(framed(query.bytes))
            let message = try #require(try client.messages(1).first)
            #expect(try DecodedMessage(message).answer.count == 3)
        }
        #expect(fixture.count(.refused) == 0)
    }

    @Test("if another resolver has the port at 0.0.0.0, one at [::] serves IPv6 only")
    func beside() throws {
        let all4 = SocketEndpoint(address: .v4(IPv4Address(0)), port: 0)
        let first = try Fixture(at: all4)
        let second = try Fixture(at: Self.any6(first.endpoint.port))
        for (address, fixture) in [(Self.loopback4, first), (Self.loopback6, second)] {
            let place = SocketEndpoint(address: address, port: first.endpoint.port)
            _ = try #require(try fixture.datagram(Query("web", .a).bytes, to: place))
            #expect(fixture.count(.localAnswers) == 1)
        }
    }
}
