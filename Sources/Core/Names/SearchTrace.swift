package import Base

/// Records the steps of a search.
///
/// The search is specialised for each conforming type, so `NoTrace` costs nothing.
protocol SearchTrace {
    mutating func note(_ step: @autoclosure () -> SearchStep)
}

/// A search without a trace.
struct NoTrace: SearchTrace {
    /// A type without a size has no address when passed inout, and the thread sanitizer reads that
    /// address.
    private let unused: UInt8 = 0

    @inline(__always)
    mutating func note(_ step: @autoclosure () -> SearchStep) {}
}

/// Keeps every step, for `waggle explain`.
struct StepTrace: SearchTrace {
    private(set) var steps: [SearchStep] = []
    mutating func note(_ step: @autoclosure () -> SearchStep) { steps.append(step()) }
}

package enum SearchStep: Hashable, Sendable {
    case special(String)
    case lookedUp(name: DomainName, network: DomainName, found: Bool)
    case apex(network: DomainName)
    case zone(name: DomainName, found: Bool)
    case delegated(DomainName)
    case extraHost(DomainName, ExtraHosts)
    case chose(type: RecordType, count: Int)
    case lacks(type: RecordType)
    case ours(why: String)
    case reverse(block: String, why: String)
    case notOurs
    /// The name exists here without the type, which others may have.
    case shared(type: RecordType)
    /// The sandbox is internal: no upstream is asked.
    case blocked
}
