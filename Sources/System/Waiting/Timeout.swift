/// Runs `body`, and cancels it after the limit; the result is nil then.
package func withTimeout<Value: Sendable>(
    _ limit: Duration,
    _ body: @escaping @Sendable () async -> Value?
) async -> Value? {
    await withTaskGroup(of: Value?.self) { group in
        group.addTask { await body() }
        group.addTask {
            // The limit; the end of `body` cancels it.
            try? await Task.sleep(for: limit)
            return nil
        }
        defer { group.cancelAll() }
        return await group.next() ?? nil
    }
}
