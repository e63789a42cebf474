import Base
import Testing

@Suite("Sorting")
struct SortingTests {
    @Test("the order is the standard library's, also of equal elements", arguments: 0..<40)
    func stable(count: Int) {
        var generator = SeededGenerator(seed: UInt64(count))
        for length in [count, 50 * count] {
            let pairs = (0..<length).map { (key: generator.below(8), place: $0) }
            var expected = pairs
            expected.sort { $0.key < $1.key }
            #expect(pairs.sorted { $0.key < $1.key }.map(\.place) == expected.map(\.place))
            #expect(pairs.map(\.key).sorted() == expected.map(\.key))
        }
    }
}
