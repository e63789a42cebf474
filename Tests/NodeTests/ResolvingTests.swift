import Foundation
import Harness
import Testing

/// The main job from end to end, on loopback and without root.
@Suite("dig against real daemons", Requirement.tools("dig", Tool.python), .timeLimit(.minutes(5)))
struct ResolvingTests {
    private static let sandbox = "sandbox add box --listen 127.0.0.1:0 --network shop"

    private func dig(_ name: String, at node: Node) async throws -> Set<String> {
        let port = try #require(try await node.places()["box"]?.split(separator: ":").last)
        return Set(try await run(words("dig +short +time=20 -p \(port) @127.0.0.1 \(name)")).lines)
    }

    @Test("a service resolves to its virtual IP, and another name at the upstream")
    func forwarding() async throws {
        let folder = try Folder()
        defer { folder.remove() }
        let script = Repository.root.appending(path: "fixtures/demo/upstream.py").path
        let upstream = try Background([Tool.python, script, folder.file("port")], in: folder)
        defer { upstream.send(SIGKILL) }
        try #require(await eventually { Folder.text(folder.file("port")) != "" })
        let flags = ["--upstream", "127.0.0.1:\(Folder.text(folder.file("port")))"]
        try await withNode(.init(flags: flags, withoutUpstreams: true)) { node async throws in
            try await node.require(Self.sandbox)
            try await node.require(
                "endpoint add --network shop --name api.1 --service api --vip 10.0.1.2 --ip 10.0.1.5"
            )
            #expect(try await dig("api", at: node) == ["10.0.1.2"])
            let port = try #require(try await node.places()["box"]?.split(separator: ":").last)
            #expect(
                try await node.waggle("dig @127.0.0.1 -p \(port) +short api").text == "10.0.1.2"
            )
            let printed = try await node.waggle("query @127.0.0.1:\(port) api").text
            #expect(printed.contains("status: NOERROR"))
            #expect(try await dig("tasks.api", at: node) == ["10.0.1.5"])
            #expect(try await dig("www.example.net", at: node) == ["192.0.2.80"])
        }
    }

    @Test("names cross between gossiping nodes, and go when their node leaves")
    func gossip() async throws {
        func start(_ number: Int) -> Node.Start {
            let flags = "--name n\(number) --gossip-bind 127.77.18.\(number):7946"
            return Node.Start(flags: words(flags), hasGossip: true)
        }
        try await withNode(start(1)) { one in
            try await withNode(start(2)) { two async throws in
                try await one.require("join 127.77.18.1")
                try await two.require(
                    "join --token \(try await one.look("join-token")["token"].text) 127.77.18.1"
                )
                for (slot, node) in [(1, one), (2, two)] {
                    try await node.require(Self.sandbox)
                    try await node.require(
                        "endpoint add --network shop --name web.\(slot) --service web --ip 10.0.1.\(slot)"
                    )
                }
                let both: Set = ["10.0.1.1", "10.0.1.2"]
                for node in [one, two] {
                    #expect(try await eventually { try await dig("web", at: node) == both })
                }
                try await two.require("leave")
                #expect(try await eventually { try await dig("web", at: one) == ["10.0.1.1"] })
            }
        }
    }
}
