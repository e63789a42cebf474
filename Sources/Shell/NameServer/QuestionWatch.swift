import Names

/// Sampling rates of queries.
package struct WatchLimits: Hashable, Sendable {
    /// One in this many queries is counted by name; 0 for none.
    package let nameSample: Int
    /// One in this many queries is logged; 0 for none.
    package let querySample: Int

    package init(nameSample: Int = 0, querySample: Int = 0) {
        precondition(nameSample >= 0 && querySample >= 0, "a sample is one in so many")
        self.nameSample = nameSample
        self.querySample = querySample
    }
}

/// Samples queries and stores the results.
///
/// A query outside the sample costs one subtraction and one comparison; a sampled one costs no
/// allocation.
struct QuestionWatch: ~Copyable {
    private let nameSample: Int
    private let querySample: Int
    private var namesLeft: Int
    private var queriesLeft: Int
    /// Queries until the next sample, and the length of that interval.
    private var left: Int
    private var step: Int
    /// Whether the last sampled query is to be counted, and whether it is to be logged.
    private(set) var wantsName = false
    private(set) var wantsLog = false
    var names = BusyNames()
    let failures: FailedQueries
    /// Nil if logging is disabled.
    let log: QueryLogRing?
    /// Whether the query that was just forwarded is to be logged with its reply.
    private var marksForwarded = false

    init(_ limits: WatchLimits, log: QueryLogRing?, failures: FailedQueries = FailedQueries()) {
        self.failures = failures
        nameSample = limits.nameSample == 0 ? .max : limits.nameSample
        querySample = limits.querySample == 0 || log == nil ? .max : limits.querySample
        self.log = log
        // Sample the first query, so that rare events show up too.
        namesLeft = limits.nameSample == 0 ? .max : 1
        queriesLeft = limits.querySample == 0 || log == nil ? .max : 1
        step = min(namesLeft, queriesLeft)
        left = step
    }

    /// Whether this query is in the sample.
    @inline(__always)
    mutating func picks() -> Bool {
        left &-= 1
        if left > 0 { return false }
        draw()
        return true
    }

    private mutating func draw() {
        namesLeft -= step
        queriesLeft -= step
        wantsName = namesLeft == 0
        wantsLog = queriesLeft == 0
        if wantsName { namesLeft = nameSample }
        if wantsLog { queriesLeft = querySample }
        step = min(namesLeft, queriesLeft)
        left = step
    }

    mutating func markForwarded() { marksForwarded = true }

    /// Returns and clears the mark of the last forwarded query.
    mutating func takeMark() -> Bool {
        defer { marksForwarded = false }
        return marksForwarded
    }
}
