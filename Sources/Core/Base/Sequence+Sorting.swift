/// Sorting that is compiled once, here, and not again for every type and comparison.
///
/// The optimiser makes a copy of the standard library's sort for each call, and needs a third of a
/// second for each copy. In files that import `Base`, these two methods take the place of the
/// standard library's, with the same results. They sort short arrays by insertion, as the standard
/// library does, and pass it only the positions of longer ones. `sort` is not replaced: use that
/// for long arrays of numbers on a hot path.
extension Sequence {
    /// The elements in ascending order; equal ones keep their order.
    @inlinable
    package func sorted() -> [Element] where Element: Comparable { sorted(by: <) }

    /// The elements in the order of `precedes`; equal ones keep their order.
    @inlinable
    package func sorted(by precedes: (Element, Element) -> Bool) -> [Element] {
        var elements = Array(self)
        if elements.count > insertionSortCountMax {
            // An array would copy both elements for each comparison.
            let all = elements.span
            let order = sortedPositions(all.count) { precedes(all[$0], all[$1]) }
            return order.map { elements[$0] }
        }
        for end in elements.indices {
            var place = end
            while place > 0, precedes(elements[place], elements[place - 1]) {
                elements.swapAt(place, place - 1)
                place -= 1
            }
        }
        return elements
    }
}

/// Up to this length, insertion is faster than allocating the positions.
@inlinable
var insertionSortCountMax: Int { 16 }

/// The numbers from 0 to below `count`, sorted stably.
@usableFromInline
@inline(never)
func sortedPositions(_ count: Int, by precedes: (Int, Int) -> Bool) -> [Int] {
    var positions = Array(0..<count)
    positions.sort(by: precedes)
    return positions
}
