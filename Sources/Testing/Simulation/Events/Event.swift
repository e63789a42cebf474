/// An event at a moment of virtual time.
///
/// It is small and without references: its data lies in a `Pool` under `payload`.
package struct Event: Hashable, Sendable {
    /// Nanoseconds of virtual time.
    package var time: UInt64
    /// Orders events of the same time by when they were scheduled.
    package var sequence: UInt64
    package var node: UInt32
    package var payload: UInt32
    /// Its kind; the simulation defines the values.
    package var kind: UInt8

    /// Whether it happens before `other`.
    @inline(__always)
    func precedes(_ other: Event) -> Bool {
        time != other.time ? time < other.time : sequence < other.sequence
    }
}
