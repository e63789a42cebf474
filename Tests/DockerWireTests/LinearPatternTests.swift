import Base
import Testing

@testable import DockerWire

@Suite("Patterns for names")
struct LinearPatternTests {
    @Test("generated expressions match what Swift's own match")
    func generated() throws {
        var generator = SeededGenerator(seed: 1)
        func pick(_ all: [String]) -> String { all[Int(generator.below(UInt32(all.count)))] }
        func expression(_ depth: Int) -> String {
            (0...generator.below(2)).map { _ in
                let atom =
                    depth > 0 && generator.below(3) == 0
                    ? "\(pick(["(", "(?:", "(?i:"]))\(expression(depth - 1))|\(expression(0)))"
                    : pick(["a", "B", "-", ".", "[a-b]", "[^a]", #"\d"#, #"\w"#, "[[:alpha:]]"])
                return atom + pick(["", "", "", "*", "+", "?", "{2}", "{1,2}", "{2,}", "+?"])
            }.joined()
        }
        for _ in 0..<150 {
            let text = pick(["", "^"]) + expression(1) + pick(["", "$"])
            let (own, other) = (try #require(LinearPattern(text), "\(text)"), try Regex(text))
            for _ in 0..<8 {
                let name = (0...generator.below(5)).map { _ in pick(["a", "b", "B", "-", "1"]) }
                    .joined()
                #expect(own.isFound(in: name) == name.contains(other), "\(text) in \(name)")
            }
        }
    }

    @Test("an expression that would backtrack for years is answered", .timeLimit(.minutes(1)))
    func backtracking() {
        let patterns = NamePatterns([#"^(\w+-?)+db$"#])
        #expect(!patterns.matches("my-shop-staging-notification-worker-with-a-long-name-1"))
        #expect(patterns.matches("my-shop-staging-db"))
    }

    @Test(
        "invalid and huge expressions are none",
        arguments: ["(a", "a)", "*a", "[a", "a{3,1}", "((){999}){999}"]
    )
    func invalid(text: String) { #expect(LinearPattern(text) == nil) }
}
