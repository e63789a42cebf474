import Base
import Names
import Testing

@Suite("Who is answered, and where a sandbox's queries go")
struct ReachTests {
    private let network: DomainName

    init() throws { network = try DomainName("lab") }

    @Test("without stated subnets, an endpoint's neighbours are strangers")
    func neighbours() throws {
        var registry = Registry(policy: NamePolicy(), seed: 3)
        var endpoint = Endpoint(id: "a", network: network, name: try DomainName("a"))
        endpoint.ipv4 = IPv4Address(203, 0, 114, 5)
        _ = try registry.apply(.addEndpoints([endpoint]), at: .zero)
        let place = try #require(SocketEndpoint("192.0.2.1:53"))
        let view = registry.view(
            of: Sandbox(name: "s", place: .address(place), networks: [network]),
            asking: [place]
        )
        var key = NameKey(seed: 3)
        let admitted = [5, 6].map {
            view.admits(.v4(IPv4Address(203, 0, 114, $0)), registry.tables, key: &key)
        }
        #expect(admitted == [true, false])
        key.load(try DomainName("6.114.0.203.in-addr.arpa"))
        #expect(view.verdict(key, type: .ptr, in: registry.tables).upstreams != nil)
    }

    @Test("only ordinary tasks and listeners share the host's upstreams")
    func sources() throws {
        let registry = Registry(policy: NamePolicy(), seed: 3)
        let servers = ["127.0.0.53:53", "192.0.2.53:53"].compactMap { SocketEndpoint($0) }
        func ways(_ sandbox: Sandbox) -> [String] {
            registry.view(of: sandbox, asking: servers).upstreams.upstreams.map {
                $0.source == .host ? "host" : $0.stub == nil ? "inside" : "by its route"
            }
        }
        var sandbox = Sandbox(name: "s", place: .namespace(path: "/s"), networks: [network])
        #expect(ways(sandbox) == ["by its route", "inside"])
        sandbox.owner = Sandbox.Owner(service: "web", stack: "")
        #expect(ways(sandbox) == ["host", "host"])
        sandbox.owner?.hasOwnRoutes = true
        #expect(ways(sandbox) == ["by its route", "inside"])
        sandbox.upstreams = [UpstreamChoice(servers[1])]
        #expect(ways(sandbox) == ["host"])
    }
}
