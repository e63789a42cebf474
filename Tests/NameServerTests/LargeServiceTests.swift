import Base
import NameServer
import Names
import Synchronization
import Testing

@Suite("Services with very many endpoints")
struct LargeServiceTests {
    private static func endpoint(_ number: Int) throws -> Endpoint {
        var endpoint = Endpoint(
            id: "e\(number)",
            network: try DomainName("lab"),
            name: try DomainName("e\(number)")
        )
        endpoint.ipv4 = IPv4Address(UInt32(0x0a00_0000 + number * 7919 % 65_521))
        endpoint.service = ServiceMembership(name: try DomainName("web"))
        endpoint.ports = [ServicePort(transport: .tcp, name: "http", port: 80)]
        return endpoint
    }

    @Test(
        "after any changes, the tables are those that a new start would derive",
        arguments: UInt64(1)...6
    )
    func generated(seed: UInt64) throws {
        var dice = SeededGenerator(seed: seed)
        var registry = Registry(policy: NamePolicy(), seed: seed, compiler: .images)
        func drawn(_ number: Int) throws -> Endpoint {
            var endpoint = try Self.endpoint(number)
            if seed.isMultiple(of: 2) { endpoint.service?.vip4 = IPv4Address(10, 9, 0, 1) }
            if seed.isMultiple(of: 3) || dice.below(40) == 0 {
                endpoint.ipv6 = IPv6Address(high: 0xfd00 << 48, low: UInt64(number))
            }
            switch dice.below(16) {
            case 0: endpoint.ipv4 = try Self.endpoint(number / 2).ipv4
            case 1: endpoint.name = try Self.endpoint(number / 2).name
            case 2: endpoint.ports.append(ServicePort(transport: .tcp, name: "http", port: 81))
            case 3: endpoint.ports = [ServicePort(transport: .tcp, name: "http", port: 79)]
            case 4: endpoint.drained = true
            default: break
            }
            return endpoint
        }
        _ = try registry.apply(.addEndpoints(try (0..<45).map(drawn)), at: .zero)
        for step in 0..<80 {
            let number = Int(dice.below(80))
            let change: Change =
                registry.endpoints["e\(number)"] == nil
                ? .addEndpoints([try drawn(number)])
                : dice.below(5) == 0 ? .drainEndpoint("e\(number)") : .removeEndpoint("e\(number)")
            _ = try registry.apply(change, at: .zero)
            #expect(
                registry.audit(try DomainName("lab")).differences == 0,
                "step \(step): \(change)"
            )
        }
    }

    @Test("one that joins or leaves has only its own records encoded")
    func cost() throws {
        let encoded = Atomic(0)
        let compiler = RecordCompiler(
            image: { set in
                encoded.add(set.data.count, ordering: .relaxed)
                return RecordCompiler.images.image(set)
            },
            denial: RecordCompiler.images.denial,
            splice: RecordCompiler.images.splice
        )
        var registry = Registry(policy: NamePolicy(), seed: 1, compiler: compiler)
        _ = try registry.apply(.addEndpoints(try (0..<200).map(Self.endpoint)), at: .zero)
        encoded.store(0, ordering: .relaxed)
        _ = try registry.apply(.addEndpoints([try Self.endpoint(200)]), at: .zero)
        _ = try registry.apply(.removeEndpoint("e0"), at: .zero)
        let count = encoded.load(ordering: .relaxed)
        #expect(count < 10)
    }
}
