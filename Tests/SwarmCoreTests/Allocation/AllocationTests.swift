import Base
import SwarmCore
import Testing

@Suite("Allocation of addresses, subnets, VXLAN numbers and ports")
struct AllocationTests {
    private func addresses(_ state: ClusterState, _ task: TaskID) -> [String] {
        state.task(task)?.attachments.flatMap { $0.addresses.map(\.description) } ?? []
    }

    private func attach(_ network: NetworkID) -> (inout ServiceSpec) -> Void {
        { $0.task.networks = [NetworkAttachmentConfig(target: network.description)] }
    }

    private static func block(_ subnet: String) -> (inout NetworkSpec) -> Void {
        {
            $0.ipam = IPAMOptions()
            $0.ipam?.configs = [IPAMConfig(subnet: subnet)]
        }
    }

    @Test("addresses are allocated in order: gateway, service, tasks; the ingress network first")
    func order() throws {
        var cluster = try TestCluster()
        let front = try cluster.makeNetwork("front")
        let mesh = try cluster.makeNetwork("ingress") { $0.isIngress = true }
        let node = try cluster.makeNode("a")
        let service = try cluster.makeService("web") {
            attach(front)(&$0)
            $0.endpoint = EndpointSpec()
            $0.endpoint?.ports = [
                PortConfig(target: 80), PortConfig(target: 81, published: 30_001),
            ]
        }
        let task = try cluster.makeTask("1", of: service)
        try cluster.allocate()
        let state = cluster.state
        #expect(state.network(mesh)?.subnets?.first?.block.description == "10.0.0.0/24")
        #expect(state.network(mesh)?.subnets?.first?.number == 4096)
        #expect(state.network(front)?.subnets?.first?.block.description == "10.0.1.0/24")
        #expect(state.network(front)?.subnets?.first?.number == 4097)
        let endpoint = try #require(state.service(service)?.endpoint)
        #expect(endpoint.virtualIPs.map(\.address.description) == ["10.0.1.2/24", "10.0.0.2/24"])
        #expect(endpoint.ports.map(\.published) == [30_002, 30_001])
        #expect(addresses(state, task) == ["10.0.1.3/24", "10.0.0.3/24"])
        // Before a node runs anything, it is only on the ingress network.
        #expect(state.node(node)?.attachments.map(\.network) == [mesh])
        try cluster.apply(.assign(task, node, []))
        try cluster.allocate()
        #expect(cluster.state.node(node)?.attachments.map(\.network) == [front, mesh].sorted())
        try cluster.apply(.report(task, node, TaskStatus(state: .complete)))
        try cluster.allocate()
        #expect(cluster.state.node(node)?.attachments.map(\.network) == [mesh])
        #expect(AllocationAudit(of: cluster.state).findings == [])
    }

