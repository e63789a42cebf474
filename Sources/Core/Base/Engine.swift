/// The interface of every pure state machine.
///
/// A driver passes in inputs and wake-ups and carries out the outputs in order. The real event
/// loop and the simulator do this in the same way. An engine never reads a clock, never creates
/// its own randomness and never calls out: time and identities are arguments, and random numbers
/// come from a seeded generator that the engine holds. Source: docs/internals/architecture.md, "One grammar
/// for every engine".
package protocol Engine: ~Copyable {
    associatedtype Input
    associatedtype Output
    associatedtype WakeReason

    /// Processes one input that happened at `now`.
    mutating func handle(_ input: consuming Input, at now: Moment)
    /// Runs the work that is due by `now`.
    mutating func wake(at now: Moment)
    /// The time of the next `wake` and its reason; nil when nothing is pending.
    var nextWake: (moment: Moment, reason: WakeReason)? { get }
    /// Removes and returns the oldest pending output.
    mutating func next() -> Output?
}

extension Engine where Self: ~Copyable {
    /// Wakes the engine if it has work that is due; returns whether it had.
    @discardableResult
    package mutating func wakeIfDue(at now: Moment) -> Bool {
        guard let due = nextWake?.moment, due <= now else { return false }
        wake(at: now)
        return true
    }
}
