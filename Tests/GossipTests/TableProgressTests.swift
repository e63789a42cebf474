import Base
import Gossip
import Testing

struct TableProgressTests {
    @Test("a table is not complete while the members' networks are unknown")
    func memberBeforeState() {
        let network = NetworkID("ingress")
        var world = VirtualTables(1)
        world.attach(0, network)
        world.set(0, network, "web", "1")
        world.run(milliseconds: 2000)
        world.add(1)
        world.attach(1, network)
        // A packet names the member before the exchange of states ends.
        world.introduce(0, to: 1)
        world.feed(1, .syncWhereAlone)
        #expect(world.nodes[1].progress[network] == .alone)
        world.introduce(1, to: 0)
        world.pushPullStates(1, 0)
        world.run(milliseconds: 20)
        #expect(world.nodes[1].progress[network] == .complete)
        #expect(world.value(1, network, "web") == "1")
    }
}
