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

    /// Headers of every response.
    package static func headers(_ node: DockerNode) -> [DockerReply.Header] {
        [
            .init("Api-Version", "\(node.machine.apiVersion)"),
            .init("Docker-Experimental", "false"),
            .init("Ostype", "linux"),
            .init("Server", "Waggle/\(node.machine.version) (linux)"),
        ]
    }
}

extension DockerCall {
    fileprivate func answer() throws(DockerFault) -> DockerAnswer {
        switch request.route {
        case .ping: ping()
        case .version: version()
        case .info: info()
        case .swarm(.swarm): try swarm()
        case .swarm(.nodes): try nodes()
        case .swarm(.services): try services()
        case .swarm(.tasks): try tasks()
        case .swarm(.networks), .createNetwork: try networks()
        case .swarm(.secrets): try FileRoutes(call: self, kind: .secret).answer()
        case .swarm(.configs): try FileRoutes(call: self, kind: .config).answer()
        case .importing(let step): try ImportRoutes(call: self).answer(step)
        case .events where node.membership != .inactive: .events(try EventRequest(request))
        default: .engine
        }
    }
}
