import Harness
import LinuxSystem
import Testing

@Suite("Tables of nftables that are copied between namespaces", Requirement.namespaces)
struct FilterTemplatesTests {
    @Test("a table that is copied to another namespace equals the one that nft loads")
    func copiedRules() async throws {
        let templates = FilterTemplates(table: "t")
        @Sendable func rules(port: UInt16) -> String {
            """
            map m { type ipv4_addr : verdict; size 9; }
            chain c { type nat hook output priority -100; ip daddr vmap @m; meta l4proto { tcp, udp } th dport \(port) reject; }

            """
        }
        func listing(_ load: @escaping @Sendable () throws -> Void) throws -> String {
            try NetworkNamespace.insideNew {
                Result {
                    try load()
                    return try Program.output(of: "nft", ["list", "ruleset"], input: "")
                }
            }.get()
        }
        let copied = try listing {
            let template = try templates.template(of: rules(port: FilterTemplate.anyPort))
            for port: UInt16 in [7, 40_001] {
                try NetlinkSocket().changeFilter {
                    template.put(port: port, in: &$0)
                }
            }
        }
        let loaded = try listing {
            let text = "table ip t {\n\(rules(port: 40_001))}\n"
            try Program.run("nft", ["-f", "-"], input: text)
        }
        #expect(copied == loaded && copied.contains("40001"))
    }
}
