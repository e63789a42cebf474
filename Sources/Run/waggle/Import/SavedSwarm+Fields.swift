import JSONWire

/// What commands read of the file; it keeps all other fields.
extension SavedSwarm {
    struct Origin: JSONFields { let nodeID, addr: String? }

    struct Member: JSONFields {
        let json: JSONValue
        let id, state, role: String
        let hostname, formerID, availability: String?
        let labels: [String: String]
    }

    struct History: JSONFields {
        struct Task: JSONFields { let nodeID, state: String }

        let tasks: [Task]
        let running: Int?
        let homes: [String]?
        let image: String?
        let imageNodes: [String]
    }

    struct Credentials: JSONFields {
        struct Root: JSONFields {
            let json: JSONValue
            let certificate, managerToken, workerToken: String
        }

        let root: Root?
        let secrets, registryAuths: [String: String]
        let unlockKey: String
    }

    var origin: Origin { Origin(reading: swarm) }
    var members: [Member] { nodes.map { $0.fields() } }
    var keys: Credentials { Credentials(reading: credentials) }
    var services: [Docker.ServiceSpec] { specs[.services].map { $0.fields() } }
    var networks: [Docker.Network] { specs[.networks].map { $0.fields() } }
    var ingressNetwork: Docker.Network { Docker.Network(reading: ingress) }

    func past(of service: String) -> History { History(reading: history?[service]) }
}
