import Base
import ClusterWire
import SwarmCore
import Testing

@Suite("Formats of snapshots and messages", .serialized)
struct FormatTests {
    @Test(
        "the state of a cluster of each format opens and continues as its first build had it",
        arguments: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12]
    )
    func opens(rules: Int) throws {
        if FormatFixture.isWriting, rules == 12 { try FormatFixture.write(try NewestStory()) }
        let bytes = try FormatFixture.snapshot(rules: rules)
        let state = try StateReader.state(of: bytes)
        #expect(AllocationAudit(of: state).findings == [])
        #expect(StateSnapshot.bytes(of: state) == bytes)
        let entries = try FormatFixture.entries(rules: rules)
        var store = ClusterStore(state)
        try FormatFixture.apply(entries, to: &store)
        #expect(
            FormatFixture.summary(of: store.state)
                == (try FormatFixture.text("state.txt", rules: rules))
        )
        // The same entries on an empty state.
        var whole = ClusterStore()
        try FormatFixture.apply(entries, to: &whole)
        #expect(whole.state.allServices == store.state.allServices)
        #expect(whole.state.requests == store.state.requests)
    }

    @Test("a project's stored release opens")
    func release() throws {
        let state = try StateReader.state(of: FormatFixture.snapshot(rules: 12))
        let release = try #require(ProjectHistory(of: "notes", in: state).lastWorking)
        guard case .createService(_, let spec)? = try CommandBatch.read(release.data).commands.first
        else {
            throw Rejection(.notFound, "no spec")
        }
        #expect(release.number == 1 && spec.task.container?.image == "dump:1")
    }

    @Test("entries and snapshots have the fields that their rules allow")
    func fields() throws {
        let old = Set(
            try FormatFixture.text("fields.txt", rules: 12).split(separator: "\n").map(String.init)
        )
        let new = Set(FormatFields.ofState.lines)
        // A new field needs the next `RulesVersion`: earlier builds halt at it.
        #expect(new.subtracting(old).sorted() == [])
        #expect(old.subtracting(new).sorted() == [])
    }

    @Test("the entries and the snapshots have all kinds of commands and all fields")
    func complete() throws {
        let format = FormatFields.ofState
        var used: Set<FormatFields.Field> = []
        var kinds: Set<UInt8> = []
        for entry in try (1...12).flatMap(FormatFixture.entries) {
            let commands = try CommandBatch.read(entry).commands
            let isBatch = entry.starts(with: [0x08, 0xe8, 0x07])
            used.formUnion(
                format.used(in: entry[...], of: isBatch ? "BatchRecord" : "CommandRecord")
            )
            for command in commands { kinds.insert(command.wireBytes(at: .zero)[1]) }
        }
        let known = (1...UInt8(127)).filter { kind in
            do throws(Halt) {
                _ = try Command.read([8, kind])
                return true
            } catch { return error != .unknownCommand(kind: UInt64(kind)) }
        }
        #expect(known.count > 40)
        #expect(known.filter { !kinds.contains($0) } == [])
        used.formUnion(try FormatFixture.fieldsOfSnapshot(format))
        let missing = format.contents.keys.filter { !used.contains($0) }.sorted()
        #expect(missing.map(\.description) == [])
    }

    @Test("every stored property of the state survives a snapshot")
    func properties() throws {
        let bytes = try FormatFixture.snapshot()
        let state = try StateReader.state(of: bytes)
        #expect(try StateReader.state(of: StateSnapshot.bytes(of: state)) == state)
        var walk = PropertyWalk()
        walk.visit(try #require(state.cluster?.value))
        for network in state.allNetworks { walk.visit(network) }
        for secret in state.allSecrets { walk.visit(secret) }
        for config in state.allConfigs { walk.visit(config) }
        for service in state.allServices { walk.visit(service) }
        for node in state.allNodes { walk.visit(node) }
        for task in state.allTasks { walk.visit(task) }
        for request in state.requests.all { walk.visit(request) }
        for home in try StateReader.state(of: FormatFixture.snapshot(rules: 2)).homes.all {
            walk.visit(home)
        }
        let imported = try StateReader.state(of: FormatFixture.snapshot(rules: 3))
        walk.visit(try #require(imported.cluster?.value))
        for node in imported.allNodes { walk.visit(node) }
        let marked = try StateReader.state(of: FormatFixture.snapshot(rules: 4))
        for task in marked.allTasks { walk.visit(task) }
        for record in marked.volumes.allRecords { walk.visit(record) }
        for use in marked.volumes.allUses { walk.visit(use) }
        walk.visit(marked.volumes.common)
        walk.visit(marked.builds)
        let dated = try StateReader.state(of: FormatFixture.snapshot(rules: 5))
        walk.visit(try #require(dated.cluster?.value))
        for node in dated.allNodes { walk.visit(node) }
        let pinned = try StateReader.state(of: FormatFixture.snapshot(rules: 7))
        for service in pinned.allServices { walk.visit(service) }
        for node in pinned.allNodes { walk.visit(node) }
        for record in pinned.volumes.allRecords { walk.visit(record) }
        for node in try StateReader.state(of: FormatFixture.snapshot(rules: 8)).allNodes {
            walk.visit(node)
        }
        for rules in 9...12 {
            let project = try StateReader.state(of: FormatFixture.snapshot(rules: rules))
            for service in project.allServices { walk.visit(service) }
            for record in project.volumes.allRecords { walk.visit(record) }
            for node in project.allNodes { walk.visit(node) }
            for task in project.allTasks { walk.visit(task) }
            walk.visit(project.volumes.common)
        }
        walk.visit(state.ipamState.memory)
        #expect(walk.properties.count > 200)
        // A property that no object of the fixture has set might be missing in the codec.
        #expect(walk.unset == [])
    }

    @Test("a spec with all fields is encoded and decoded")
    func full() throws {
        let spec = Self.fullSpec
        let bytes = spec.wireBytes
        #expect(try ServiceSpec(wireBytes: bytes) == spec)
        // A truncated spec is another spec, or is refused.
        for length in 0..<bytes.count {
            let read = try? ServiceSpec(wireBytes: Array(bytes[..<length]))
            #expect(read != spec)
        }
    }

    @Test("unknown fields of other nodes' messages are skipped")
    func unknown() throws {
        var spec = NodeSpec()
        spec.availability = .drain
        // Field 99 as a varint, as bytes and as a 64-bit value; field 98 as a 32-bit value.
        let others: [UInt8] =
            [0x98, 6, 7] + [0x9a, 6, 2, 1, 2] + [0x99, 6, 0, 0, 0, 0, 0, 0, 0, 0]
            + [0x95, 6, 0, 0, 0, 0]
        #expect(try NodeSpec(wireBytes: others + spec.wireBytes) == spec)
        #expect(throws: WireFault.self) { try NodeSpec(wireBytes: [0x9b, 6]) }
        // An invalid availability.
        #expect(throws: WireFault.self) { try NodeSpec(wireBytes: [0x20, 9]) }
    }

    @Test("a replica halts at a field that it does not know, in an entry and in a snapshot")
    func strict() throws {
        let spec = Command.createNode(try #require(NodeID("a")), NodeSpec(), Certificate(), .worker)
        let bytes = spec.wireBytes(at: .zero)
        #expect(try Command.read(bytes).command == spec)
        // Field 99 of the command.
        #expect(throws: Halt.unknownField(99)) { try Command.read(bytes + [0x98, 6, 7]) }
        let batch = CommandBatch([spec, spec], at: .zero).wireBytes
        #expect(throws: Halt.unknownField(99)) { try CommandBatch.read(batch + [0x98, 6, 7]) }
        // Field 99 in the node's spec, which is the empty field 22: its length, then its content.
        let place = try #require(bytes.indices.first { bytes[$0...].starts(with: [0xb2, 1]) })
        var nested = bytes
        nested[place + 2] += 3
        nested.insert(contentsOf: [0x98, 6, 7], at: place + 3 + Int(bytes[place + 2]))
        #expect(throws: Halt.unknownField(99)) { try Command.read(nested) }

        var state = ClusterState(applied: Version(1), rules: .first)
        var network = Network(id: try #require(NetworkID("n")), meta: Meta(), spec: NetworkSpec())
        network.isPendingDelete = true
        state.restore(network)
        let snapshot = StateSnapshot.bytes(of: state)
        // The tag of `isPendingDelete`, field 6, becomes that of field 15.
        let flag = try #require(snapshot.indices.first { snapshot[$0...].starts(with: [0x30, 1]) })
        var newer = snapshot
        newer[flag] = 15 << 3
        #expect(throws: WireFault.field(15, offset: flag + 2)) {
            try StateReader.state(of: newer)
        }
        // A whole kind of object, and newer rules.
        #expect(throws: WireFault.field(31, offset: snapshot.count + 1)) {
            try StateReader.state(of: snapshot.dropLast(2) + [31 << 3 | 2, 1, 0])
        }
        state = ClusterState(applied: Version(1), rules: RulesVersion(RulesVersion.newest.raw + 1))
        #expect(throws: WireFault.version(13)) {
            try StateReader.state(of: StateSnapshot.bytes(of: state))
        }
    }

    @Test("the bytes of a SwarmKit spec are decoded, and encoded again")
    func swarmKit() throws {
        // Name "web"; task: container image "nginx", restart condition ANY with a delay of 5 s;
        // replicated, 3 replicas; endpoint mode VIP with published port 8080 -> 80/tcp in ingress
        // mode. Field numbers are those of `types.proto`.
        let bytes: [UInt8] =
            [0x0a, 5, 0x0a, 3] + Array("web".utf8)
            + [0x12, 17] + [0x0a, 7, 0x0a, 5] + Array("nginx".utf8) + [
                0x22, 6, 8, 2, 0x12, 2, 8, 5,
            ]
            + [0x1a, 2, 8, 3] + [0x42, 7, 0x12, 5, 0x18, 80, 0x20, 0x90, 0x3f]
        let spec = try ServiceSpec(wireBytes: bytes)
        #expect(spec.annotations.name == "web")
        #expect(spec.task.container?.image == "nginx")
        #expect(spec.task.restart?.condition == .any)
        #expect(spec.task.restart?.delay == .seconds(5))
        #expect(spec.mode == .replicated(replicas: 3))
        #expect(spec.ports == [PortConfig(target: 80, published: 8080)])
        #expect(spec.wireBytes == bytes)
    }

    private static var fullSpec: ServiceSpec {
        var container = ContainerSpec()
        container.image = "app:1"
        container.labels = ["a": "1", "b": ""]
        container.command = ["run", ""]
        container.arguments = ["-x"]
        container.environment = ["K=V"]
        container.hasInit = false
        container.stopGracePeriod = .milliseconds(1500)
        container.registryAuth = "token"
        container.dns = DNSConfig()
        container.healthCheck = HealthConfig()
        container.healthCheck?.retries = -3
        container.healthCheck?.interval = .zero
        container.secrets = [SecretReference(id: "s", name: "n", file: "f")]
        container.configs = [ConfigReference(id: "c", name: "m", file: "g")]
        container.configs[0].isForRuntime = true
        container.privileges = Privileges()
        container.privileges?.credentialSpec = .registry("r")
        container.privileges?.seccomp = Privileges.Seccomp()
        var mount = Mount()
        mount.kind = .tmpfs
        mount.target = "/t"
        mount.tmpfs = Mount.TmpfsOptions()
        mount.tmpfs?.bytes = 1 << 40
        container.mounts = [mount]
        var limit = ResourceLimit()
        limit.name = "nofile"
        limit.soft = -1
        container.limits = [limit]
        var spec = ServiceSpec()
        spec.annotations = Annotations(name: "web", labels: ["z": "1", "a": "2"])
        spec.task.runtime = .container(container)
        spec.task.resources = ResourceRequirements()
        spec.task.resources?.limits = Resources()
        spec.task.resources?.limits?.generic = [
            .discrete(kind: "gpu", value: 2), .named(kind: "x", value: "y"),
        ]
        spec.task.resources?.swapBytes = 0
        spec.task.restart = RestartPolicy()
        spec.task.restart?.condition = .none
        spec.task.placement = Placement()
        spec.task.placement?.constraints = ["node.role == worker"]
        spec.task.placement?.spreadOver = ["node.labels.zone"]
        spec.task.placement?.platforms = [Platform()]
        spec.task.logDriver = Driver(name: "json", options: ["max-size": "1m"])
        spec.task.networks = [NetworkAttachmentConfig(target: "n")]
        spec.mode = .replicatedJob(concurrentMax: 2, completions: 300)
        spec.update = UpdateConfig()
        spec.update?.failureRatioMax = 0.25
        spec.update?.delay = .seconds(-2) - .milliseconds(500)
        spec.rollback = UpdateConfig()
        spec.endpoint = EndpointSpec()
        spec.endpoint?.ports = [PortConfig(target: 80, published: 0, transport: .sctp, mode: .host)]
        return spec
    }
}
