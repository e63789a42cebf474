import Base
import Names
import Testing

@Suite("Reverse names")
struct ReverseNameTests {
    @Test("a record's name and a query's name give the same address, or none")
    func sameAddress() throws {
        var texts = ["in-addr.arpa"]
        var count = 0
        for _ in 0...5 {
            for text in texts {
                let name = try DomainName(text)
                var key = NameKey(seed: 0)
                key.load(name)
                let asked = ReverseName.read(key).flatMap { $0.isAddress ? $0.block.network : nil }
                #expect(ReverseName.address(of: name) == asked, "\(text)")
                guard let asked else { continue }
                #expect(ReverseName.name(of: asked) == name)
                count += 1
            }
            texts = texts.flatMap { rest in ["0", "255", "256", "07", "x"].map { "\($0).\(rest)" } }
        }
        #expect(count == 16)
    }
}
