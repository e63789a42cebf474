// Benchmarks use this module too, and the static Swift runtime has no Testing.
#if canImport(Testing)
package import Testing

/// Records that the product broke a promise: it lost data that it had acknowledged, or it
/// crashed.
///
/// The test run fails at once. Other failures of tests with real processes are retried.
package func breakPromise(_ what: String, at location: SourceLocation = #_sourceLocation) {
    Issue.record("broken promise: \(what)", sourceLocation: location)
}

/// Checks a promise that the product must keep whatever the state of the machine.
package func promise(
    _ holds: Bool,
    _ what: @autoclosure () -> String,
    at location: SourceLocation = #_sourceLocation
) {
    if !holds { breakPromise(what(), at: location) }
}

/// Prints a measurement, which the test run repeats at its end.
///
/// No test checks it.
package func figure(_ text: String, at location: SourceLocation = #_sourceLocation) {
    print("figure: \(location.fileName): \(text)")
}
#else
/// Ends a benchmark whose program has crashed or lost data.
package func breakPromise(_ what: String) { fatalError("broken promise: \(what)") }

/// Ends a benchmark unless the product has kept its promise.
package func promise(_ holds: Bool, _ what: @autoclosure () -> String) {
    if !holds { breakPromise(what()) }
}
#endif
