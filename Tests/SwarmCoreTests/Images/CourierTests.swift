import Base
import DockerWire
import JSONWire
import ModelSwarm
import SwarmCore
import Testing

/// The courier with nodes that answer at once, in virtual time.
private struct CourierWorld: ~Copyable {
    var swarm: ModelSwarm
    var courier = ImageCourier()
    var now = Moment.zero
    var stocks: [NodeID: Set<String>] = [:]
    var obstacles: [NodeID: [String]] = [:]
    var keepers: [NodeID: BuildKeeper] = [:]
    var surveyCount = 0
    var copies: [ImageCourier.Copy] = []
    /// Why a copy fails; nil lets it succeed.
    var failure: (ImageCourier.Copy) -> String? = { _ in nil }
    /// The node whose copies end only when they are cancelled.
    var hanging: NodeID?

    init() throws { swarm = try testSwarm(nodes: ["a", "b", "c"]) }

    /// Deploys a build that the node `a` has; the tasks stay assigned.
    mutating func deploy(_ digit: Character, on node: String?) throws {
        let build = try testBuild(digit)
        stocks[try swarm.id("a"), default: []].insert(build.digest)
        swarm.node.image = .local(build)
        let placement: JSONValue = [
            "Constraints": .strings(node.map { ["node.hostname==\($0)"] } ?? [])
        ]
        try swarm.deploy(
            serviceBody(
                "web",
                mode: ["Global": [:]],
                container: [JSONMember("Labels", ["com.docker.stack.namespace": "shop"])],
                template: [JSONMember("Placement", placement)]
            )
        )
    }

    mutating func promote(_ name: String) throws {
        _ = try swarm.propose([.setNodeRole(swarm.id(name), .manager)])
    }

    mutating func run(seconds: UInt64) {
        let end = now.advanced(milliseconds: seconds * 1_000)
        courier.handle(.state(swarm.state), at: now)
        while true {
            while let output = courier.next() { perform(output) }
            guard let due = courier.nextWake?.moment, due <= end else { break }
            now = due
            courier.wake(at: now)
        }
        now = end
    }

    private mutating func perform(_ output: ImageCourier.Output) {
        switch output {
        case .survey(let node, let survey):
            surveyCount += 1
            let held = stocks[node, default: []].map {
                BuildKeeper.Held(digest: $0, name: "bb", created: 0)
            }
            stocks[node]?.subtract(
                keepers[node, default: BuildKeeper()].expired(among: held, survey, at: now).map(
                    \.digest
                )
            )
            obstacles[node] = survey.obstacles.values.map(\.description)
            courier.handle(
                .surveyed(node, .init(digests: stocks[node] ?? [], hasLeftovers: false)),
                at: now
            )
        case .copy(let copy):
            copies.append(copy)
            if copy.target == hanging { return }
            let cause =
                stocks[copy.source]?.contains(copy.build.digest) == true ? failure(copy) : "gone"
            if cause == nil { stocks[copy.target, default: []].insert(copy.build.digest) }
            courier.handle(.copied(copy, failure: cause.map { .refused($0) }), at: now)
        case .cancel(let copy): courier.handle(.copied(copy, failure: .cancelled), at: now)
        case .record: break
        }
    }

    func holders(_ digit: Character) throws -> Int {
        let digest = try testBuild(digit).digest
        return stocks.values.count { $0.contains(digest) }
    }
}

@Suite("Copies of local builds")
struct CourierTests {
    @Test("a swarm without builds asks each node once, and then rests")
    func idle() throws {
        var world = try CourierWorld()
        world.run(seconds: 3_600)
        #expect(world.surveyCount == 3 && world.courier.nextWake == nil)
    }

    @Test("each node with a task gets one copy at once")
    func copies() throws {
        var world = try CourierWorld()
        try world.deploy("1", on: nil)
        world.run(seconds: 0)
        #expect(try world.holders("1") == 3)
        world.run(seconds: 600)
        #expect(world.copies.count == 2)
    }

    @Test("a build that runs only on its builder gets one spare, and another after a prune")
    func spare() throws {
        var world = try CourierWorld()
        try world.deploy("1", on: "a")
        world.run(seconds: 120)
        #expect(world.copies == [], "no other node may run it")
        try world.promote("b")
        world.run(seconds: 3)
        #expect(try world.holders("1") == 2)
        world.stocks[try world.swarm.id("a")] = []
        world.run(seconds: 120)
        #expect(try world.holders("1") == 2 && world.copies.count == 2)
    }

    @Test("a failed copy is shown and repeated with growing pauses, until it succeeds")
    func retries() throws {
        var world = try CourierWorld()
        let target = try world.swarm.id("b")
        try world.promote("c")
        world.failure = { $0.target == target ? "no space left" : nil }
        try world.deploy("1", on: "b")
        world.run(seconds: 300)
        #expect(world.obstacles[target]?.first?.hasSuffix("is tried again: no space left") == true)
        #expect((5...12).contains(world.copies.count { $0.target == target }))
        #expect(try world.holders("1") == 2, "another node keeps the spare meanwhile")
        world.failure = { _ in nil }
        world.run(seconds: 61)
        #expect(try world.holders("1") == 3 && world.obstacles[target] == [])
    }

    @Test("a slow copy goes on, and one that hangs is begun again")
    func stalls() throws {
        var world = try CourierWorld()
        let target = try world.swarm.id("b")
        world.hanging = target
        try world.promote("c")
        try world.deploy("1", on: "b")
        for _ in 1...20 {
            world.run(seconds: 299)
            world.courier.handle(.progressed(world.copies[0]), at: world.now)
        }
        #expect(world.copies.count == 1)
        world.run(seconds: 310)
        #expect(world.obstacles[target]?.first?.hasSuffix("no progress for minutes") == true)
        world.hanging = nil
        world.run(seconds: 500)
        #expect(world.copies.count { $0.target == target } == 2, "the second try has more time")
        world.run(seconds: 100)
        #expect(try world.holders("1") == 3)
    }

    @Test("a build that no node has is reported, and found when a node has it again")
    func lost() throws {
        var world = try CourierWorld()
        try world.deploy("1", on: "b")
        let stocks = world.stocks
        world.stocks = [:]
        world.run(seconds: 30)
        #expect(
            try world.obstacles[world.swarm.id("b")]?.first?.hasPrefix("no reachable node has")
                == true
        )
        world.stocks = stocks
        world.run(seconds: 11)
        #expect(try world.holders("1") == 2)
    }

    @Test("the builds of the current and the previous spec stay, and three older ones for a day")
    func cleanUp() throws {
        var world = try CourierWorld()
        for digit in "123456" {
            try world.deploy(digit, on: nil)
            world.run(seconds: 5)
            try world.swarm.run(seconds: 60)
            world.run(seconds: 5)
        }
        let builder = try world.swarm.id("a")
        #expect(world.stocks[builder]?.compactMap(\.first).sorted() == Array("23456"))
        world.run(seconds: 86_000)
        #expect(world.stocks[builder]?.count == 5)
        world.run(seconds: 500)
        #expect(try world.holders("4") == 0 && world.holders("5") >= 2 && world.holders("6") >= 2)
    }
}
