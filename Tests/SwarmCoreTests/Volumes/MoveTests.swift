import SwarmCore
import Testing

@Suite("Moves of homes")
struct MoveTests {
    private let key = Home.Key(service: "db", slot: 1)
    private let steps: [HomeChange.Step] = [.begin, .renew, .install, .finish]

    @Test(
        "after any step, the task waits for the node with its whole data",
        arguments: 1...4,
        [false, true]
    )
    func interrupted(count: Int, isForgetful: Bool) throws {
        var cluster = try LedCluster.withHomes()
        cluster.isForgetful = isForgetful
        let db = try cluster.makeDatabase()
        let source = try cluster.nodes(db)[0]
        let target = cluster.otherNode(than: source)
        for step in steps.prefix(count) {
            try cluster.apply(.changeHome(HomeChange(step, key, to: target, move: 1)))
            if step != .finish { #expect(try cluster.nodes(db, after: 10) == []) }
        }
        cluster.agents.away = [source, target]
        #expect(try cluster.nodes(db, after: 90) == [])
        cluster.agents.away = []
        #expect(try cluster.nodes(db) == [count == 4 ? target : source])
        let state = cluster.state
        #expect(throws: Rejection.self) {
            try state.home(for: HomeChange(.finish, key, to: target, move: 1))
        }
    }

    @Test("no task starts on the outdated source, until an operator says so")
    func outdated() throws {
        var cluster = try LedCluster.withHomes()
        let (db, backup) = (try cluster.makeDatabase(), try cluster.makeDatabase("backup"))
        let source = try cluster.nodes(db)[0]
        let (target, state) = (cluster.otherNode(than: source), cluster.state)
        let refusal = #expect(throws: Rejection.self) {
            try state.home(for: HomeChange(.begin, key, to: target))
        }
        #expect(refusal?.message.contains("uses the volume data") == true)
        try cluster.update(backup) { $0.mode = .replicated(replicas: 0) }
        for step in steps {
            try cluster.pass(seconds: 2)
            try cluster.apply(.changeHome(HomeChange(step, key, to: target)))
        }
        try cluster.update(backup) { $0.mode = .replicated(replicas: 6) }
        let backups = try cluster.nodes(backup)
        #expect(backups.count == 6 && backups[0] == target && !backups.contains(source))
        for node in state.allNodes where node.id != source {
            try cluster.update(node.id) { $0.availability = .drain }
        }
        #expect(try cluster.nodes(db) == [])
        #expect(cluster.problems(db).contains("on \(source) is outdated") == true)
        try cluster.apply(.changeHome(HomeChange(.set, key, to: source)))
        #expect(try cluster.nodes(db) == [source])
    }
}
