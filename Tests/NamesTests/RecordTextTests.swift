import Base
import Names
import Testing

@Suite("Records as text")
struct RecordTextTests {
    @Test(
        "a TXT record shows its strings, and no byte that controls a terminal",
        arguments: [
            ([2, 104, 105, 0], #""hi" """#), ([4, 34, 92, 27, 200], #""\"\\\027\200""#),
            ([5, 104], "\\# 2 0568"),
        ] as [([UInt8], String)]
    )
    func strings(bytes: [UInt8], text: String) {
        #expect(RecordData.wire(bytes).text(as: .txt) == text)
    }
}
