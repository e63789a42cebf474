import Base
import Seeds
import SwarmCore
import Testing

@Suite("Sorted map")
struct SortedMapTests {
    @Test(
        "a map behaves like a sorted dictionary, and copies do not change",
        arguments: Seeds.of(1...20)
    )
    func model(seed: UInt64) {
        var generator = SeededGenerator(seed: seed)
        var map = SortedMap<UInt64, UInt64>()
        var model: [UInt64: UInt64] = [:]
        var kept: (SortedMap<UInt64, UInt64>, [UInt64: UInt64]) = (map, model)
        let range: UInt64 = seed % 2 == 0 ? 300 : 5_000
        for step in 0..<6_000 {
            let key = generator.next() % range
            // The map grows, shrinks to nothing, and grows again.
            let isGrowing = (step / 1_500) % 2 == 0
            if generator.next() % 10 < (isGrowing ? 8 : 2) {
                #expect(
                    map.updateValue(UInt64(step), for: key)
                        == model.updateValue(UInt64(step), forKey: key)
                )
            } else {
                #expect(map.removeValue(for: key) == model.removeValue(forKey: key))
            }
            if step % 997 == 0 { kept = (map, model) }
        }
        expect(map, model)
        expect(kept.0, kept.1)
        for _ in 0..<200 {
            let key = generator.next() % range
            let before = model.keys.filter { $0 < key }.max()
            #expect(map.last(before: key)?.key == before)
            #expect(map.from(key).map(\.key) == model.keys.filter { $0 >= key }.sorted())
        }
    }

    private func expect(_ map: SortedMap<UInt64, UInt64>, _ model: [UInt64: UInt64]) {
        let sorted = model.sorted { $0.key < $1.key }
        #expect(map.count == model.count)
        #expect(map.map(\.key) == sorted.map(\.key))
        #expect(map.map(\.value) == sorted.map(\.value))
        for (key, value) in sorted { #expect(map[key] == value) }
    }

    @Test("keys can be inserted in ascending and in descending order")
    func inOrder() {
        var up = SortedMap<Int, Int>()
        var down = SortedMap<Int, Int>()
        for key in 0..<10_000 {
            up[key] = key
            down[9_999 - key] = 9_999 - key
        }
        #expect(up == down)
        for key in 0..<10_000 { up[key] = nil }
        #expect(up.isEmpty)
        #expect(up.map(\.key) == [])
    }
}
