import Agent
import Base
import InProcess
import JSONWire
import SimulatedEngine
import SwarmCore
import Testing

@Suite("A container's specification")
struct SpecificationTests {
    @Test("every field reaches the container")
    func everything() async throws {
        try await withAgent { _, engine, managers in
            var task = SwarmTask.web { Self.fill(&$0) }
            var template = task.template.value
            var resources = ResourceRequirements()
            var limits = Resources()
            limits.nanoCPUs = 500_000_000
            limits.memoryBytes = 64 << 20
            resources.limits = limits
            resources.swapBytes = 1 << 20
            template.spec.resources = resources
            template.spec.logDriver = Driver(name: "json-file", options: ["max-size": "1m"])
            task.template = Shared(template)
            task.genericResources = [
                .named(kind: "gpu", value: "a"), .named(kind: "gpu", value: "b"),
                .discrete(kind: "ssd", value: 3),
            ]
            let network = try #require(NetworkID("net1"))
            let address = try #require(InterfaceAddress("10.0.1.5/24"))
            task.attachments = [TaskAttachment(network: network, addresses: [address])]
            managers.add([task])
            try await managers.wait(task.id, .running)

            let body = try #require(engine.with { $0.find("web.1.task1")?.body })
            for (key, value) in Self.wanted { #expect(body[key] == value, "\(key)") }
            let host = try #require(body["HostConfig"])
            for (key, value) in Self.wantedOfHost { #expect(host[key] == value, "\(key)") }
        }
    }

    private static func fill(_ spec: inout ContainerSpec) {
        spec.command = ["/bin/sh"]
        spec.arguments = ["-c", "true"]
        spec.labels = ["own": "1"]
        spec.hostname = "{{.Service.Name}}-{{.Task.Slot}}"
        spec.environment = ["NODE={{ .Node.Hostname }}", "TIER={{index .Service.Labels \"tier\"}}"]
        spec.directory = "/srv"
        spec.user = "1:2"
        spec.groups = ["3"]
        spec.hasInit = true
        spec.hasTerminal = false
        spec.isReadOnly = true
        spec.stopSignal = "SIGINT"
        spec.stopGracePeriod = .seconds(60)
        spec.hosts = ["10.1.1.1 db db2"]
        spec.sysctls = ["net.core.somaxconn": "99", "kernel.msgmax": "9"]
        spec.pidsMax = 7
        spec.capabilitiesAdded = ["CAP_NET_ADMIN"]
        spec.capabilitiesDropped = ["CAP_CHOWN"]
        spec.outOfMemoryScore = 5
        var limit = ResourceLimit()
        (limit.name, limit.soft, limit.hard) = ("nofile", 10, 20)
        spec.limits = [limit]
        var dns = DNSConfig()
        dns.search = ["example.org"]
        spec.dns = dns
        var privileges = Privileges()
        privileges.forbidsNewPrivileges = true
        spec.privileges = privileges
        var mount = Mount()
        mount.kind = .volume
        mount.source = "data-{{.Task.Slot}}"
        mount.target = "/data"
        spec.mounts = [mount]
    }

    private static let wanted: [(String, JSONValue)] = [
        ("Image", "box:1"), ("Entrypoint", ["/bin/sh"]), ("Cmd", ["-c", "true"]),
        ("Env", ["NODE=one", "TIER=front", "DOCKER_RESOURCE_GPU=a,b", "DOCKER_RESOURCE_SSD=3"]),
        ("WorkingDir", "/srv"), ("User", "1:2"),
        ("StopSignal", "SIGINT"), ("StopTimeout", 60), ("Tty", false), ("Hostname", "web-1"),
    ]

    private static let wantedOfHost: [(String, JSONValue)] = [
        ("Init", true), ("ReadonlyRootfs", true), ("GroupAdd", ["3"]), ("PidsLimit", 7),
        ("NetworkMode", "none"), ("DnsSearch", ["example.org"]),
        ("ExtraHosts", ["db:10.1.1.1", "db2:10.1.1.1"]),
        ("Sysctls", ["kernel.msgmax": "9", "net.core.somaxconn": "99"]),
        ("CapAdd", ["CAP_NET_ADMIN"]),
        ("CapDrop", ["CAP_CHOWN"]), ("OomScoreAdj", 5), ("NanoCpus", 500_000_000),
        ("Ulimits", [["Name": "nofile", "Soft": 10, "Hard": 20]]), ("Memory", 67_108_864),
        ("MemorySwap", 68_157_440), ("SecurityOpt", ["no-new-privileges=true"]),
        ("LogConfig", ["Type": "json-file", "Config": ["max-size": "1m"]]),
        (
            "Mounts",
            [["Type": "volume", "Target": "/data", "ReadOnly": false, "Source": "data-1"]]
        ),
        ("RestartPolicy", ["Name": "no"]),
    ]

    @Test("what this node cannot do is refused by name")
    func refused() async throws {
        try await withAgent { _, engine, managers in
            let tasks = [
                SwarmTask.web(1) { $0.hostname = "{{env \"A\"}}" },
                SwarmTask.web(2) { $0.environment = ["A={{.Task.Foo}}"] },
                SwarmTask.web(3) {
                    var mount = Mount()
                    mount.kind = .cluster
                    mount.target = "/a"
                    $0.mounts = [mount]
                },
            ]
            let errors = [
                "invalid template in hostname: function \"env\" not defined",
                "invalid template in environment A: can't evaluate field Foo; there are ID, Name, Slot",
                "the mount at /a has a type for other nodes",
            ]
            managers.add(tasks)
            for (task, error) in zip(tasks, errors) {
                try await managers.wait(task.id, .rejected)
                #expect(managers.status(task.id)?.error == error)
                #expect(engine.with { $0.find(task.displayName) } == nil)
            }
        }
    }
}
