import JSONWire
import Node
import SwarmCore

/// `/waggle/v1/import`: what `waggle import` cannot say in Docker's API.
struct ImportRoutes {
    let call: DockerCall

    private var state: ClusterState { call.state }

    func answer(_ step: String) throws(DockerFault) -> DockerAnswer {
        guard call.request.method == "POST" else { throw .noPage }
        let fields = try call.request.object()
        if step == "swarm" { return .order(.start(try importedSwarm(fields))) }
        try call.node.checkWriter()
        switch step {
        case "settings": return try importSettings(fields)
        case "nodes":
            let nodes = try fields.list("Nodes").map { node throws(DockerFault) in
                try FormerNode(node)
            }
            return .propose([.expectNodes(nodes)]) { DockerCall.reply($0, or: .json([:])) }
        case "services": return try importService(fields)
        default: throw .noPage
        }
    }

    /// The body of `POST /swarm/init`, with the authority that the other nodes' tokens belong to.
    private func importedSwarm(_ fields: Fields) throws(DockerFault) -> NewSwarm {
        var (new, root) = (try call.newSwarm(), RootCA())
        guard let given = try fields.fields("Root"), !new.continuesAlone else {
            throw DockerFault(400, "Root is missing")
        }
        root.certificate = Array(try given.text("Certificate").utf8)
        root.key = Array(try given.text("Key").utf8)
        root.workerToken = try given.text("WorkerToken")
        root.managerToken = try given.text("ManagerToken")
        guard JoinToken(root.workerToken) != nil, JoinToken(root.managerToken) != nil else {
            throw DockerFault(400, "Root has no valid join tokens")
        }
        new.root = root
        return new
    }

    /// Takes over the unlock key of Docker's swarm, so operators keep the key that they have stored.
    private func importSettings(_ fields: Fields) throws(DockerFault) -> DockerAnswer {
        guard let old = state.cluster?.value else { throw .noLeader }
        var spec = old.spec
        if let given = try fields.fields("Spec") { spec = try ClusterSpec(given, over: spec) }
        (spec.locksManagers, spec.externalCAs) = (old.spec.locksManagers, old.spec.externalCAs)
        (spec.signingCertificate, spec.signingKey) = ([], [])
        try Unsupported.check(spec, Unsupported.cluster)
        try spec.checkLimits(after: old.spec)
        var change = ClusterKeys(version: old.meta.version)
        if case let text = try fields.text("UnlockKey"), text != "", !spec.locksManagers {
            guard let bytes = Cluster.unlockKey(from: text) else {
                throw DockerFault(400, "invalid key string")
            }
            var key = EncryptionKey()
            (key.subsystem, key.key, spec.locksManagers) = ("swarm-manager", bytes, true)
            change.unlockKeys = [key]
        }
        change.spec = spec
        return .propose([.setKeys(change)]) { DockerCall.reply($0, or: .json([:])) }
    }

    private func importService(_ fields: Fields) throws(DockerFault) -> DockerAnswer {
        guard let spec = try fields.fields("Spec") else {
            throw DockerFault(400, "Spec is missing")
        }
        let auth = try fields.text("RegistryAuth")
        let ports = try fields.list("Ports").map { port throws(DockerFault) in try PortConfig(port)
        }
        let mode = try ServiceSpec.Mode(try spec.fields("Mode"))
        let tasks = try fields.list("Tasks").map { task throws(DockerFault) in
            try FormerTask(task, in: mode)
        }
        // One that Waggle would refuse is of no use for a rollback.
        let previous =
            try fields.fields("PreviousSpec").flatMap { try? call.serviceSpec($0) }
        return try call.createService(spec, registryAuth: auth == "" ? nil : auth) { id in
            [.resumeService(id, tasks, ports: ports)]
                + (previous.map { [.setPreviousSpec(id, $0)] } ?? [])
        }
    }
}

extension FormerNode {
    fileprivate init(_ fields: Fields) throws(DockerFault) {
        self.init(id: try fields.id("ID"))
        (hostname, address) = (try fields.text("Hostname"), try fields.text("Addr"))
        spec.annotations.labels = try fields.labels("Labels")
        spec.availability = try fields.choice("Availability", Names.availability, standard: .active)
    }
}

extension FormerTask {
    fileprivate init(_ fields: Fields, in mode: ServiceSpec.Mode) throws(DockerFault) {
        self.init(id: try fields.id("ID"))
        node = try fields.id("NodeID")
        slot = UInt64(try fields.number("Slot", as: UInt32.self) ?? 0)
        // Docker counts the slots of a job from 0.
        if case .replicatedJob = mode { slot += 1 }
        state = ["complete": .complete, "failed": .failed][try fields.text("State")] ?? .running
    }
}

extension Fields {
    fileprivate func id<Kind>(_ key: String) throws(DockerFault) -> ObjectID<Kind> {
        guard let id = ObjectID<Kind>(try text(key)) else {
            throw DockerFault(400, "invalid \(key): wanted the id of an object")
        }
        return id
    }
}
