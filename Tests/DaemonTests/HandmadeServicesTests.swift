import Base
import HTTPAPI
import Harness
import Names
import Node
import Testing
import Waiting

@testable import Daemon

@Suite("Services added by hand", Requirement.namespaces, .timeLimit(.minutes(2)))
struct HandmadeServicesTests {
    @Test("sandboxes in namespaces are named with the backends of their networks")
    func clients() async throws {
        try await withNamespace { space in
            try await withSwarmMembers(1) { members in
                let board = Watched(HandmadeServices())
                try await members[0].loop.perform { $0.follow(handmade: board) }
                let path = "/run/netns/\(space.name)"
                try await members[0].loop.change { state throws(ControlState.Failure) in
                    let box = SandboxRequest(name: "box", place: .netns(path), networks: ["shop"])
                    try state.add(box)
                    guard let any = SocketEndpoint("127.0.0.1:0") else { return }
                    let plain = SandboxRequest(name: "a", place: .listen(any), networks: ["shop"])
                    try state.add(plain)
                }
                try await members[0].add("web", at: 2, behind: 9)
                let shop = try DomainName("shop")
                #expect(board.value.clients == ["box": .init(namespace: path, networks: [shop])])
                let services = board.value.backends[shop]?.services
                #expect(services == [IPv4Address(10, 0, 1, 9): [IPv4Address(10, 0, 1, 2)]])

                // Clients that know the address are refused, until something else has it.
                try await members[0].commit(.removeEndpoint("web.id"))
                #expect(board.value.backends[shop]?.services == [IPv4Address(10, 0, 1, 9): []])
                try await members[0].add("db", at: 9)
                #expect(board.value.backends[shop]?.services == [:])

                try await members[0].commit(.removeSandbox("box"))
                #expect(board.value.clients.isEmpty)
                // A swarm balances its own networks.
                try await members[0].enter(swarmKeys())
                #expect(board.value.backends.isEmpty)
            }
        }
    }
}
