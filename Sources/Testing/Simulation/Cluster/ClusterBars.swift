import Base
import SwarmCore

/// When each container ran on which node, for a picture of the run.
package struct ClusterBars: Sendable {
    struct Bar: Sendable {
        let node: Int
        let service: String
        let start: UInt64
        var end: UInt64
        /// Whether it ended without a command to stop.
        var isFailed = false
    }

    struct Mark: Sendable {
        let time: UInt64
        let text: String
    }

    /// The most bars: more could not be told apart.
    static let barsMax = 20_000

    private(set) var bars: [Bar] = []
    private(set) var marks: [Mark] = []
    private var open: [TaskID: Int] = [:]
    private(set) var end: UInt64 = 0

    mutating func note(_ id: TaskID, _ job: ClusterJob, on node: Int, at now: UInt64) {
        if job.state == .running, bars.count < Self.barsMax {
            open[id] = bars.count
            bars.append(
                Bar(node: node, service: job.service?.description ?? "", start: now, end: .max)
            )
        } else if job.state.isTerminal {
            close(id, at: now, isFailed: job.state == .failed)
        }
    }

    mutating func mark(_ action: ClusterEvent.Action, at now: UInt64) {
        marks.append(Mark(time: now, text: "\(action.word) \(action.subject)"))
    }

    mutating func close(_ id: TaskID, at now: UInt64, isFailed: Bool = false) {
        guard let place = open.removeValue(forKey: id) else { return }
        bars[place].end = now
        bars[place].isFailed = isFailed
    }

    /// Ends the picture at `now`, because the long time after it shows no changes.
    mutating func finish(at now: UInt64) {
        end = now
        for place in bars.indices where bars[place].end == .max { bars[place].end = now }
        open = [:]
    }

    // MARK: For the picture

    var services: [String] { Set(bars.map(\.service)).sorted() }

    /// The node's bars in as few lanes as possible.
    func lanes(of node: Int) -> [[Bar]] {
        var lanes: [[Bar]] = []
        for bar in bars where bar.node == node {
            if let free = lanes.firstIndex(where: { $0.last.map { $0.end <= bar.start } ?? true }) {
                lanes[free].append(bar)
            } else {
                lanes.append([bar])
            }
        }
        return lanes
    }
}
