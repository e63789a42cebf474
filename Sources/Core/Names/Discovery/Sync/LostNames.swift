package import Base
import Gossip

/// The endpoints that went with nodes that failed, so that `explain` and the doctor can name the node.
package struct LostNames: Sendable {
    private static let endpointsPerNode = 1_000
    private static let nodesMax = 64
    private static let keptMilliseconds: UInt64 = 24 * 3_600_000

    private struct Loss: Sendable {
        let since: Moment
        var endpoints: [Endpoint] = []
        /// False for a node that has left on purpose.
        var hasFailed = false
    }

    private var losses: [NodeName: Loss] = [:]

    /// The name of the node behind one of its runs, which ends in a dash and twelve digits.
    static func node(of run: NodeName) -> String {
        let text = "\(run)"
        return text.dropLast(12).last == "-" ? String(text.dropLast(13)) : text
    }

    mutating func add(_ endpoint: Endpoint, of run: NodeName, at now: Moment) {
        edit(run, at: now) {
            if $0.endpoints.count < Self.endpointsPerNode { $0.endpoints.append(endpoint) }
        }
    }

    mutating func noteFailure(of run: NodeName, at now: Moment) {
        edit(run, at: now) { $0.hasFailed = true }
    }

    private mutating func edit(_ run: NodeName, at now: Moment, _ change: (inout Loss) -> Void) {
        change(&losses[run, default: Loss(since: now)])
        guard losses.count > Self.nodesMax else { return }
        let oldest = losses.sorted { ($0.value.since, $0.key) < ($1.value.since, $1.key) }[0]
        losses[oldest.key] = nil
    }

    /// Forgets a node that is back, or that an operator has given up; returns whether it had failed.
    @discardableResult
    package mutating func forget(_ node: String) -> Bool {
        let runs = losses.keys.sorted().filter { Self.node(of: $0) == node || "\($0)" == node }
        return runs.count { losses.removeValue(forKey: $0)?.hasFailed == true } > 0
    }

    /// The nodes that have failed within the last day, with their endpoints.
    package func all(at now: Moment) -> [(node: String, endpoints: [Endpoint])] {
        losses.sorted { $0.key < $1.key }
            .filter { $1.hasFailed && now.milliseconds(since: $1.since) < Self.keptMilliseconds }
            .map { (Self.node(of: $0), $1.endpoints) }
    }
}
