/// Runs `body` for each value that differs from the one before, until its task is cancelled.
///
/// A new value cancels the run for the last one, and waits for its end.
package func withNewest<Value: Sendable>(
    of values: any AsyncSequence<Value, Never>,
    isSame: (Value, Value) -> Bool,
    _ body: @escaping @Sendable (Value) async -> Void
) async {
    var last: (value: Value, run: Task<Void, Never>)?
    for await value in values where last.map({ isSame($0.value, value) }) != true {
        last?.run.cancel()
        await last?.run.value
        last = (value, Task { await body(value) })
    }
    last?.run.cancel()
    await last?.run.value
}
