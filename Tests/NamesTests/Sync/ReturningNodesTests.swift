import Base
import Gossip
import Testing

@testable import Names

@Suite("Nodes that return to a swarm")
struct ReturningNodesTests {
    private let node = NodeName("n1")

    @Test("a node that was away for long stays drained until its news has arrived")
    func waits() {
        var nodes = ReturningNodes()
        let start = Moment.zero
        #expect(nodes.follow([(node, true)], at: start).count == 1)
        let back = start.advanced(milliseconds: ReturningNodes.awayMilliseconds)
        #expect(nodes.follow([(node, false)], at: back).isEmpty)
        #expect(nodes.takeDue(at: back).isEmpty)
        let due = back.advanced(milliseconds: ReturningNodes.waitMilliseconds)
        #expect(nodes.nextWake == due)
        #expect(nodes.takeDue(at: due).map(\.node) == [node])
        #expect(nodes.nextWake == nil)
        // Nothing is left of it.
        #expect(nodes.follow([(node, false)], at: due).count == 1)
    }

    @Test("a node that is gone again meanwhile stays drained")
    func goneAgain() {
        var nodes = ReturningNodes()
        let back = Moment.zero.advanced(milliseconds: ReturningNodes.awayMilliseconds)
        _ = nodes.follow([(node, true)], at: .zero)
        _ = nodes.follow([(node, false)], at: back)
        #expect(nodes.follow([(node, true)], at: back).count == 1)
        #expect(nodes.nextWake == nil)
    }

    @Test("a short suspicion ends at once")
    func short() {
        var nodes = ReturningNodes()
        _ = nodes.follow([(node, true)], at: .zero)
        let soon = Moment.zero.advanced(milliseconds: ReturningNodes.awayMilliseconds - 1)
        #expect(nodes.follow([(node, false)], at: soon).map(\.isDegraded) == [false])
    }
}
