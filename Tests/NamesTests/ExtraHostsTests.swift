import Base
import Names
import Testing

@Suite("A container's extra hosts")
struct ExtraHostsTests {
    @Test("the names of a block list count last")
    func blockList() {
        let hosts = ExtraHosts(
            (0..<2000).map { "0.0.0.0 ad\($0).example\n" }.joined()
                + "10.88.0.1 host.containers.internal\n"
        )
        #expect(hosts.isCut && hosts.text.contains("10.88.0.1 host.containers.internal"))
    }
    @Test(
        "they have only addresses, and not with profile docker",
        arguments: NamePolicy.Profile.allCases
    )
    func answers(profile: NamePolicy.Profile) throws {
        var registry = Registry(policy: NamePolicy(profile: profile), seed: 3)
        var sandbox = Sandbox(
            name: "box",
            place: .namespace(path: "/box"),
            networks: [try DomainName("net")]
        )
        let hosts = ExtraHosts(
            "192.0.2.1 NAS.lan # a comment\r\n192.0.2.2\tnas.lan\nnonsense\n::1 localhost"
        )
        #expect(hosts.text == "192.0.2.1 nas.lan\n192.0.2.2 nas.lan\n")
        sandbox.owner = Sandbox.Owner(service: "client", stack: "")
        sandbox.owner?.hosts = hosts
        _ = try registry.apply(.addSandbox(sandbox), at: .zero)
        let view = registry.view(
            of: sandbox,
            asking: [try #require(SocketEndpoint("192.0.2.53:53"))]
        )
        var key = NameKey(seed: 3)
        key.load(try DomainName("nas.lan"))
        let verdicts = [RecordType.a, .aaaa, .txt].map {
            "\(view.verdict(key, type: $0, in: registry.tables))".prefix { $0 != "(" }
        }
        #expect(
            verdicts
                == (profile == .docker
                    ? ["forward", "forward", "forward"] : ["answer", "noData", "supplement"])
        )
    }
}
