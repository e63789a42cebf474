import Base
import Overlay
import Testing

@Suite("The default pools of a swarm in a cloud")
struct CloudPoolTests {
    @Test(
        "they leave out the /16 of the manager's addresses and name servers, unless nothing else is left",
        arguments: [
            (["10.0.5.0/24"], ["10.0.5.7", "10.1.0.2", "127.0.0.53", "fd00::1"], "10.2.0.0/15"),
            (["192.0.2.0/24"], ["192.0.2.1"], "10.0.0.0/8"),
            (["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/24"], ["192.168.0.5"], "192.168.1.0/24"),
        ]
    )
    func apart(routes: [String], addresses: [String], first: String) {
        let pools = AddressPools.pools(
            besides: routes.compactMap { CIDR($0) },
            near: addresses.compactMap { IPAddress($0) },
            subnetBits: 24
        )
        #expect(pools.first == CIDR(first))
    }

    @Test(
        "the pool of projects comes last, without what is routed or near",
        arguments: [
            ("192.0.2.0/24", "192.0.2.1", "172.16.128.0/17"),
            ("172.16.128.0/18", "192.0.2.1", "172.16.192.0/18"),
            ("192.0.2.0/24", "172.16.0.5", "10.0.0.0/8"),
        ]
    )
    func extra(route: String, address: String, last: String) {
        let pools = AddressPools.pools(
            besides: [CIDR(route)].compactMap(\.self),
            near: [IPAddress(address)].compactMap(\.self),
            adding: CIDR("172.16.128.0/17"),
            subnetBits: 24
        )
        #expect(pools.first == CIDR("10.0.0.0/8") && pools.last == CIDR(last))
    }
}
