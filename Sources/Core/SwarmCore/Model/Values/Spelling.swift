/// Finds what a user may have meant.
package enum Spelling {
    /// The name that is at most two letters away, or one for a short text; nil if there is none.
    package static func nearest(to text: String, among candidates: [String]) -> String? {
        let own = Array(text.lowercased().utf8)
        let limit = own.count > 4 ? 2 : 1
        return candidates.lazy.filter { abs($0.utf8.count - own.count) <= limit && $0 != text }
            .map { (distance: distance(own, Array($0.lowercased().utf8)), name: $0) }
            .filter { $0.distance <= limit }.min { $0 < $1 }?.name
    }

    /// The number of letters to add, remove, replace or swap with a neighbour.
    private static func distance(_ first: [UInt8], _ second: [UInt8]) -> Int {
        var (older, previous) = ([Int](), Array(0...second.count))
        for (row, letter) in first.enumerated() {
            var current = [row + 1]
            for (column, other) in second.enumerated() {
                var best = min(
                    previous[column] + (letter == other ? 0 : 1),
                    previous[column + 1] + 1,
                    current[column] + 1
                )
                if row > 0, column > 0, letter == second[column - 1], first[row - 1] == other {
                    best = min(best, older[column - 1] + 1)
                }
                current.append(best)
            }
            (older, previous) = (previous, current)
        }
        return previous[second.count]
    }
}
