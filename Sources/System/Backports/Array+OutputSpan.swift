// Swift 6.3 has both in its standard library.
extension Array {
    /// Creates an array with the given capacity, and lets the closure append its elements.
    @inlinable
    package init<Failure>(
        capacity: Int,
        initializingWith fill: (inout OutputSpan<Element>) throws(Failure) -> Void
    ) throws(Failure) {
        var failure: Failure?
        unsafe self.init(unsafeUninitializedCapacity: capacity) { buffer, count in
            let room = buffer.extracting(..<capacity)
            var span = unsafe OutputSpan(buffer: room, initializedCount: 0)
            do throws(Failure) { try fill(&span) } catch { failure = error }
            count = unsafe span.finalize(for: room)
        }
        if let failure { throw failure }
    }

    /// Reserves the given capacity, and lets the closure append elements to it.
    @inlinable
    package mutating func append<Failure>(
        addingCapacity count: Int,
        initializingWith fill: (inout OutputSpan<Element>) throws(Failure) -> Void
    ) throws(Failure) {
        self += try Array(capacity: count, initializingWith: fill)
    }
}
