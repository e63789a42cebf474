import Base
import Overlay
import Testing

@Suite("Plans for encrypted networks")
struct EncryptionPlanTests {
    private static func key(_ letter: Character) throws -> WireGuardKey {
        try #require(WireGuardKey(String(repeating: letter, count: 42) + "A="))
    }

    private func tables() throws -> OverlayTables {
        let (id, gateway) = (
            try #require(OverlayID("vault")), try #require(InterfaceIP("10.0.1.1/24"))
        )
        var network = OverlayNetwork(id: id, gateways: [gateway], tunnels: [gateway.subnet: 4097])
        network.isEncrypted = true
        let leg = ContainerLeg(network: id, address: try #require(InterfaceIP("10.0.1.5/24")))
        let container = AttachedContainer(
            id: try #require(OverlayID("task")),
            namespace: NamespacePath(pid: 7),
            legs: [leg]
        )
        var tables = OverlayTables(networks: [network], containers: [container])
        tables.tunnel = TunnelEnd(address: .v4(IPv4Address(192, 0, 2, 1)), port: 4789, mtu: 1500)
        tables.encryption = Encryption(
            device: "wg-a",
            privateKey: try Self.key("a"),
            publicKey: try Self.key("b")
        )
        return tables
    }

    private func operations(_ view: KernelView, _ tables: OverlayTables) -> [OverlayOperation] {
        OverlayPlan(from: view, to: tables).steps.flatMap(\.operations)
    }

    @Test("after a crash at any step, tunnels send only from WireGuard's namespace")
    func interrupted() throws {
        let tables = try tables()
        let all = operations(KernelView(), tables)
        for count in all.indices {
            var view = KernelView()
            for operation in all.prefix(count) { view.apply(operation) }
            let rest = operations(view, tables)
            var tunnels = 0
            for operation in all.prefix(count) + rest {
                guard case .addTunnel(_, _, let end, _) = operation.action else { continue }
                tunnels += 1
                #expect(operation.place == .network(.wireGuard) && end.payload == 1390)
            }
            #expect(tunnels > 0)
            for operation in rest { view.apply(operation) }
            #expect(operations(view, tables) == [])
        }
    }

    @Test("a new peer only changes WireGuard's configuration")
    func peer() throws {
        var (tables, view) = (try tables(), KernelView())
        for operation in operations(view, tables) { view.apply(operation) }
        tables.encryption?.peers[.v4(IPv4Address(192, 0, 2, 2))] = try Self.key("c")
        let actions = operations(view, tables).map(\.action)
        let (encryption, end) = (try #require(tables.encryption), try #require(tables.tunnel))
        #expect(actions.dropLast() == [.wait(milliseconds: 25), .setWireGuard(encryption, end)])
    }

    @Test("neighbouring nodes start WireGuard at different times, so their handshakes do not cross")
    func turns() throws {
        var tables = try tables()
        var waits: Set<Int32> = []
        for host in UInt8(1)...8 {
            tables.tunnel = TunnelEnd(
                address: .v4(IPv4Address(192, 0, 2, host)),
                port: 4789,
                mtu: 1500
            )
            let actions = operations(KernelView(), tables).map(\.action)
            for case .wait(let time) in actions.prefix(while: {
                $0 != .addWireGuard("wg-a", mtu: 1440)
            }) {
                waits.insert(time)
            }
        }
        #expect(waits.count == 8)
    }

    @Test("without a key there is no tunnel, and a problem")
    func noKey() throws {
        var tables = try tables()
        tables.encryption = nil
        #expect(
            OverlayPlan(from: KernelView(), to: tables).problems == [],
            "a single node needs none"
        )
        let peer = OverlayPeer(
            address: IPv4Address(10, 0, 1, 6),
            node: .v4(IPv4Address(192, 0, 2, 2))
        )
        tables.peers[try #require(OverlayID("vault"))] = [try #require(peer)]
        #expect(
            OverlayPlan(from: KernelView(), to: tables).problems.map(\.subject) == [.encryption]
        )
        for case .addTunnel in operations(KernelView(), tables).map(\.action) {
            Issue.record("a tunnel was planned")
        }
    }

    @Test("a key cannot add lines to the configuration", arguments: ["", "a\n", "=", "é"])
    func invalid(text: String) {
        #expect(
            WireGuardKey(text + String(repeating: "a", count: 41 - text.count / 2) + "A=") == nil
        )
    }
}
