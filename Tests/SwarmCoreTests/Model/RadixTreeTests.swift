import Base
import Seeds
import SwarmCore
import Testing

@Suite("Radix tree")
struct RadixTreeTests {
    /// A value with an id, and a number that distinguishes its versions.
    private struct Item: TreeValue, Equatable {
        let id: NodeID
        var number: Int
        /// No mark, one of them, or both.
        var marks: UInt8 { UInt8(number / 3 % 4) }
    }

    private typealias Tree = RadixTree<Node, Item>

    /// Returns evenly distributed ids, or ids with common prefixes, some of which are prefixes of
    /// others.
    private static func id(_ generator: inout SeededGenerator, isRandom: Bool) -> NodeID? {
        if isRandom {
            var idGenerator = IDGenerator(seed: generator.next() % 3_000)
            return idGenerator.next()
        }
        let letters = ["a", "ab", "node-", "0", "z", "_"]
        var text = "n"
        for _ in 0..<(generator.next() % 6) { text += letters[Int(generator.next() % 6)] }
        return NodeID(text)
    }

    @Test(
        "a tree behaves like a sorted dictionary, and copies do not change",
        arguments: Seeds.of(1...12)
    )
    func model(seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        var tree = Tree()
        var model: [NodeID: Item] = [:]
        var kept = (tree, model)
        for step in 0..<6_000 {
            let id = try #require(Self.id(&generator, isRandom: seed % 2 == 0))
            // The tree grows, shrinks to nothing, and grows again.
            let isGrowing = (step / 1_500) % 2 == 0
            if generator.next() % 10 < (isGrowing ? 8 : 2) {
                let item = Item(id: id, number: step)
                #expect(tree.updateValue(item) == model.updateValue(item, forKey: id))
            } else {
                #expect(tree.removeValue(for: id) == model.removeValue(forKey: id))
            }
            let changed: Void? = tree.modify(id) { $0.number += 1 }
            #expect((changed != nil) == (model[id] != nil))
            model[id]?.number += 1
            if step % 997 == 0 { kept = (tree, model) }
        }
        expect(tree, model)
        expect(kept.0, kept.1)
        for _ in 0..<200 {
            let id = try #require(Self.id(&generator, isRandom: seed % 2 == 0))
            #expect(tree[id] == model[id])
            #expect(tree.from(id).map(\.key) == model.keys.filter { $0 >= id }.sorted())
        }
        for id in model.keys.sorted() { tree[id] = nil }
        #expect(tree.isEmpty)
        #expect(tree == Tree())
    }

    private func expect(_ tree: Tree, _ model: [NodeID: Item]) {
        let sorted = model.sorted { $0.key < $1.key }
        #expect(tree.count == model.count)
        #expect(tree.map(\.key) == sorted.map(\.key))
        #expect(tree.map(\.value) == sorted.map(\.value))
        for (id, item) in sorted { #expect(tree[id] == item) }
        for mark in TreeMark.allCases {
            let marked = sorted.map(\.value).filter { $0.marks & mark.rawValue != 0 }
            var found: [Item] = []
            tree.visit(mark) { item in
                found.append(item)
                return true
            }
            #expect(found == marked)
            found = []
            tree.visit(mark) { item in
                found.append(item)
                return found.count < 5
            }
            #expect(found == Array(marked.prefix(5)))
        }
    }
}
