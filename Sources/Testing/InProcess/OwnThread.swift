// Benchmarks use this module too, and the static Swift runtime has no Testing.
#if canImport(Testing)
package import Testing

/// Runs a test on a thread of its own, and only a few such tests at once.
///
/// Swift's tasks have as many threads as the machine has processors. A test that blocks one of
/// them delays other tasks, perhaps those that it waits for. The test's time limit starts only
/// once it has its thread.
package struct OwnThread: TestTrait, SuiteTrait, TestScoping {
    package var isRecursive: Bool { true }

    /// Applies once to a test with all its cases.
    package func scopeProvider(for test: Test, testCase: Test.Case?) -> Self? {
        test.isSuite || testCase != nil ? nil : self
    }

    package func provideScope(
        for test: Test,
        testCase: Test.Case?,
        performing function: @Sendable @concurrent () async throws -> Void
    ) async throws {
        let lane = await Lanes.all.take()
        do {
            try await withTaskExecutorPreference(lane) { try await function() }
        } catch {
            await Lanes.all.give(lane)
            throw error
        }
        await Lanes.all.give(lane)
    }
}

extension Trait where Self == OwnThread {
    /// For tests that call blocking functions or wait for other threads.
    package static var ownThread: Self { OwnThread() }
}
#endif
