import Base
import SwarmCore
import Testing

@Suite("Containers outside of services on a swarm's networks")
struct AttachmentTests {
    private let first = TaskID("first") ?? .none

    /// Lets the leader allocate addresses and choose nodes, and returns what the node knows then.
    private func settle(
        _ reception: inout Reception,
        _ link: Dispatch.LinkID,
        on node: NodeID
    ) throws -> Assignment {
        try reception.cluster.allocate()
        for task in reception.cluster.state.tasks(observed: .pending) {
            try reception.cluster.apply(.assign(task.id, node, []))
        }
        try reception.settle()
        try reception.wait(milliseconds: 20)
        var known = Assignment()
        for change in (reception.sent[link] ?? []).compactMap(\.assignment) { known.apply(change) }
        return known
    }

    @Test("a container keeps its address while its node names it")
    func life() throws {
        var reception = try Reception()
        let node = try reception.cluster.makeNode("a")
        let network = try reception.cluster.makeNetwork("front") { $0.isAttachable = true }
        try reception.cluster.allocate()
        let link = try reception.begin(node)
        let request = AttachmentRequest(task: first, container: "c1", network: "front")
        try reception.say(.attach([request]), on: link)
        let known = try settle(&reception, link, on: node)
        let task = try #require(known.tasks[first])
        #expect(task.template.value.spec.runtime == .attachment(container: "c1"))
        #expect(task.attachments.map(\.network) == [network])
        #expect(task.attachments.first?.addresses.count == 1 && known.networks[network] != nil)
        // A new session repeats the request.
        let again = try reception.begin(node)
        try reception.say(.attach([request]), on: again)
        #expect(
            try settle(&reception, again, on: node).tasks[first]?.attachments == task.attachments
        )
        try reception.say(.attach([]), on: again)
        #expect(try settle(&reception, again, on: node).tasks.isEmpty)
        #expect(reception.cluster.state.allTasks.isEmpty)
        #expect(AllocationAudit(of: reception.cluster.state).findings == [])
    }

    @Test("a container beyond the limit is refused alone, and the session goes on")
    func limit() throws {
        var reception = try Reception()
        let node = try reception.cluster.makeNode("a")
        _ = try reception.cluster.makeNetwork("front") { $0.isAttachable = true }
        try reception.cluster.allocate()
        let link = try reception.begin(node)
        let requests = (0...1_000).map {
            AttachmentRequest(
                task: TaskID("t\($0)") ?? .none,
                container: "c\($0)",
                network: "front"
            )
        }
        try reception.say(.attach(requests), on: link)
        try reception.settle()
        #expect(reception.closed == [] && reception.cluster.state.allTasks.count == 1_000)
        let refused = (reception.sent[link] ?? []).compactMap(\.assignment).flatMap(\.tasks)
        #expect(Set(refused.map(\.id)) == [requests[1_000].task])
        #expect(refused.first?.status.error.contains("which is the limit") == true)
    }

    @Test("a request that cannot be granted comes back as a rejected task with the reason")
    func refused() throws {
        var reception = try Reception()
        let node = try reception.cluster.makeNode("a")
        _ = try reception.cluster.makeNetwork("closed")
        _ = try reception.cluster.makeNetwork("open") { $0.isAttachable = true }
        try reception.cluster.allocate()
        let link = try reception.begin(node)
        let wanted = [("closed", ""), ("none", ""), ("open", "192.0.2.1")]
        let requests = wanted.enumerated().map { place, want in
            AttachmentRequest(
                task: TaskID("task\(place)") ?? .none,
                container: "c",
                network: want.0,
                address: want.1
            )
        }
        try reception.say(.attach(requests), on: link)
        let tasks = try settle(&reception, link, on: node).allTasks
        #expect(tasks.map(\.observed) == [.rejected, .rejected, .rejected])
        #expect(
            tasks.prefix(2).map(\.status.error) == [
                "network closed not manually attachable", "network none not found",
            ]
        )
        #expect(tasks.last?.status.error.contains("192.0.2.1") ?? false)
        try reception.say(.attach([]), on: link)
        #expect(try settle(&reception, link, on: node).tasks.isEmpty)
        #expect(reception.cluster.state.allTasks.isEmpty)
    }

    @Test("a container that ended before its request was applied leaves nothing")
    func brief() throws {
        var reception = try Reception()
        let node = try reception.cluster.makeNode("a")
        _ = try reception.cluster.makeNetwork("front") { $0.isAttachable = true }
        let link = try reception.begin(node)
        reception.holdsProposals = true
        let request = AttachmentRequest(task: first, container: "c1", network: "front")
        try reception.say(.attach([request]), on: link)
        try reception.say(.attach([]), on: link)
        reception.holdsProposals = false
        try reception.apply()
        #expect(reception.cluster.state.allTasks.count == 1)
        try reception.settle()
        #expect(reception.cluster.state.allTasks.isEmpty)
    }

    @Test("a node reports the container as running and never touches it")
    func work() throws {
        var template = TaskTemplate()
        template.spec.runtime = .attachment(container: "c1")
        var task = SwarmTask(id: first, meta: Meta(), template: Shared(template))
        task.status = TaskStatus(state: .assigned)
        var work = Work()
        work.handle(.assigned([task]), at: .zero)
        work.handle(.connected, at: .zero)
        work.handle(.listed(1, []), at: .zero)
        let status = work.status(of: first)
        #expect(status?.state == .running && status?.container?.id == "c1")
        work.handle(.changed([], deleted: [first]), at: .zero)
        let isEmpty = work.isEmpty
        #expect(isEmpty)
        while let output = work.next() {
            if case .begin(_, let step, _) = output { Issue.record("\(step)") }
        }
    }
}
