import HTTPAPI
import JSONWire

/// What commands read of the objects of Docker's API.
///
/// They change and pass on `json`, which has all fields.
enum Docker {
    struct Named: JSONFields { let name: String }
    struct Version: JSONFields { let index: Int }

    /// An object of any kind, or the answer that has created it.
    struct Object: JSONFields {
        let json: JSONValue
        let id, scope: String
        let name, warning: String?
        let warnings: [String]
        let version: Version
        let spec: Named
    }

    struct Mount: JSONFields {
        let type, target: String
        let source: String?
        let readOnly: Bool
    }

    struct TaskSpec: JSONFields {
        struct Container: JSONFields {
            let json: JSONValue
            let mounts: [Mount]
            let stopGracePeriod: Int?
        }
        struct Placement: JSONFields {
            let json: JSONValue
            let constraints: [String]
            let maxReplicas: Int
        }
        struct Restart: JSONFields { let condition: String? }

        let containerSpec: Container
        let placement: Placement
        let restartPolicy: Restart
        let forceUpdate: Int
    }

    struct Endpoint: JSONFields {
        struct Port: JSONFields {
            let json: JSONValue
            let publishedPort, targetPort: Int
            let `protocol`, publishMode: String
        }

        let ports: [Port]
    }

    struct ServiceSpec: JSONFields {
        struct Replicated: JSONFields { let replicas: Int? }
        struct Mode: JSONFields {
            let replicated: Replicated?
            let global, replicatedJob, globalJob: JSONValue?
        }
        struct Update: JSONFields {
            let json: JSONValue
            let order: String
        }

        let json: JSONValue
        let name: String
        let labels: [String: String]
        let mode: Mode
        let taskTemplate: TaskSpec
        let updateConfig: Update
        let endpointSpec: Endpoint

        /// Its volumes and bind mounts.
        var mounts: [Mount] { taskTemplate.containerSpec.mounts.filter { $0.type != "tmpfs" } }
    }

    struct Service: JSONFields {
        struct Job: JSONFields { let jobIteration: JSONValue? }
        struct Update: JSONFields { let state: String }
        struct Counts: JSONFields { let runningTasks, desiredTasks: Int }

        let json: JSONValue
        let id: String
        let version: Version
        let spec: ServiceSpec
        let previousSpec: ServiceSpec?
        let endpoint: Endpoint
        let jobStatus: Job?
        let updateStatus: Update
        let serviceStatus: Counts
    }

    struct Task: JSONFields {
        struct Container: JSONFields { let containerID: String }
        struct Status: JSONFields {
            let state: String
            let containerStatus: Container
        }

        let json: JSONValue
        let id, serviceID, nodeID, desiredState, createdAt: String
        let slot: Int
        let spec: TaskSpec
        let status: Status
        let jobIteration: JSONValue?

        var isWanted: Bool { ["ready", "running"].contains(desiredState) }
    }

    struct Node: JSONFields {
        struct Spec: JSONFields {
            let json: JSONValue
            let labels: [String: String]
            let availability: String
        }
        struct Description: JSONFields { let hostname: String? }
        struct Status: JSONFields {
            let state: String
            let addr: String?
        }

        let json: JSONValue
        let id: String
        let spec: Spec
        let description: Description
        let status: Status
        let managerStatus: Status
    }

    struct Network: JSONFields {
        struct Pool: JSONFields { let subnet: String? }
        struct Addresses: JSONFields { let config: [Pool] }
        struct Source: JSONFields { let network: String }

        let json: JSONValue
        let id, name, scope, driver: String
        let ingress, enableIPv6: Bool
        let options: [String: String]
        let ipam: Addresses
        let configFrom: Source

        var isEncrypted: Bool { options["encrypted"] != nil }
    }

    struct SecretSpec: JSONFields { let driver: Named? }

    struct Swarm: JSONFields {
        struct Encryption: JSONFields { let autoLockManagers: Bool }
        struct Authority: JSONFields { let externalCAs: [JSONValue] }
        struct Defaults: JSONFields { let logDriver: Named }
        struct Spec: JSONFields {
            let json: JSONValue
            let labels: [String: String]
            let encryptionConfig: Encryption
            let caConfig: Authority
            let taskDefaults: Defaults
        }
        struct TLS: JSONFields { let trustRoot: String }

        let version: Version
        let spec: Spec
        let tlsInfo: TLS
    }

    struct Info: JSONFields {
        struct Swarm: JSONFields {
            let nodeID, localNodeState, error: String
            let controlAvailable: Bool
        }
        struct Plugins: JSONFields { let authorization: [String] }
        struct Firewall: JSONFields { let driver: String }

        let name, loggingDriver, architecture: String
        let securityOptions: [String]
        let dockerRootDir: String?
        let containersRunning: Int
        let liveRestoreEnabled: Bool
        let swarm: Swarm
        let plugins: Plugins
        let firewallBackend: Firewall
    }

    struct HostConfig: JSONFields {
        let networkMode: String
        let autoRemove: Bool
    }

    struct ListedContainer: JSONFields {
        let json: JSONValue
        let id, state: String
        let names: [String]
        let labels: [String: String]
        let hostConfig: HostConfig

        var isTask: Bool { labels["com.docker.swarm.task.id"] != nil }
        var service: String? { labels["com.docker.swarm.service.name"] }
    }

    struct Container: JSONFields {
        struct State: JSONFields { let running: Bool }
        struct Settings: JSONFields { let networks: JSONValue }
        struct Address: JSONFields { let ipv4Address: String }
        struct Attachment: JSONFields { let ipamConfig: Address? }

        let json: JSONValue
        let state: State
        let hostConfig: HostConfig
        let networkSettings: Settings
    }
}

extension LocalAPI {
    func nodes() async throws -> [Docker.Node] { try await docker("GET", ["nodes"]).fields() }
    func services() async throws -> [Docker.Service] {
        try await docker("GET", ["services"]).fields()
    }
    func networks() async throws -> [Docker.Network] {
        try await docker("GET", ["networks"]).fields()
    }
    func tasks() async throws -> [Docker.Task] { try await docker("GET", ["tasks"]).fields() }

    func containers(withStopped: Bool) async throws -> [Docker.ListedContainer] {
        try await docker(
            "GET",
            ["containers", "json"],
            query: withStopped ? [.init("all", "1")] : []
        ).fields()
    }
}
