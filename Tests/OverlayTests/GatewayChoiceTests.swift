import Base
import Overlay
import Testing

@Suite("The gateway bridge's subnet and the engine's pools")
struct GatewayChoiceTests {
    private static func choice(_ base: String, former: String = "") throws -> GatewayChoice {
        var choice = GatewayChoice()
        choice.enginePools = [
            try #require(CIDR(base).flatMap { GatewayChoice.Pool(base: $0, bits: 24) })
        ]
        (choice.former, choice.swarmPools) = (CIDR(former), [try #require(CIDR("10.0.0.0/8"))])
        return choice
    }

    @Test(
        "it is in the pools, unless the node had another",
        arguments: [
            ("192.168.208.0/20", "", "192.168.209.0/24"),
            ("192.168.208.0/20", "172.18.0.0/16", "172.18.0.0/16"),
            // The swarm's networks begin at the start.
            ("10.0.0.0/16", "", "10.0.255.0/24"),
            ("10.200.0.0/16", "10.200.7.0/24", "10.200.7.0/24"),
            ("192.168.208.0/24", "", "none"),
        ]
    )
    func subnet(pool: String, former: String, wanted: String) throws {
        let routes = [try #require(CIDR("192.168.208.0/24"))]
        #expect(try Self.choice(pool, former: former).subnet(besides: routes) == CIDR(wanted))
    }

    @Test("a subnet outside the pools is named, until the configuration chooses it")
    func objection() throws {
        var (choice, old) = (try Self.choice("10.200.0.0/16"), try #require(CIDR("172.18.0.0/16")))
        #expect(
            choice.objection(to: old)?.description.contains(
                "outside the engine's default-address-pools"
            )
                == true
        )
        #expect(choice.objection(to: try #require(CIDR("10.200.3.0/24"))) == nil)
        choice.configured = old
        #expect(choice.objection(to: old) == nil && choice.subnet(besides: []) == old)
        #expect(choice.subnet(besides: [old]) == nil)
        choice.configured = CIDR("10.9.0.0/24")
        #expect(choice.objection(to: old)?.description.contains("restart the machine") == true)
    }
}
