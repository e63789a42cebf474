import SwarmCore
import Testing

@Suite("Confirmations that nodes avoid a task")
struct DrainTests {
    /// Four nodes, of which the first three have a task on one network.
    private func begin(
        _ reception: inout Reception
    ) throws -> (links: [Dispatch.LinkID], task: TaskID) {
        let shop = try reception.cluster.makeNetwork("shop")
        let web = try reception.cluster.makeService("web") {
            $0.task.networks = [NetworkAttachmentConfig(target: "\(shop)")]
        }
        var (links, tasks): ([Dispatch.LinkID], [TaskID]) = ([], [])
        for place in 0..<4 {
            let node = try reception.cluster.makeNode("n\(place)")
            var status = Node.Status()
            status.state = .ready
            try reception.cluster.apply(.setNodeStatus(node, status))
            var hello = Hello()
            hello.level = .current
            links.append(try reception.connect(node))
            try reception.say(.hello(hello), on: links[place])
            if place < 3 {
                tasks.append(try reception.cluster.runTask("\(place)", of: web, on: node))
            }
        }
        try reception.settle()
        return (links, tasks[0])
    }

    @Test(
        "the nodes of the task's network are asked, and the last answer ends the wait"
    )
    func confirmed() throws {
        var reception = try Reception()
        let (links, task) = try begin(&reception)
        try reception.say(.drain(task), on: links[0])
        let sent = reception.sent
        let asked = links.filter { link in
            sent[link]?.contains { if case .leaving = $0 { true } else { false } } == true
        }
        #expect(asked == Array(links.prefix(3)))
        let end = DispatchMessage.drained(task, isConfirmed: true)
        for link in [links[3]] + asked {
            #expect(reception.sent[links[0]]?.contains(end) == false)
            try reception.say(.confirm(task), on: link)
        }
        #expect(reception.sent[links[0]]?.last == end)
    }

    @Test("a node cannot drain the task of another one")
    func foreign() throws {
        var reception = try Reception()
        let (links, task) = try begin(&reception)
        #expect(
            try reception.say(.drain(task), on: links[1]) == [.drained(task, isConfirmed: false)]
        )
    }
}
