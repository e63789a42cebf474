import Base
import Node
import SwarmCore
import Testing

@Suite("What a node finds out about its tasks")
struct ServingTests {
    private func assignment(_ ports: [PortConfig] = []) -> (Assignment, SwarmTask) {
        var template = TaskTemplate()
        template.spec.runtime = .container(ContainerSpec())
        template.serviceAnnotations = Annotations(name: "web", labels: [ServiceLabel.stack: "shop"])
        template.endpoint.ports = ports
        var task = SwarmTask(
            id: TaskID("t1") ?? .none,
            meta: Meta(),
            template: Shared(template),
            service: ServiceID("s"),
            slot: 1
        )
        task.status.state = .running
        var (all, change) = (Assignment(), AssignmentChange())
        change.tasks = [task]
        all.apply(change)
        return (all, task)
    }

    private func at(_ seconds: Int) -> Moment {
        Moment.zero.advanced(milliseconds: UInt64(seconds + 1) * 1_000)
    }

    @Test(
        "a port is a problem only if clients cannot reach a listener",
        arguments: [
            (["tcp 00000000:0050 0A"], ""), (["tcp6 00000000000000000000000000000000:01BB 0A"], ""),
            (["udp 00000000:0035 07"], ""),
            (["tcp 0100007F:0050 0A", "tcp 00000000:0050 0A"], ""),
            (["tcp 0100007F:0050 0A", "tcp 00000000:01BB 0A"], "127.0.0.1:80"),
            (["tcp6 0000000000000000FFFF00000100007F:0050 0A"], "127.0.0.1:80"),
            (["tcp6 00000000000000000000000001000000:0050 0A"], "[::1]:80"),
            (["tcp 00000000:0BB8 0A"], "0.0.0.0:3000"),
            (["tcp 00000000:0050 01", "tcp 0B00007F:8000 0A", "tcp x:y 0A"], "no port"),
        ]
    )
    func sockets(lines: [String], found: String) throws {
        let (all, task) = assignment([
            PortConfig(target: 80, published: 1), PortConfig(target: 443, published: 2),
            PortConfig(target: 53, published: 3, transport: .udp),
        ])
        var listeners = try #require(Listeners(task, in: all))
        for words in lines.map({ $0.split(separator: " ") }) {
            listeners.read(
                "  sl  local\n   0: \(words[1]) 0:0 \(words[2]) 0:0\n",
                of: String(words[0])
            )
        }
        #expect(
            listeners.complaint?.cause
                == (found == "" ? nil : "web publishes 80, but listens on \(found)")
        )
    }

    @Test(
        "a listener for IPv6 only, and an exposed port on loopback alone, are problems",
        arguments: [
            (true, ["[::]:80"], "web publishes 80, but listens on [::]:80, for IPv6 only"),
            (true, ["[::]:80", "0.0.0.0:80"], nil),
            (false, ["127.0.0.1:80"], "web exposes 80, but listens only on 127.0.0.1:80"),
            (false, ["127.0.0.1:80", "0.0.0.0:81"], nil), (false, ["127.0.0.1:81"], nil),
            (false, [], nil),
        ] as [(Bool, [String], String?)]
    )
    func hidden(isPublished: Bool, sockets: [String], cause: String?) throws {
        let (all, task) = assignment(isPublished ? [PortConfig(target: 80, published: 1)] : [])
        var listeners = try #require(Listeners(task, in: all, exposed: ["80/tcp", "53/udp"]))
        for text in sockets {
            let endpoint = try #require(SocketEndpoint(text))
            listeners.add(endpoint, isTCP: true, isV6Only: endpoint.address.isV6)
        }
        #expect(listeners.complaint?.cause == cause)
    }

    @Test(
        "a port is a problem if its node has none of its addresses",
        arguments: ["10.0.0.1", "10.0.0.0/24", "10.0.0.2,10.0.0.1", "127.0.0.9", "10.0.0.2"]
    )
    func addresses(limit: String) throws {
        var port = PortConfig(target: 80, published: 1)
        port.mode = .host
        var (all, task) = assignment([port])
        var change = AssignmentChange()
        change.services = [ServiceAddresses(id: try #require(task.service), virtualIPs: [])]
        change.services[0].limits = [PortLimit(port: 1, blocks: PortLimit.blocks(in: limit) ?? [])]
        all.apply(change)
        task.status.state = .running
        let found = PortAddresses(of: [task], in: all).problems(with: [
            .v4(IPv4Address(10, 0, 0, 1))
        ])
        #expect(found.count == (limit == "10.0.0.2" ? 1 : 0))
    }

    @Test("a port counts after a minute, and sockets that cannot be read keep the verdict")
    func ports() {
        let (all, _) = assignment([PortConfig(target: 80, published: 1)])
        var watch = TaskWatch()
        for second in stride(from: 0, through: 200, by: 5) {
            for task in watch.dueTasks(in: all, at: at(second)) {
                watch.note(second < 100 ? Listeners(task, in: all) : nil, of: task, at: at(second))
            }
            #expect(watch.problems.count == (second <= 60 ? 0 : 1), "\(second)")
            #expect(watch.unreadServices == (second <= 100 ? [] : ["web"]), "\(second)")
        }
        _ = watch.dueTasks(in: Assignment(), at: at(205))
        #expect(watch.unreadServices == [])
        #expect(watch.problems == [])
    }

    @Test(
        "only the managers' names are reported, and only while they keep failing",
        arguments: [5, 30, 90]
    )
    func names(period: Int) {
        var watch = TaskWatch()
        for second in stride(from: 0, through: 300, by: 5) {
            let asked =
                second % period == 0 && second <= 180
                ? ["db", "cache", "blog_cache", "secret.example"] : []
            watch.note(
                asked.map { ("web.1.t1", $0) },
                among: ["shop/db", "blog/cache", "blog_cache"],
                in: assignment().0,
                at: at(second)
            )
            #expect(
                watch.problems.map(\.name)
                    == (period < 90 && (60..<255).contains(second) ? ["blog_cache", "db"] : []),
                "\(second)"
            )
        }
    }

    @Test("a node without an upstream has a problem only while it needs one")
    func upstreams() {
        var watch = MachineWatch()
        let listed = [Problem(.noUpstreams, "none")]
        #expect(watch.adding(to: listed, at: at(0)) == [])
        watch.noteNeed(at: at(0))
        #expect(
            watch.adding(to: listed, at: at(1)) == listed
                && watch.adding(to: listed, at: at(601)) == []
        )
    }
}
