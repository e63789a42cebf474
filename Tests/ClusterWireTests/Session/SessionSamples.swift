import Base
import ClusterWire
import Raft
import SwarmCore
import Testing

/// Each message between nodes and managers, with every field set.
enum SessionSamples {
    static let time = Timestamp(nanoseconds: 1_500_000_000_000_000_001)

    static func node() throws -> [NodeMessage] {
        let task = try #require(TaskID("task1"))
        var join = JoinRequest()
        join.request = Array("request".utf8)
        join.token = "SWMTKN-1-a-b"
        join.availability = .drain
        join.family = "IPv6"
        join.encryptionProblem = "install wireguard-tools"
        var hello = Hello()
        hello.address = "10.0.0.2"
        hello.level = .current
        hello.description = Full.description("alpha")
        var status = Full.taskStatus(.running, at: time)
        status.appliedBy = NodeID("node1")
        status.appliedAt = time
        return [
            .askRoot, .join(join), .renew(Array("request".utf8)), .hello(hello),
            .describe(troubledNode),
            .report(.max, [TaskStatusReport(task: task, status: status)]), .beat, .leave,
            .attach([
                AttachmentRequest(
                    task: task,
                    container: "c",
                    network: "n",
                    address: "a",
                    project: "p"
                )
            ]),
            .openCall(CallID(high: .max, low: 1)), .callFrame(CallFrame(.system, [1, 2, 3])),
            .endCall("the container is gone"),
            .enlist(ManagerStatus(raftID: RaftID(0), address: "10.0.0.2:2377")),
            .consensus(ManagerStatus(raftID: RaftID(.max), address: "10.0.0.2:2377")),
            .requestCall(CallID(high: 1, low: 2), .log(task, query())), .drain(task),
            .confirm(task),
        ]
    }

    static func manager() throws -> [DispatchMessage] {
        let node = try #require(NodeID("node1"))
        let grant = JoinGrant(
            cluster: try #require(ClusterID("cluster1")),
            node: node,
            certificate: Array("certificate".utf8)
        )
        var welcome = Welcome()
        welcome.managers = [Welcome.Manager(node: node, address: "10.0.0.1:2377")]
        welcome.keys = [Full.key]
        welcome.keyClock = 300
        welcome.period = .milliseconds(2500)
        welcome.vxlanPort = 4790
        welcome.addressPools = [CIDR("10.0.0.0/8"), CIDR("192.168.0.0/16")].compactMap { $0 }
        welcome.root = Array("root".utf8)
        welcome.wantsRenewal = true
        welcome.volumes = ["data"]
        welcome.projectVolumes = [projectVolume(on: node)]
        welcome.projects = ["shop"]
        welcome.askedNames = ["shop/db"]
        welcome.level = .current
        let task = try #require(TaskID("task1"))
        return [
            .root(Array("root".utf8)), .joined(grant), .renewed(Array("certificate".utf8)),
            .refused(SessionRefusal(.removed, "the node was removed")), .welcome(welcome),
            .assign(try change()), .reported(.max), .beat,
            .answerCall(CallID(high: 1, low: .max), .log(task, query()), to: ""),
            .answerCall(CallID(high: 1, low: 2), .log(task, query()), to: "10.0.0.2:2377"),
            .refused(SessionRefusal(.elsewhere, "another leads", leader: "10.0.0.2:2377")),
            .enlisted(RaftID(.max), ClusterIdentity(high: .max, low: 1, epoch: .max)),
            .renewCertificate, .input([1]), .drained(task, isConfirmed: true),
            .leaving(LeavingTask(task: task, attachments: try change().tasks[0].attachments)),
        ]
    }

    static func query() -> LogOptions {
        var query = LogOptions()
        query.follows = true
        query.hasTimes = true
        query.since = "1.5"
        query.until = "2.5"
        query.tail = "10"
        return query
    }

