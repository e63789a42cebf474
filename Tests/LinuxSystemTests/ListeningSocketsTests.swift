import Base
import LinuxSystem
import Testing

@Suite("The kernel's list of listeners")
struct ListeningSocketsTests {
    @Test("a listener is listed with its address and port", arguments: ["127.0.0.7", "::1"])
    func listed(address: String) throws {
        let socket = try Sockets.listener(
            boundTo: SocketEndpoint(address: try #require(IPAddress(address)), port: 0),
            shared: false
        )
        let all = try #require(ListeningSockets.all())
        let endpoint = try Sockets.localEndpoint(of: socket.raw)
        #expect(all.map(\.endpoint).contains(endpoint))
    }
}
