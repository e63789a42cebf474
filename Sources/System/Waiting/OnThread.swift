import LinuxSystem

/// Runs code that waits for the disk outside of Swift's own threads.
package func onThread<Value: Sendable, Failure>(
    _ body: @escaping @Sendable () throws(Failure) -> Value
) async throws(Failure) -> Value {
    let result: Result<Value, Failure> = await withCheckedContinuation { continuation in
        @Sendable func run() { continuation.resume(returning: Result(catching: body)) }
        do throws(SystemError) {
            _ = try PinnedThread(name: "waggle-swarm", body: run)
        } catch {
            run()
        }
    }
    return try result.get()
}
