/// A picture of a run: a band for each node, with a bar for each task from its start to its end.
///
/// Time runs to the right.
///
/// Bars of one service have one colour, and a failed task ends in red. Events are vertical lines.
package enum ClusterPicture {
    private static let width = 1200
    private static let margin = 90
    private static let top = 40
    private static let laneMax = 12

    /// The picture as SVG.
    ///
    /// Equal runs give equal bytes.
    package static func svg(of world: ClusterWorld) -> String {
        let end = max(1, world.bars.end)
        func x(_ time: UInt64) -> Int {
            margin + Int(time / 1_000_000) * (width - margin - 20) / Int(max(1, end / 1_000_000))
        }
        let services = world.bars.services
        var lines: [String] = []
        var y = top
        for node in 1...world.plan.nodes {
            let lanes = world.bars.lanes(of: node - 1)
            let lane = max(2, min(laneMax, 96 / max(1, lanes.count)))
            let height = max(14, lanes.count * lane)
            lines.append(
                "<rect x='\(margin)' y='\(y)' width='\(width - margin - 20)' height='\(height)' "
                    + "fill='#f4f4f4'/><text x='4' y='\(y + 11)'>\(ClusterPlan.nodeName(node))</text>"
            )
            for (number, bars) in lanes.enumerated() {
                for bar in bars {
                    let left = x(bar.start)
                    let right = max(left + 1, x(bar.end))
                    let hue = (services.firstIndex(of: bar.service) ?? 0) * 137 % 360
                    lines.append(
                        "<rect x='\(left)' y='\(y + number * lane)' width='\(right - left)' "
                            + "height='\(lane - 1)' fill='hsl(\(hue),55%,60%)'>"
                            + "<title>\(bar.service)</title></rect>"
                    )
                    if bar.isFailed {
                        lines.append(
                            "<rect x='\(right - 2)' y='\(y + number * lane)' width='2' "
                                + "height='\(lane - 1)' fill='#c00'/>"
                        )
                    }
                }
            }
            y += height + 4
        }
        for mark in world.bars.marks {
            let left = x(mark.time)
            lines.append(
                "<path d='M\(left) \(top - 6)V\(y)' stroke='#555' stroke-dasharray='2 3'>"
                    + "<title>\(ClusterEvent.text(milliseconds: mark.time / 1_000_000)) "
                    + "\(mark.text)</title></path>"
            )
        }
        let scale = stride(from: UInt64(0), through: 10, by: 1).map { tenth in
            let time = end / 10 * tenth
            return "<text x='\(x(time))' y='\(top - 12)'>\(time / 1_000_000_000)s</text>"
        }
        return """
            <svg xmlns='http://www.w3.org/2000/svg' width='\(width)' height='\(y + 10)' \
            font-family='sans-serif' font-size='11'>
            <title>Tasks on nodes over time, seed \(world.plan.seed)</title>
            \((scale + lines).joined(separator: "\n"))
            </svg>

            """
    }
}
