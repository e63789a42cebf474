import Base
import Harness
import LinuxSystem
import Testing

@Suite("The address from which a peer is reached", Requirement.namespaces, .timeLimit(.minutes(1)))
struct SourceAddressTests {
    @Test("a machine that has only a link-local address has none for a peer with a global one")
    func linkLocal() async throws {
        try await withNamespace { space in
            func source() throws -> String? {
                let peer = try #require(SocketEndpoint("[2001:db8::1]:2377"))
                return try NetworkNamespace.inside(path: space.path) { () throws(SystemError) in
                    Sockets.source(toward: peer).map { "\($0)" }
                }
            }
            for words in [
                "link add one type veth peer name two", "link set one up", "link set two up",
                "address add fe80::4/64 dev one nodad", "route add 2001:db8::/64 dev one",
            ] { _ = try await Harness.require("ip -n \(space.name) \(words)") }
            #expect(try source() == nil)
            _ = try await Harness.require(
                "ip -n \(space.name) address add 2001:db8::4/64 dev one nodad"
            )
            #expect(try source() == "2001:db8::4")
        }
    }
}
