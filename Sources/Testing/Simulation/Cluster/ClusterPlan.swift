import Base

/// The size of a simulated cluster, its settings and its events.
package struct ClusterPlan: Hashable, Sendable {
    package enum Events: Hashable, Sendable {
        case none
        case random
        case script([ClusterEvent])
    }

    /// The scheduling strategy, as the label `waggle.strategy` names it.
    package enum Strategy: String, Hashable, Sendable, CaseIterable {
        case spread, binpack, random
    }

    package var nodes = 10
    package var services = 5
    /// Of all services together, spread evenly over them.
    package var tasks = 50
    package var strategy = Strategy.spread
    package var events = Events.random
    package var seed: UInt64 = 1
    /// Virtual seconds with events.
    ///
    /// Then the cluster must come to rest.
    package var seconds: UInt64 = 120
    /// Lets the seed choose the sizes, the kinds of services and the reliability of the managers'
    /// log.
    package var isWild = false
    /// Whether services have local volumes, which users move.
    package var hasVolumes = false
    /// Whether a wild seed also chooses volumes, mixed versions and the labels that Waggle adds.
    package var hasExtras = true
    /// Whether nodes begin with earlier versions, and are upgraded during the run.
    var hasMixedVersions = false

    package init() {}

    package static let nodesMax = 1000
    package static let tasksMax = 20_000

    /// A node's CPU in billionths of a core, and its memory in bytes.
    package static let nodeNanoCPUs: Int64 = 8_000_000_000
    package static let nodeMemoryBytes: Int64 = 16 << 30

    package static func nodeName(_ number: Int) -> String { "node-\(number)" }
    package static func serviceName(_ number: Int) -> String { "service-\(number)" }

    /// The number of tasks of a service; services count from 1.
    package func replicas(of service: Int) -> UInt64 {
        UInt64(tasks / services + (service <= tasks % services ? 1 : 0))
    }
}

extension SeededGenerator {
    /// A uniform random number from `range`.
    mutating func within(_ range: ClosedRange<UInt64>) -> UInt64 {
        range.lowerBound + UInt64(below(UInt32(clamping: range.upperBound - range.lowerBound + 1)))
    }

    mutating func isLucky(percent: UInt32) -> Bool { below(100) < percent }

    /// A random element; nil if there is none.
    mutating func pick<Element>(_ elements: [Element]) -> Element? {
        elements.isEmpty ? nil : elements[Int(below(UInt32(elements.count)))]
    }
}
