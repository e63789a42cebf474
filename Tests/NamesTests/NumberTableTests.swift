import Base
import Names
import Seeds
import Testing

@Suite("Values by numbers")
struct NumberTableTests {
    @Test("it has what a dictionary has", arguments: Seeds.of(UInt64(1)...20))
    func model(seed: UInt64) {
        var (table, model, dice) = (
            NumberTable<Int>(), [UInt64: Int](), SeededGenerator(seed: seed)
        )
        let numbers = (0..<200).map { _ in dice.next() | 1 }
        for step in 0..<5_000 {
            let number = numbers[Int(dice.below(200))]
            if dice.below(2) == 0 {
                table.set(number, to: step)
                model[number] = step
            } else {
                #expect(table.remove(number) == model.removeValue(forKey: number))
            }
        }
        #expect(table.keys == model.keys.sorted() && table.count == model.count)
    }
}