    @Test(
        "tasks without a free address get a reason, and released addresses cool down before reuse"
    )
    func exhaustion() throws {
        var cluster = try TestCluster()
        let small = try cluster.makeNetwork("small", Self.block("10.9.0.0/29"))
        let node = try cluster.makeNode("a")
        let service = try cluster.makeService("web", attach(small))
        var tasks: [TaskID] = []
        for number in 1...4 { tasks.append(try cluster.makeTask("\(number)", of: service)) }
        try cluster.allocate()
        #expect(tasks.map { addresses(cluster.state, $0) }.joined().sorted().last == "10.9.0.6/29")
        let waiting = try cluster.makeTask("5", of: service)
        try cluster.allocate()
        let reason = try #require(cluster.state.task(waiting)?.reason)
        #expect(reason.code == .noFreeAddress)
        #expect(reason.text == "no free address in network small (6 of 6 used)")
        try cluster.apply(.assign(tasks[1], node, []))
        try cluster.apply(.report(tasks[1], node, TaskStatus(state: .complete)))
        let late = try cluster.makeTask("6", of: service)
        try cluster.allocate()
        #expect(
            cluster.state.task(late)?.reason?.text
                == "no free address in network small (5 of 6 used, 1 not yet free again)"
        )
        // The first reason stays for a while.
        #expect(cluster.state.task(waiting)?.reason == reason)
        cluster.time = cluster.time.advanced(by: IPAMState.scarceCooldownSeconds - 4)
        try cluster.allocate()
        #expect(addresses(cluster.state, waiting) == [])
        cluster.time = cluster.time.advanced(by: 2)
        try cluster.allocate()
        #expect(addresses(cluster.state, waiting) == addresses(cluster.state, tasks[1]))
        #expect(cluster.state.task(waiting)?.reason?.code == .waitsForNode)
        #expect(AllocationAudit(of: cluster.state).findings == [])
    }

    @Test("tasks are allocated even if very many others wait for addresses")
    func crowd() throws {
        var cluster = try TestCluster()
        let small = try cluster.makeNetwork("small", Self.block("10.9.0.0/28"))
        let large = try cluster.makeNetwork("large")
        let (full, free) = (
            try cluster.makeService("full", attach(small)),
            try cluster.makeService("free", attach(large))
        )
        try cluster.allocate()
        for number in 10..<30 { _ = try cluster.makeTask("\(number)", of: full) }
        try cluster.allocate()
        let last = try cluster.makeTask("z", of: free)
        // Before each turn, one address of the small network is released.
        for number in 10..<14 {
            try cluster.apply(.removeTask(try #require(TaskID("task-\(number)"))))
            let turn = Allocator.proposals(for: cluster.state, at: cluster.time, commandsMax: 3)
            for command in turn { try cluster.apply(command) }
        }
        #expect(addresses(cluster.state, last) == ["10.0.0.3/24"])
    }

    @Test("a free address of another subnet is used before one in cooldown")
    func rest() throws {
        var cluster = try TestCluster()
        let two = try cluster.makeNetwork("two") {
            $0.ipam = IPAMOptions()
            $0.ipam?.configs = [
                IPAMConfig(subnet: "10.7.0.0/30"), IPAMConfig(subnet: "10.8.0.0/30"),
            ]
        }
        let service = try cluster.makeService("web") {
            attach(two)(&$0)
            $0.endpoint = EndpointSpec()
            $0.endpoint?.mode = .dnsrr
        }
        var given: [String] = []
        for number in 1...3 {
            let task = try cluster.makeTask("\(number)", of: service)
            try cluster.allocate()
            given += addresses(cluster.state, task)
            try cluster.apply(.removeTask(task))
            cluster.time = cluster.time.advanced(by: IPAMState.scarceCooldownSeconds)
        }
        #expect(given == ["10.7.0.2/30", "10.8.0.2/30", "10.7.0.2/30"])
    }

    @Test("auxiliary addresses belong to no task, service, node or gateway")
    func auxiliary() throws {
        var cluster = try TestCluster()
        let network = try cluster.makeNetwork("aux") {
            $0.ipam = IPAMOptions()
            $0.ipam?.configs = [
                IPAMConfig(
                    subnet: "10.7.0.0/29",
                    reserved: ["a": "10.7.0.1", "b": "10.7.0.3", "c": "10.7.0.6"]
                )
            ]
        }
        let service = try cluster.makeService("web") {
            attach(network)(&$0)
            $0.endpoint = EndpointSpec()
            $0.endpoint?.mode = .dnsrr
        }
        let tasks = try (1...3).map { try cluster.makeTask("\($0)", of: service) }
        try cluster.allocate()
        #expect(cluster.state.network(network)?.subnets?.first?.gateway == IPAddress("10.7.0.2"))
        #expect(tasks.flatMap { addresses(cluster.state, $0) } == ["10.7.0.4/29", "10.7.0.5/29"])
        let reason = cluster.state.task(tasks[2])?.reason
        #expect(reason?.text == "no free address in network aux (6 of 6 used)")
        #expect(AllocationAudit(of: cluster.state).findings == [])
        // Another leader's choice is checked as well.
        let wanted = TaskAttachment(
            network: network,
            addresses: [try #require(InterfaceAddress("10.7.0.3/29"))]
        )
        #expect(try cluster.refuse(.allocateTask(tasks[2], [wanted])).kind == .stale)
    }

    @Test("addresses come from both families and from several subnets")
    func families() throws {
        var cluster = try TestCluster()
        let dual = try cluster.makeNetwork("dual") {
            $0.ipam = IPAMOptions()
            $0.ipam?.configs = [
                IPAMConfig(subnet: "fd00:1::/64"),
                IPAMConfig(subnet: "10.7.0.0/30", gateway: "10.7.0.2"),
                IPAMConfig(subnet: "10.8.0.0/24", range: "10.8.0.64/26"),
            ]
        }
        let service = try cluster.makeService("web") {
            attach(dual)(&$0)
            $0.endpoint = EndpointSpec()
            $0.endpoint?.mode = .dnsrr
        }
        let first = try cluster.makeTask("1", of: service)
        let second = try cluster.makeTask("2", of: service)
        try cluster.allocate()
        #expect(cluster.state.network(dual)?.subnets?.map(\.number) == [4096, 4097, 4098])
        #expect(addresses(cluster.state, first) == ["10.7.0.1/30", "fd00:1::2/64"])
        #expect(addresses(cluster.state, second) == ["10.8.0.64/24", "fd00:1::3/64"])
        #expect(cluster.state.service(service)?.endpoint?.virtualIPs.isEmpty ?? true)
        #expect(AllocationAudit(of: cluster.state).findings == [])
    }

    @Test("an address that is proposed twice is allocated once")
    func races() throws {
        var cluster = try TestCluster()
        let front = try cluster.makeNetwork("front")
        let service = try cluster.makeService("web", attach(front))
        try cluster.allocate()
        let first = try cluster.makeTask("1", of: service)
        let second = try cluster.makeTask("2", of: service)
        let address = try #require(InterfaceAddress("10.0.0.9/24"))
        let place = TaskAttachment(network: front, addresses: [address])
        try cluster.apply(.allocateTask(first, [place]))
        let taken = try cluster.refuse(.allocateTask(second, [place]))
        #expect(taken.message == "address 10.0.0.9/24 is not free")
        for text in ["10.0.0.0/24", "10.0.0.255/24", "10.0.0.1/24", "10.0.1.3/24", "10.0.0.3/25"] {
            let wrong = TaskAttachment(
                network: front,
                addresses: [try #require(InterfaceAddress(text))]
            )
            #expect(try cluster.refuse(.allocateTask(second, [wrong])).kind == .stale)
        }
        #expect(try cluster.refuse(.allocateTask(second, [])).kind == .stale)
    }

    @Test("a service's address on a network it has left is released with the network")
    func left() throws {
        var cluster = try TestCluster()
        let front = try cluster.makeNetwork("front")
        let service = try cluster.makeService("web", attach(front))
        try cluster.allocate()
        let old = try #require(cluster.state.service(service))
        #expect(old.endpoint?.virtualIPs.count == 1)
        var spec = old.spec
        spec.task.networks = []
        try cluster.apply(.updateService(service, old.meta.version, spec))
        try cluster.apply(.removeNetwork(front))
        #expect(cluster.state.service(service)?.endpoint?.virtualIPs == [])
        #expect(AllocationAudit(of: cluster.state).findings == [])
        try cluster.allocate()
        #expect(AllocationAudit(of: cluster.state).findings == [])
    }

    @Test("a chosen port is kept, and a conflict names the port's owner")
    func ports() throws {
        var cluster = try TestCluster()
        _ = try cluster.makeNetwork("ingress") { $0.isIngress = true }
        func ports(_ ports: [PortConfig]) -> (inout ServiceSpec) -> Void {
            {
                $0.endpoint = EndpointSpec()
                $0.endpoint?.ports = ports
            }
        }
        let first = try cluster.makeService("a", ports([PortConfig(target: 80)]))
        try cluster.allocate()
        let before = try #require(cluster.state.service(first))
        var spec = before.spec
        ports([PortConfig(target: 81), PortConfig(target: 80)])(&spec)
        try cluster.apply(.updateService(first, before.meta.version, spec))
        #expect(cluster.state.service(first)?.reason?.code == .waitsForAllocation)
        try cluster.allocate()
        #expect(cluster.state.service(first)?.endpoint?.ports.map(\.published) == [30_001, 30_000])
        // A service that is being removed keeps its ports until its last task is removed.
        let task = try cluster.makeTask("1", of: first)
        try cluster.apply(.removeService(first))
        let second = try cluster.makeService("b", ports([PortConfig(target: 1, published: 30_000)]))
        try cluster.allocate()
        #expect(cluster.state.service(second)?.reason?.code == .portTaken)
        #expect(
            cluster.state.service(second)?.reason?.text
                == "port 30000/tcp is already in use by service a"
        )
        try cluster.apply(.removeTask(task))
        try cluster.allocate()
        #expect(cluster.state.service(second)?.endpoint?.ports.map(\.published) == [30_000])
        #expect(AllocationAudit(of: cluster.state).findings == [])
    }

    @Test("a project's network gets the lowest block of its pool, which others use last")
    func projectPool() throws {
        var store = ClusterStore()
        var new = NewCluster(id: try #require(ClusterID("c")))
        new.addressPools = ["10.0.0.0/23", "172.16.128.0/22"].compactMap { CIDR($0) }
        func apply(_ command: Command) throws {
            let stamp = Stamp(version: Version(store.state.applied.raw + 1), time: .zero)
            _ = try store.apply(command, at: stamp)
        }
        func create(_ name: String, isOfProject: Bool) throws -> String? {
            var spec = NetworkSpec(name: name)
            if isOfProject { spec.annotations.labels[ServiceLabel.projectNetwork] = name }
            try apply(.createNetwork(try #require(NetworkID(name)), spec))
            for command in Allocator.proposals(for: store.state, at: .zero) { try apply(command) }
            return store.state.network(named: name)?.subnets?.first?.block.description
        }
        try apply(.createCluster(new))
        #expect(try create("a", isOfProject: true) == "172.16.128.0/24")
        #expect(try create("b", isOfProject: false) == "10.0.0.0/24")
        #expect(try create("c", isOfProject: true) == "172.16.129.0/24")
        try apply(.removeNetwork(try #require(NetworkID("a"))))
        #expect(try create("d", isOfProject: true) == "172.16.128.0/24")
        #expect(try create("e", isOfProject: false) == "10.0.1.0/24")
        #expect(try create("f", isOfProject: false) == "172.16.130.0/24")
    }

    @Test("an exhausted address pool of the cluster is reported")
    func pools() throws {
        var store = ClusterStore()
        var new = NewCluster(id: try #require(ClusterID("c")))
        new.addressPools = ["10.0.0.0/28", "10.1.0.0/29"].compactMap { CIDR($0) }
        new.subnetBits = 29
        var version: UInt64 = 0
        func apply(_ command: Command) throws {
            version += 1
            let stamp = Stamp(version: Version(version), time: .zero)
            guard case .applied = try store.apply(command, at: stamp) else {
                Issue.record("refused: \(command)")
                return
            }
        }
        try apply(.createCluster(new))
        for number in 1...4 {
            let id = try #require(NetworkID("n\(number)"))
            try apply(.createNetwork(id, NetworkSpec(name: "n\(number)")))
        }
        for command in Allocator.proposals(for: store.state, at: .zero) { try apply(command) }
        let blocks = store.state.allNetworks.map { $0.subnets?.first?.block.description ?? "-" }
        #expect(blocks == ["10.0.0.0/29", "10.0.0.8/29", "10.1.0.0/29", "-"])
        let reason = store.state.allNetworks.last?.reason
        #expect(reason?.text == "no free subnet in the cluster's address pools")
        try apply(.removeNetwork(try #require(NetworkID("n2"))))
        for command in Allocator.proposals(for: store.state, at: .zero) { try apply(command) }
        #expect(store.state.allNetworks.last?.subnets?.first?.block.description == "10.0.0.8/29")
    }
}
