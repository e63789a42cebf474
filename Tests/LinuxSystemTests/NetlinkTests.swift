import LinuxSystem
import Testing

@Suite("Netlink messages")
struct NetlinkTests {
    private static func number(_ text: String) -> [UInt8] {
        stride(from: 0, to: text.utf8.count, by: 2).compactMap { place in
            UInt8(text.dropFirst(place).prefix(2), radix: 16)
        }
    }

    @Test("elements of a map are written as the kernel's own headers describe them")
    func elements() {
        // Written by a C program with `linux/netfilter/nf_tables.h`, and accepted by the kernel.
        let expected = """
            140000001000010001000000000000000000000a540000000e0a010002000000\
            000000000200000007000100737700000a000200736c6f74730000002c000380\
            14000180100001800c0001000a1400010000000014000180100001800c000100\
            0a140001010000006c0000000c0a010403000000000000000200000007000100\
            737700000a000200736c6f74730000004400038020000180100001800c000100
            """
        let map = FilterMap(table: "sw", name: "slots")
        let keys: [[UInt8]] = [[10, 20, 0, 1, 0, 0, 0, 0], [10, 20, 0, 1, 1, 0, 0, 0]]
        var messages = NetlinkMessages(sequence: 1)
        messages.add(0, 16, resource: 10)
        map.remove(keys, &messages)
        map.add(keys.map { ($0, [10, 30, 0, 5]) }, &messages)
        #expect(Array(messages.bytes.prefix(160)) == Self.number(expected))
    }

    @Test("attributes are read up to the first that is damaged")
    func attributes() {
        var messages = NetlinkMessages(sequence: 1)
        messages.nest(3) { list in
            list.put(1, [7])
            list.put(2, "ab")
        }
        let bytes = messages.bytes[...]
        let list = NetlinkPart.attributes(in: bytes)
        #expect(list.map(\.kind) == [3])
        #expect(list.first?[1].map { Array($0) } == [7])
        #expect(list.first?[2].map { Array($0) } == Array("ab\0".utf8))
        #expect(list.first?[4] == nil)
        for count in 0..<bytes.count {
            #expect(NetlinkPart.attributes(in: bytes.prefix(count)).isEmpty)
        }
        #expect(NetlinkPart.attributes(in: [0, 0, 1, 0, 9]).isEmpty)
    }
}
