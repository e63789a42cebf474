import JSONWire
package import SwarmCore

/// The swarm's part of the Docker Engine API, as a function of values.
///
///     request + cluster's state + what this node knows -> what to do for the answer
///
/// It has no side effects. The daemon proposes commands, carries out orders, reads logs and talks
/// to the container engine.
package enum DockerAPI {
    /// Answers one request.
    ///
    /// Requests that do not concern the swarm are answered with `.engine`. `seed` is used if the
    /// request creates an object.
    package static func answer(
        _ request: DockerRequest,
        state: ClusterState,
        node: DockerNode,
        seed: DockerSeed
    ) -> DockerAnswer {
        let call = DockerCall(request: request, state: state, node: node, seed: seed)
        do throws(DockerFault) {
            try call.checkLists()
            return try call.answer()
        } catch {
            return .reply(.failure(error))
        }
    }

    /// Whether `answer` may have a part in a request with this path, which has no version.
    ///
    /// All other requests go to the container engine, whatever the state of the swarm.
    package static func concernsSwarm(_ path: some Collection<String>) -> Bool {
        routes.contains(path.first ?? "")
    }

    private static let routes: Set = [
        "_ping", "configs", "events", "info", "networks", "nodes", "secrets", "services", "swarm",
        "tasks", "version",
    ]

    /// Headers of every response.
    package static func headers(_ node: DockerNode) -> [DockerReply.Header] {
        [
            .init("Api-Version", "\(DockerVersion.newest)"),
            .init("Docker-Experimental", "false"),
            .init("Ostype", "linux"),
            .init("Server", "Waggle/\(node.machine.version) (linux)"),
        ]
    }
}

extension DockerCall {
    fileprivate func answer() throws(DockerFault) -> DockerAnswer {
        switch request.path.first {
        case "_ping" where rest.isEmpty: ping()
        case "version" where rest.isEmpty: version()
        case "info" where rest.isEmpty: info()
        case "swarm": try swarm()
        case "nodes": try nodes()
        case "services": try services()
        case "tasks": try tasks()
        case "networks": try networks()
        case "secrets": try FileRoutes(call: self, kind: .secret).answer()
        case "configs": try FileRoutes(call: self, kind: .config).answer()
        case "events" where rest.isEmpty && node.membership != .inactive:
            .events(try EventRequest(request))
        default: .engine
        }
    }
}
