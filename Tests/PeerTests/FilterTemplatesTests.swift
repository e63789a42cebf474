import Harness
import LinuxSystem
import Testing

@Suite("Tables of nftables that are copied between namespaces", Requirement.namespaces)
struct FilterTemplatesTests {
    @Test("a table that is copied to another namespace equals the one that nft loads")
    func copiedRules() async throws {
        let templates = FilterTemplates(table: "t")
        func listing(port: UInt16, isCopied: Bool) async throws -> String {
            let rules = """
                table ip t {
                  map m { type ipv4_addr : verdict; size 9; }
                  chain c { type nat hook output priority -100; ip daddr vmap @m; meta l4proto { tcp, udp } th dport \(port) reject; }
                }

                """
            return try await withNamespace { space in
                try NetworkNamespace.inside(path: "/run/netns/\(space.name)") { () -> String in
                    func load() { try? Program.run("nft", ["-f", "-"], input: rules) }
                    if isCopied {
                        templates.load("", port: port) { if port == 40_000 { load() } }
                    } else {
                        load()
                    }
                    return (try? Program.output(of: "nft", ["list", "ruleset"], input: "")) ?? ""
                }
            }
        }
        #expect(try await listing(port: 40_000, isCopied: true).contains("40000"))
        #expect(
            try await listing(port: 40_001, isCopied: true)
                == listing(port: 40_001, isCopied: false)
        )
    }
}