    private static func files() throws -> TaskFiles {
        var secret = SecretSpec()
        secret.annotations = Full.annotations("secret")
        secret.data = Array("password".utf8)
        secret.templating = Full.driver
        secret.driver = Full.driver
        var config = ConfigSpec()
        config.annotations = Full.annotations("config")
        config.data = [0, 255]
        config.templating = Full.driver
        var files = TaskFiles()
        files.secrets = [
            Secret(id: try #require(SecretID("secret")), meta: Meta(), spec: secret)
        ]
        files.secrets[0].isInternal = true
        files.configs = [
            Config(id: try #require(ConfigID("secret")), meta: Meta(), spec: config)
        ]
        return files
    }

    /// Two tasks of one service, as a node needs them.
    static func change() throws -> AssignmentChange {
        var template = TaskTemplate(Full.serviceSpec("web"))
        template.spec.placement = nil
        template.spec.restart = nil
        template.spec.forceUpdate = 0
        template.spec.resourceReferences = []
        template.endpoint.mode = .dnsrr
        let shared = Shared(template)
        let network = try #require(NetworkID("network1"))
        var change = AssignmentChange()
        change.isComplete = true
        for slot in 1...2 as ClosedRange<UInt64> {
            var task = SwarmTask(
                id: try #require(TaskID("task\(slot)")),
                meta: Meta(),
                template: shared,
                service: ServiceID("service1"),
                slot: slot,
                node: NodeID("node1"),
                name: "web-\(slot)"
            )
            task.status = Full.taskStatus(.preparing, at: time)
            task.desired = .shutdown
            let address = try #require(InterfaceAddress("10.0.1.\(slot)/24"))
            task.attachments = [TaskAttachment(network: network, addresses: [address])]
            task.genericResources = [.named(kind: "gpu", value: "a")]
            task.volumes = [
                VolumeClaim("data", VolumeMark(.earlier, data: 7, generation: 1), .marked)
            ]
            task.origin = TaskID("task0")
            task.status.container?.hasOwnVolumes = true
            change.tasks.append(task)
        }
        change.removed = [try #require(TaskID("task3"))]
        var spec = Full.networkSpec
        spec.driver = Full.driver
        spec.configFrom = "other"
        spec.isIngress = true
        spec.hasIPv6 = true
        spec.lacksIPv4 = true
        var known = Network(id: network, meta: Meta(), spec: spec)
        let block = try #require(CIDR("10.0.1.0/24"))
        let gateway = try #require(IPAddress("10.0.1.1"))
        known.subnets = [Subnet(block: block, range: block, gateway: gateway, number: 4097)]
        change.networks = [known]
        let virtual = try #require(InterfaceAddress("10.0.1.9/24"))
        var addresses = ServiceAddresses(
            id: try #require(ServiceID("service1")),
            virtualIPs: [Endpoint.VirtualIP(network: network, address: virtual)]
        )
        addresses.ports = [Full.port, PortConfig(target: 80, published: 8080)]
        addresses.ports.append(PortConfig(target: 5432, published: 5432))
        addresses.limits = [PortLimit(port: 5432, blocks: [block])]
        addresses.prefersLocal = true
        addresses.earlyStart = EarlyStart()
        addresses.earlyStart?.restartsMax = 3
        addresses.exposed = "80,53/udp"
        change.services = [addresses]
        var (names, service) = (NetworkNames(network: network), ServiceNames(id: addresses.id))
        (service.name, service.aliases, service.stack) = ("shop_web", ["web"], "shop")
        service.virtualIPs = [virtual]
        (service.isSingle, service.reverseName) = (true, "shop-web-1")
        service.firstReplica = "shop-web-1"
        (names.isComplete, names.services) = (true, [service])
        change.names = [names]
        var peer = NodePeer(address: "10.9.0.2")
        (peer.name, peer.key, peer.meshAddress) = ("two", "key", "10.0.0.3")
        peer.presence = .up
        change.peers = [peer]
        change.drains = change.tasks.prefix(1).map { TaskDrain(task: $0.id, milliseconds: 18_000) }
        let mesh = try #require(InterfaceAddress("10.0.1.8/24"))
        change.mesh = TaskAttachment(network: network, addresses: [mesh])
        change.files = try files()
        return change
    }
}

extension SessionSamples {
    fileprivate static var troubledNode: NodeDescription {
        var description = Full.description("beta")
        description.problems = ProblemList([
            Problem(.port, "in use", fix: "stop it", port: 80, task: TaskID("task"))
        ])
        description.problems?.entries[0].service = ServiceID("web")
        description.problems?.entries[0].name = "db"
        return description
    }

    fileprivate static func projectVolume(on node: NodeID) -> ProjectVolume {
        var volume = ProjectVolume()
        volume.name = "data"
        volume.container = "shop-db-1"
        volume.project = "shop"
        volume.node = node
        volume.hostname = "one"
        volume.mark = VolumeMark(data: 7, generation: 1)
        volume.task = "shop_db.1"
        volume.isDeployed = true
        return volume
    }
}
