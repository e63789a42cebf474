import DockerWire
import Testing

@Suite("The table of routes")
struct RouteTests {
    private static let rows: [(String, DockerRoute, DockerRoute.Responder, DockerRoute.BodyMode)] =
        [
            ("HEAD _ping", .ping, .node, .collected),
            ("GET info", .info, .node, .collected),
            ("POST services/a/update", .swarm(.services), .swarm, .collected),
            (
                "POST networks/create/connect", .connect(network: "create", isConnecting: true),
                .swarm, .collected
            ),
            ("GET containers/json", .listContainers, .localEngine, .collected),
            ("GET containers/json/json", .container("json", .inspect), .anyEngine, .collected),
            ("DELETE containers/create", .container("create", .remove), .localEngine, .collected),
            ("HEAD containers/a/archive", .container("a", .copyOut), .anyEngine, .streamed),
            ("POST containers/a/kill", .container("a", .kill), .localEngine, .collected),
            ("POST containers/a/pause", .container("a", .other), .localEngine, .collected),
            ("GET containers/a/attach/ws", .container("a", .attachByWebSocket), .localEngine, .raw),
            ("POST exec/0f/start", .exec("0f", .start), .anyEngine, .raw),
            ("GET exec/../json", .exec("..", .inspect), .localEngine, .streamed),
            ("GET images/a/b/get", .image(.save), .localEngine, .raw),
            ("POST build", .other, .localEngine, .streamed),
            ("GET v4.0.0/libpod/info", .other, .localEngine, .streamed),
        ]

    @Test("a request has the same route with and without a version", arguments: [[], ["v1.47"]])
    func routes(prefix: [String]) {
        for (text, wanted, responder, mode) in Self.rows {
            let words = text.split { " /".contains($0) }.map { String($0) }
            let route = DockerRoute(method: words[0], path: prefix + words.dropFirst())
            #expect(route == wanted && route.responder == responder, "\(text)")
            #expect(route.bodyMode(hasUpgrade: false) == mode, "\(text)")
            #expect(route.isOpen == (route == .ping))
        }
    }
}
