import Base
import SwarmCore
import Testing

@Suite("Moves of homes")
struct MoveTests {
    private let key = ServiceSlot(service: "db", slot: 1)
    private let steps: [VolumeChange.Step] = [.begin, .renew, .install, .finish]

    @Test(
        "after any step, the task waits for the node with its whole data",
        arguments: 1...4,
        [false, true]
    )
    func interrupted(count: Int, isForgetful: Bool) throws {
        var cluster = try LedCluster.withMarks()
        cluster.isForgetful = isForgetful
        let db = try cluster.makeDatabase()
        let source = try cluster.nodes(db)[0]
        let target = cluster.otherNode(than: source)
        for step in steps.prefix(count) {
            try cluster.change(step, to: target)
            #expect(try cluster.nodes(db, after: 10) == [])
        }
        cluster.agents.away = [source, target]
        #expect(try cluster.nodes(db, after: 90) == [])
        cluster.agents.away = []
        try cluster.mark(on: source)
        #expect(try cluster.nodes(db) == [count == 4 ? target : source])
        let state = cluster.state
        #expect(throws: Rejection.self) {
            try state.trying(VolumeChange(.finish, key, node: target, id: 1))
        }
    }

    @Test("no task starts on the outdated source, until an operator says so")
    func outdated() throws {
        var cluster = try LedCluster.withMarks()
        let db = try cluster.makeDatabase()
        let backup = try cluster.makeDatabase("backup") {
            $0.editContainer { $0.arguments = ["dump"] }
        }
        let source = try cluster.nodes(db)[0]
        let (target, state) = (cluster.otherNode(than: source), cluster.state)
        for step in steps {
            try cluster.pass(seconds: 2)
            try cluster.change(step, to: target)
        }
        try cluster.mark(on: source)
        #expect(try cluster.nodes(db) + cluster.nodes(backup) == [target, target])
        try cluster.update(backup) { $0.mode = .replicated(replicas: 6) }
        let backups = try cluster.nodes(backup)
        #expect(backups.count == 6 && backups[0] == target && !backups.contains(source))
        for node in state.allNodes where node.id != source {
            try cluster.update(node.id) { $0.availability = .drain }
        }
        #expect(try cluster.nodes(db) == [])
        #expect(cluster.problems(db).contains("on \(source) is outdated") == true)
        try cluster.change(.choose, to: source)
        #expect(try cluster.nodes(db) == [source])
    }

    @Test(
        "only a user that cannot follow blocks a move, and it is named",
        arguments: ["constraint", "global", "anywhere"]
    )
    func blocked(by kind: String) throws {
        var cluster = try LedCluster.withMarks()
        let source = try cluster.nodes(try cluster.makeDatabase())[0]
        try cluster.makeDatabase("backup", label: kind == "anywhere" ? kind : nil) { spec in
            spec.constrain("node.id==\(source)")
            spec.editContainer { $0.arguments = ["dump"] }
            if kind == "global" { spec.mode = .global }
        }
        try cluster.pass()
        let (state, target) = (cluster.state, cluster.otherNode(than: source))
        let refusal = #expect(throws: Rejection.self) {
            try state.trying(VolumeChange(.begin, key, node: target))
        }
        #expect(refusal?.message.contains("backup.") == true)
    }

    @Test(
        "both ends are told the checksum, as 0.4.0 needs it, and a wait after the move is explained"
    )
    func ends() throws {
        var cluster = try LedCluster.withMarks()
        let source = try cluster.nodes(try cluster.makeDatabase())[0]
        let change = VolumeChange(.begin, key, node: cluster.otherNode(than: source), id: 1)
        var mover = try Mover(change, replaces: false, in: cluster.state, at: .zero)
        var (ends, facts, lines) = ([NodeID: MoveEnd](), MoveEnd.Facts(), [String]())
        facts.volumes["data"] = MoveEnd.Volume(VolumeSighting("data"))
        facts.volumes["data"]?.sighting.mark = cluster.state.volumes["data", source]?.mark
        func reply(of node: NodeID, to request: MoveEnd.Request) throws -> MoveEnd.Reply {
            _ = ends[node, default: MoveEnd()].measures(for: request)
            var reply = try ends[node, default: MoveEnd()].plan(
                request,
                node == source ? facts : MoveEnd.Facts()
            ).reply
            #expect(reply.checksums == ["gmac"])
            reply.digest = [1]
            return reply
        }
        while let output = mover.next() {
            switch output {
            case .inspect: Issue.record("only a take-over compares folders")
            case .ask(let node, let request):
                mover.handle(.replied([try reply(of: node, to: request)]), at: .zero)
            case .copy(let name, let from, let to):
                mover.handle(
                    .replied([
                        try reply(of: from, to: .send(name)), try reply(of: to, to: .receive(name)),
                    ]),
                    at: .zero
                )
            case .propose(let change):
                try cluster.apply(.changeVolumes(change))
                try cluster.pass(seconds: 5)
                mover.handle(.proposed(change.step, .applied), at: .zero)
                mover.handle(.state(cluster.state), at: .zero)
            case .say(let line):
                lines.append(line)
                if line.hasPrefix("the home") {
                    mover.wake(at: Moment.zero.advanced(milliseconds: 5_000))
                }
            case .done, .hangUp: break
            }
        }
        #expect(
            ends.values.map(\.order?.checksum) == [.gmac, .gmac]
        )
        #expect(
            lines.last?.contains(
                "has not marked its copy as outdated yet; if that node is gone, run"
            ) == true
        )
    }

    @Test(
        "a copy that stalls, or is larger than its offer, is cancelled",
        arguments: [false, true]
    )
    func bounds(stalls: Bool) throws {
        var cluster = try LedCluster.withMarks()
        let source = try cluster.nodes(try cluster.makeDatabase())[0]
        let change = VolumeChange(.begin, key, node: cluster.otherNode(than: source), id: 1)
        var mover = try Mover(change, replaces: false, in: cluster.state, at: .zero)
        var (ends, facts, error) = ([NodeID: MoveEnd](), MoveEnd.Facts(), String?.none)
        facts.volumes["data"] = MoveEnd.Volume(VolumeSighting("data"))
        facts.volumes["data"]?.sighting.mark = cluster.state.volumes["data", source]?.mark
        facts.volumes["data"]?.bytes = 100
        while let output = mover.next() {
            switch output {
            case .inspect: Issue.record("only a take-over compares folders")
            case .ask(let node, let request):
                _ = ends[node, default: MoveEnd()].measures(for: request)
                let plan = try ends[node, default: MoveEnd()].plan(
                    request,
                    node == source ? facts : MoveEnd.Facts()
                )
                mover.handle(.replied([plan.reply]), at: .zero)
            case .propose(let change):
                try cluster.apply(.changeVolumes(change))
                try cluster.pass(seconds: 5)
                mover.handle(.proposed(change.step, .applied), at: .zero)
                mover.handle(.state(cluster.state), at: .zero)
            case .copy where stalls: mover.wake(at: Moment.zero.advanced(milliseconds: 601_000))
            case .copy: mover.handle(.progressed(101), at: .zero)
            case .done(let text): error = text
            case .say, .hangUp: break
            }
        }
        #expect(
            error?.hasSuffix("\(stalls ? "for minutes" : "has offered"); db.1 stays on \(source)")
                == true
        )
        try ends[change.node]?.receive(bytes: 100)
        #expect(throws: CallFailure.self) { try ends[change.node]?.receive(bytes: 1) }
    }
}
