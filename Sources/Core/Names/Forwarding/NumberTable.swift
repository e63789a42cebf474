/// Values by numbers that no client chooses, such as those of a counter.
///
/// A forwarded query needs some thirty look-ups, for which a dictionary's keyed hash is too slow.
@usableFromInline
package struct NumberTable<Value> {
    /// 0 for a free place.
    ///
    /// Their count is a power of two, and at least half are free.
    @usableFromInline var numbers = [UInt64](repeating: 0, count: 16)
    @usableFromInline var values: [Value?]
    /// The number of values.
    @usableFromInline package var count = 0

    /// An empty table.
    @inlinable
    package init() { values = [Value?](repeating: nil, count: 16) }

    /// The numbers that have a value, ascending.
    package var keys: [UInt64] { numbers.filter { $0 != 0 }.sorted() }

    /// Whether a number has a value.
    @inlinable
    package func contains(_ number: UInt64) -> Bool { numbers[place(of: number)] != 0 }

    /// The value of a number.
    @inlinable
    package subscript(number: UInt64) -> Value? { values[place(of: number)] }

    /// Adds or replaces the value of a number above 0.
    @inlinable
    package mutating func set(_ number: UInt64, to value: consuming Value) {
        precondition(number != 0, "0 marks a free place")
        if 2 * count >= numbers.count { grow() }
        let place = place(of: number)
        if numbers[place] == 0 { count += 1 }
        numbers[place] = number
        values[place] = value
    }

    /// Removes and returns the value of a number.
    @inlinable @discardableResult
    package mutating func remove(_ number: UInt64) -> Value? {
        var free = place(of: number)
        guard let value = values[free].take() else { return nil }
        (numbers[free], count) = (0, count - 1)
        // Later numbers close the gap, so that no search ends early.
        let mask = numbers.count - 1
        var next = (free + 1) & mask
        while numbers[next] != 0 {
            if (next - home(of: numbers[next])) & mask >= (next - free) & mask {
                numbers.swapAt(free, next)
                values.swapAt(free, next)
                free = next
            }
            next = (next + 1) & mask
        }
        return value
    }

    @inlinable
    func home(of number: UInt64) -> Int {
        Int(truncatingIfNeeded: (number &* 0x9e37_79b9_7f4a_7c15) >> 32) & (numbers.count - 1)
    }

    /// The place of a number, or the free one that it would get.
    @inlinable
    func place(of number: UInt64) -> Int {
        var place = home(of: number)
        while numbers[place] != number, numbers[place] != 0 {
            place = (place + 1) & (numbers.count - 1)
        }
        return place
    }

    @usableFromInline
    mutating func grow() {
        let old = zip(numbers, values)
        numbers = [UInt64](repeating: 0, count: 2 * numbers.count)
        (values, count) = ([Value?](repeating: nil, count: numbers.count), 0)
        for case (let number, let value?) in old { set(number, to: value) }
    }
}
