import Synchronization

/// A value that is there a little later than the closures that use it.
final class Late<Value: Sendable>: Sendable {
    private let content = Mutex<Value?>(nil)

    var value: Value? { content.withLock { $0 } }

    /// Nil ends the use, and with it the cycle of references.
    func set(_ value: Value?) { content.withLock { $0 = value } }
}
