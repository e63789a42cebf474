import Harness
import LinuxSystem
import Testing

@Suite(
    "Marks in hardware addresses",
    Requirement.namespaces,
    Requirement.tools("busybox"),
    .timeLimit(.minutes(1))
)
struct MarkedDestinationTests {
    /// busybox counts its own time with a signal that programs started here do not get.
    private static func ping(_ space: Namespace) async throws -> Bool {
        try await space.run("timeout -s KILL 1 busybox ping -c 1 192.0.2.2").status == 0
    }

    private static func writeMark(in space: Namespace) throws {
        try NetworkNamespace.inside(path: space.path) { () throws(SystemError) in
            let socket = try NetlinkSocket()
            do throws(NetlinkRefusal) {
                try socket.changeFilter { $0.keepReplyPath(device: "eth0", table: "answers") }
            } catch {
                throw error.error
            }
        }
    }

    @Test("a packet's mark becomes the end of its destination address, and others stay")
    func marked() async throws {
        try await withNamespace { near in
            try await withNamespace { far in
                try await near.connect("192.0.2.1/24", to: far, "192.0.2.2/24")
                let link = "link set eth0 address 02:42:c0:00:02:02"
                _ = try await Harness.require("ip -n \(far.name) \(link)")
                let wrong = "neighbour replace 192.0.2.2 lladdr 02:42:00:00:00:00 dev eth0"
                _ = try await Harness.require("ip -n \(near.name) \(wrong) nud permanent")
                // The mark's bytes, in the machine's order, are those of 192.0.2.2.
                let rules = """
                    table ip marks {
                      chain out {
                        type filter hook output priority 0
                        ip protocol icmp meta mark set 0x020200c0
                      }
                    }
                    """
                #expect(try await near.run("nft", rules).status == 0)
                #expect(try await !Self.ping(near))

                try Self.writeMark(in: near)
                // Again, in place of the first.
                try Self.writeMark(in: near)
                #expect(try await Self.ping(near))
                let shown = try await near.rules()
                #expect(shown.split(separator: "table netdev answers").count == 2)
                #expect(shown.contains("hook egress device \"eth0\" priority"))

                #expect(try await near.run("nft delete table ip marks").status == 0)
                #expect(try await !Self.ping(near))
                let right = wrong.replacing("00:00:00:00", with: "c0:00:02:02")
                _ = try await Harness.require("ip -n \(near.name) \(right) nud permanent")
                #expect(try await Self.ping(near))
            }
        }
    }

    @Test("a kernel that lacks a part is told from other refusals")
    func refusal() async throws {
        try await withNamespace { space in
            let lacking = try NetworkNamespace.inside(path: space.path) {
                () throws(SystemError) -> NetlinkRefusal? in
                let socket = try NetlinkSocket()
                do throws(NetlinkRefusal) {
                    // No kernel has tables of this family.
                    try socket.changeFilter { batch in
                        batch.add(10, 0, .create, family: 99) { $0.put(1, "answers") }
                    }
                    return nil
                } catch {
                    return error
                }
            }
            #expect(lacking?.isUnsupported == true)
        }
    }
}
