import Base

/// The cost of a read that misses every cache: much of the measured time consists of such reads.
enum MemoryCost {
    static func run() {
        // Visits every cache line of 256 MiB once, in an order that the CPU cannot predict.
        let perLine = 16
        let lines = (256 << 20) / (perLine * 4)
        var order = Array(0..<UInt32(lines))
        var generator = SeededGenerator(seed: 5)
        for place in stride(from: lines - 1, to: 0, by: -1) {
            order.swapAt(place, Int(generator.next() % UInt64(place + 1)))
        }
        var next = [UInt32](repeating: 0, count: lines * perLine)
        for place in 0..<lines {
            let following = order[place + 1 == lines ? 0 : place + 1]
            next[Int(order[place]) * perLine] = following * UInt32(perLine)
        }
        let reads = 2_000_000
        var at = 0
        let start = processorTime()
        for _ in 0..<reads { at = Int(next[at]) }
        let spent = processorTime() - start
        precondition(at % perLine == 0)
        report("a read from memory that is in no cache", spent / UInt64(reads), "ns")
    }
}
