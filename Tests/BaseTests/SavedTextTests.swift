import Base
import Testing

@Suite("Decoding of text files")
struct SavedTextTests {
    private static let clean = Array("a\u{e9}\n".utf8)

    @Test(
        "a byte-order mark says how a file is read; without one, all bytes are kept",
        arguments: [
            (clean, clean), ([0xef, 0xbb, 0xbf] + clean, clean),
            ([0xff, 0xfe, 0x61, 0, 0xe9, 0, 0x0a, 0], clean),
            ([0xfe, 0xff, 0, 0x61, 0, 0xe9, 0, 0x0a], clean),
            ([], []), ([0x61], [0x61]), ([0xff, 0xfe], []), ([0xe9, 0x0a], [0xe9, 0x0a]),
            // An incomplete UTF-16 code unit becomes a replacement character.
            ([0xff, 0xfe, 0x61, 0, 0x62], Array("a\u{fffd}".utf8)),
        ] as [([UInt8], [UInt8])]
    )
    func decoding(bytes: [UInt8], expected: [UInt8]) throws {
        #expect(try SavedText.utf8(bytes) == expected)
    }

    @Test(
        "UTF-16 without its mark is refused",
        arguments: [[0x61, 0, 0x0a, 0], [0, 0x61, 0, 0x0a]] as [[UInt8]]
    )
    func unmarked(bytes: [UInt8]) {
        #expect(throws: SavedText.Unmarked.self) { try SavedText.text(bytes) }
    }
}
