import Base
import Overlay
import Seeds
import Testing

@Suite("IPv6 on a node")
struct IPv6Tests {
    /// Carries out up to `limit` operations of a plan; returns how many it has.
    @discardableResult
    private func run(_ tables: OverlayTables, on view: inout KernelView, limit: Int = .max) -> Int {
        let operations = OverlayPlan(from: view, to: tables).steps.flatMap(\.operations)
        for operation in operations.prefix(limit) {
            if case .set(let setting) = operation.action, setting.name.hasPrefix("ipv6"),
                setting.name.hasSuffix("/forwarding"), setting.value != "0"
            {
                #expect(
                    view.ipv6?.settings.values.contains { $0["accept_ra"] == "1" } == false,
                    "the kernel would delete advertised routes"
                )
                #expect(view.rules[.outbound] != nil, "the machine would forward for anybody")
            }
            view.apply(operation)
        }
        return operations.count
    }

    @Test(
        "the way out comes and goes, and leaves the machine as it was",
        arguments: Seeds.of(1...500 as ClosedRange<UInt64>, atLeast: 40)
    )
    func host(seed: UInt64) throws {
        var (dice, host, view) = (SeededGenerator(seed: seed), IPv6Host(), KernelView())
        let isRouter = dice.below(4) == 0
        host.settings["all"] = ["forwarding": isRouter ? "1" : "0"]
        for name in ["default", "eth0", "eth0.7", "wg0"] {
            host.settings[name] = [
                "forwarding": "\(dice.below(2))", "accept_ra": "\(dice.below(3))",
            ]
        }
        view.ipv6 = host
        let plain = OverlayTables(
            gateway: GatewayBridge(subnet: try #require(CIDR("172.18.0.0/24")))
        )
        var tables = plain
        tables.gateway?.prefix = IPv6Prefix(swarm: "\(seed)")
        var interrupted = view
        let count = run(tables, on: &view)
        #expect(view.ipv6?.address != nil && run(tables, on: &view) == 0)
        #expect(
            view.ipv6?.settings
                == host.settings.merging(
                    isRouter ? [:] : ["all": ["forwarding": IPv6Host.forContainers]]
                ) { $1 }
        )
        run(plain, on: &view)
        #expect(view.ipv6 == host && view.rules[.outbound] == nil)

        run(tables, on: &interrupted, limit: Int(dice.below(UInt32(count))))
        run(tables, on: &interrupted)
        for (name, old) in host.settings where name != "all" && old["forwarding"] == "0" {
            #expect(interrupted.ipv6?.settings[name]?["forwarding"] == "0")
        }
    }
}
