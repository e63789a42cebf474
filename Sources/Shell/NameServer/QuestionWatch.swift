import Base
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

/// Chooses the queries that are counted by name, and those that readers get.
///
/// Without a reader, a query outside the sample costs a subtraction and two comparisons. None costs an allocation.
struct QuestionWatch: ~Copyable {
    private let nameSample: Int
    private var namesLeft: Int
    var names = BusyNames()
    let failures: FailedQueries
    /// Each with the queries until its next sample.
    private var taps: [(tap: QueryTap, left: Int)] = []
    /// Those that take the current query.
    private(set) var takers: [QueryTap] = []

    init(_ limits: WatchLimits, failures: FailedQueries = FailedQueries()) {
        self.failures = failures
        nameSample = limits.nameSample
        // Sample the first query, so that rare events show up too.
        namesLeft = limits.nameSample == 0 ? .max : 1
    }

    /// Whether this query is counted by name.
    @inline(__always)
    mutating func picksName() -> Bool {
        namesLeft &-= 1
        if namesLeft > 0 { return false }
        namesLeft = nameSample
        return true
    }

    /// Whether a reader takes this query.
    @inline(__always)
    mutating func chooseTakers(for published: PublishedView) -> Bool {
        !taps.isEmpty && choose(published.view.sandbox)
    }

    private mutating func choose(_ sandbox: String) -> Bool {
        if !takers.isEmpty { takers.removeAll(keepingCapacity: true) }
        for index in taps.indices where taps[index].tap.filter.covers(sandbox) {
            taps[index].left -= 1
            if taps[index].left > 0 { continue }
            taps[index].left = taps[index].tap.sample
            takers.append(taps[index].tap)
        }
        return !takers.isEmpty
    }

    /// What a forwarded query needs to reach the takers with its reply; nil without any.
    func logged(
        from client: SocketEndpoint,
        in published: PublishedView,
        isStream: Bool
    ) -> ForwardQuestion.Logged? {
        if takers.isEmpty { return nil }
        return .init(
            asker: .init(sandbox: published.view.sandbox, client: client, isStream: isStream),
            taps: takers
        )
    }

    mutating func change(_ tap: QueryTap, isOpen: Bool) {
        takers = []
        if isOpen { taps.append((tap, 1)) } else { taps.removeAll { $0.tap === tap } }
    }
}
