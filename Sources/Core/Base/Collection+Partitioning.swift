extension RandomAccessCollection where Index == Int {
    /// The first index whose element satisfies the predicate, or `endIndex`, by binary search.
    ///
    /// All later elements have to satisfy it too. It has the name and the meaning that it has in
    /// swift-algorithms, which takes too long to compile for this one function.
    @inlinable
    package func partitioningIndex(where belongsInSecondPart: (Element) -> Bool) -> Int {
        var low = startIndex
        var high = endIndex
        while low < high {
            let middle = low + (high - low) / 2
            if belongsInSecondPart(self[middle]) { high = middle } else { low = middle + 1 }
        }
        return low
    }
}
