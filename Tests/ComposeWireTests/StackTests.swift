import Base
import ComposeWire
import JSONWire
import Seeds
import Testing

@Suite("A Compose project as a stack")
final class StackTests {
    private var around = Surroundings(node: "n1", folder: "/shop")
    private var project: JSONValue = [
        "name": "shop", "networks": ["default": ["name": "shop_default", "ipam": [:]]],
        "volumes": ["data": ["name": "shop_data"], "logs": ["name": "shop_logs"]], "services": [:],
    ]

    private var stack: Stack { Stack(Project(project), in: around) }
    private var stops: [String] {
        stack.remarks.filter { $0.kind != .note }.map { "\($0.subject) \($0.key)" }
    }

    private func add(_ name: String, _ keys: String = "") throws {
        var service = try JSONValue(parsing: "{\(keys)}")
        (service["image"], service["networks"]) = ("app:1", service["networks"] ?? ["default": nil])
        project["services"]?[name] = service
    }

    private func mapped(_ path: String...) throws -> JSONValue? {
        path.reduce(try JSONValue(parsing: stack.text())["services"]) { $0?[$1] }
    }

    private static let full = #"""
        "ports": [{"target": 80, "published": "80"}], "healthcheck": {"retries": 2}, "logging": {"driver": "local"},
        "volumes": [{"type": "bind", "source": "/a", "target": "/a", "bind": {}}, {"type": "tmpfs", "target": "/t", "tmpfs": {}},
        {"type": "volume", "source": "data", "target": "/d", "volume": {}}], "networks": {"default": {"aliases": ["w"]}},
        "deploy": {"resources": {"limits": {"cpus": 1}}, "placement": {}, "restart_policy": {}, "update_config": {"delay": "1s"}}
        """#

    @Test(
        "only a new service without other ties goes to the node of a proxy on its network",
        arguments: ["new", "followed", "running", "data", "placed", "routed"]
    )
    func proxy(kind: String) throws {
        around.hostnames = ["n1": "one", "n2": "two"]
        around.networks = [["Name": "edge", "Id": "e", "Scope": "swarm"]]
        project["networks"] = ["default": ["name": "edge", "external": true]]
        let template: JSONValue = [
            "Networks": [["Target": "e"]],
            "ContainerSpec": ["Mounts": [["Type": "bind", "Source": "/run/docker.sock"]]],
        ]
        around.services = [
            DeployedService([
                "Spec": [
                    "Name": "edge_proxy", "Labels": ["waggle.project.node": "n2"],
                    "TaskTemplate": template,
                ]
            ])
        ]
        try add("web", #""volumes": [{"type": "volume", "source": "data", "target": "/d"}]"#)
        var old: JSONValue = ["Name": "shop_web", "Labels": ["com.docker.stack.namespace": "shop"]]
        if kind == "followed" {
            old["TaskTemplate"] = ["Placement": ["Constraints": ["node.id==n2"]]]
        }
        switch kind {
        case "followed", "running": around.services.append(DeployedService(["Spec": old]))
        case "data": around.homes = ["shop_data": ["one"]]
        case "placed":
            try add("web", #""deploy": {"placement": {"constraints": ["node.role==manager"]}}"#)
        case "routed": try add("web", #""deploy": {"labels": {"traefik.enable": "true"}}"#)
        default: break
        }
        #expect(stack.text().contains("node.id==n2") == ["new", "followed"].contains(kind))
        let isAdvised = stack.remarks.contains { "\($0)".contains("[node.hostname==two]") }
        #expect(isAdvised == ["running", "data", "placed"].contains(kind))
    }

    @Test("a proxy that reads the socket through another service of its project counts too")
    func socketProxy() throws {
        around.hostnames = ["n1": "one", "n2": "two"]
        around.networks = [["Name": "edge", "Id": "e", "Scope": "swarm"]]
        project["networks"] = ["default": ["name": "edge", "external": true]]
        try add("web")
        let mounts: JSONValue = [["Type": "bind", "Source": "/run/docker.sock"]]
        let labels: JSONValue = ["waggle.project.node": "n2", "com.docker.stack.namespace": "edge"]
        let templates: [JSONValue] = [
            ["ContainerSpec": ["Mounts": mounts]], ["Networks": [["Target": "e"]]],
        ]
        around.services = templates.map {
            DeployedService(["Spec": ["Name": "edge_x", "Labels": labels, "TaskTemplate": $0]])
        }
        #expect(stack.text().contains("node.id==n2"))
        around.services = []
        let own: JSONValue = [
            "com.docker.compose.project": "edge", "com.docker.compose.oneoff": "False",
        ]
        around.containers = [
            ["Labels": own, "Mounts": mounts],
            ["Labels": own, "NetworkSettings": ["Networks": ["edge": [:]]]],
        ]
        #expect(stack.text().contains("node.id==n1"))
    }

    @Test(
        "a service that means this machine is marked",
        arguments: [
            (
                #""logging": {"driver": "syslog", "options": {"syslog-address": "udp://127.0.0.1:514"}}"#,
                true
            ),
            (
                #""logging": {"driver": "syslog", "options": {"syslog-address": "udp://localhost:5000"}}"#,
                true
            ),
            (
                #""logging": {"driver": "syslog", "options": {"syslog-address": "tcp://localhost:5000"}}"#,
                false
            ),
            (
                #""logging": {"driver": "syslog", "options": {"syslog-address": "udp://127.example.org"}}"#,
                false
            ),
            (
                #""logging": {"driver": "loki", "options": {"loki-url": "http://a:b@[::1]:3100/push"}}"#,
                true
            ),
            (#""logging": {"driver": "fluentd"}"#, true),
            (#""logging": {"driver": "fluentd"}, "deploy": {"mode": "global"}"#, false),
            (#""environment": {"A": "postgres://172.17.0.1:5432/a"}"#, true),
            (#""environment": {"A": "172.17.0.10 127.0.0.1"}"#, false),
            (#""command": ["run", "--host=172.17.0.1"]"#, true),
            (#""extra_hosts": ["host=172.17.0.1"]"#, true),
        ]
    )
    func near(keys: String, isNear: Bool) throws {
        around.networks = [["Name": "bridge", "IPAM": ["Config": [["Subnet": "172.17.0.0/16"]]]]]
        try add("collector", #""ports": [{"target": 514, "published": "5000"}]"#)
        try add("web", keys)
        #expect(
            try mapped("web", "deploy", "labels", "waggle.project.near").map { _ in true } ?? false
                == isNear
        )
    }

    @Test("what is true of every service is one note without names")
    func commonNotes() throws {
        for name in ["db", "web"] { try add(name, #""cpu_shares": 512, "scale": 2"#) }
        #expect(stack.remarks.map(\.subject) == ["all services"])
        #expect(stack.differences.count == 1 && !stack.differences.joined().contains("web"))
        try add("job", #""restart": "no""#)
        #expect(stack.remarks.map(\.subject) == ["service db", "service web"])
        #expect(stack.differences.map { $0.hasPrefix("db, web: ") } == [true])
    }

    /// Copies of a document, in each of which one value is changed.
    private func variants(
        of json: JSONValue,
        key: String = "",
        _ change: (String, JSONValue) -> JSONValue?
    ) -> [JSONValue] {
        var all = [change(key, json)].compactMap(\.self)
        for member in json.objectValue ?? [] {
            for inner in variants(of: member.value, key: member.key, change) {
                all.append(json)
                all[all.count - 1][member.key] = inner
            }
        }
        let list = json.arrayValue ?? []
        for place in list.indices {
            for inner in variants(of: list[place], change) {
                var copy = list
                copy[place] = inner
                all.append(.array(copy))
            }
        }
        return all
    }

    @Test(
        "an unknown key is refused at any depth, and an extension is ignored",
        arguments: ["novel", "x-novel"]
    )
    func unknown(key: String) throws {
        try add("web", Self.full)
        let all = variants(of: project) { name, json in
            ["services", "networks", "volumes"].contains(name)
                ? .none : json.objectValue.map { .object($0 + [JSONMember(key, 1)]) }
        }
        #expect(all.count > 20)
        for variant in all {
            project = variant
            #expect(stops.map { $0.hasSuffix(key) } == (key == "novel" ? [true] : []), "\(variant)")
        }
    }

    @Test(
        "a value of another type or size still gives valid JSON",
        arguments: [JSONValue.null, "", [], .integer(Int.max), .integer(Int.min)]
    )
    func odd(value: JSONValue) throws {
        try add(
            "web",
            Self.full
                + #", "scale": 1, "tmpfs": ["/r:size=9223372036854775807g"], "cpu_quota": 1, "cpu_period": 0"#
        )
        for variant in variants(of: project, { _, _ in .some(value) }) {
            project = variant
            #expect(try mapped() != .none)
        }
    }

    @Test("a platform is this node's own, or refused")
    func platform() throws {
        try add("a", #""platform": "linux/amd64""#)
        try add("b", #""platform": "linux/arm64""#)
        #expect(
            try mapped("a", "deploy", "placement", "constraints") == ["node.platform.arch==x86_64"]
        )
        #expect(stops == ["service b platform"])
    }

    @Test("the client's proxies and a missing health check get one line each")
    func differences() throws {
        around.options.hasProxies = true
        around.images["app:1"] = ["Id": "sha256:1", "RepoDigests": []]
        try add("db", #""restart": "no""#)
        try add("cache", #""restart": "no", "healthcheck": {"test": ["CMD", "true"]}"#)
        try add(
            "web",
            #""restart": "no", "environment": {"http_proxy": "p"}, "depends_on": {"db": {"condition": "service_healthy"}, "cache": {"condition": "service_healthy"}}"#
        )
        #expect(
            stack.differences.map { $0.prefix(22) } == [
                "db, cache: the proxies", "db: without a healthch",
            ]
        )
    }

    @Test("a network with IPv6 gets one note, and keeps its IPv4 subnet")
    func ipv6() throws {
        try add("web", #""healthcheck": {"test": ["CMD", "true"]}"#)
        let pools: JSONValue = [
            ["subnet": "fd00:1::/64", "gateway": "fd00:1::1"], ["subnet": "10.7.0.0/24"],
        ]
        project["networks"] = [
            "default": ["name": "shop_default", "enable_ipv6": true, "ipam": ["config": pools]]
        ]
        #expect(stops.isEmpty)
        #expect(stack.remarks.count { "\($0)".contains("overlay.outboundIPv6") } == 1)
        #expect(stack.text().contains("10.7.0.0/24") && !stack.text().contains("fd00"))
        project["networks"]?["default"]?["enable_ipv4"] = false
        try add("web", #""networks": {"default": {"ipv6_address": "fd00:1::5"}}"#)
        #expect(stops.count == 2)
    }

    @Test("all refusals come at once")
    func refusals() throws {
        try add(
            "a.b",
            #""pid": "host", "security_opt": ["seccomp=own.json"], "tmpfs": ["/t:exec"]"#
        )
        try add(
            "a-b",
            #""ports": [{"target": 80, "host_ip": "127.0.0.1"}], "network_mode": "service:a.b""#
        )
        #expect(
            Set(stops) == [
                "service a.b pid", "service a.b security_opt", "service a.b tmpfs", "service a.b ",
                "service a-b ", "service a-b ports", "service a-b network_mode",
            ]
        )
    }

    @Test(
        "no port opens wider than in Compose",
        arguments: Seeds.of(1...500 as ClosedRange<UInt64>, atLeast: 60)
    )
    func ports(seed: UInt64) throws {
        var dice = SeededGenerator(seed: seed)
        let wanted = (0...dice.below(3)).map { _ in
            (
                port: 80 + Int(dice.below(2)), transport: ["tcp", "udp"][Int(dice.below(2))],
                address: ["", "127.0.0.1", "10.0.0.1"][Int(dice.below(3))]
            )
        }
        let entries = wanted.map {
            #"{"target": 80, "published": "\#($0.port)", "protocol": "\#($0.transport)", "host_ip": "\#($0.address)"}"#
        }
        try add("web", "\"ports\": [\(entries.joined(separator: ","))]")
        #expect(stops == [] || wanted.count > 1)
        for port in try #require(mapped("web", "ports")?.arrayValue) where stops == [] {
            let own = wanted.filter {
                port["published"] == .integer($0.port) && port["protocol"] == .string($0.transport)
            }
            let limit = try mapped("web", "deploy", "labels", "waggle.publish.\(own[0].port)")?
                .stringValue
            let isOpen = own.contains { $0.address == "" }
            #expect(limit == (isOpen ? nil : own.map(\.address).sorted().joined(separator: ",")))
            #expect(isOpen || port["mode"] == "host" && stack.services[0].tie != nil)
        }
        project["networks"]?["default"]?["internal"] = true
        #expect(try mapped("web", "ports") == .none)
    }

    @Test("a folder keeps its service here, and all that share volumes with it")
    func ties() throws {
        func mounts(_ sources: String...) -> String {
            let all = sources.map {
                #"{"type": "\#($0.first == "/" ? "bind" : "volume")", "source": "\#($0)", "target": "/\#($0)", "bind": {}}"#
            }
            return "\"volumes\": [\(all.joined(separator: ","))]"
        }
        around.paths["/etc/localtime"] = .file(bytes: 1, user: 0, group: 0, mode: 0o644)
        try add("a", mounts("logs"))
        try add("b", mounts("logs", "data"))
        try add("c", mounts("data", "/shop/c"))
        try add("d", mounts("/etc/localtime"))
        #expect(stack.services.map { $0.tie != nil } == [true, true, true, false])
        #expect(try mapped("a", "deploy", "placement", "constraints") == ["node.id==n1"])
        #expect(stack.services.flatMap(\.folders) == ["/shop/c"])
        around.createsPathsByDefault = false
        #expect(stops == ["service c volumes"])
    }

    @Test("a port without an address gets the engine's", arguments: ["", "0.0.0.0", "10.0.0.5"])
    func defaultAddress(named: String) throws {
        around.options.portAddress = "127.0.0.1"
        try add("web", #""ports": [{"target": 80, "published": "8002", "host_ip": "\#(named)"}]"#)
        let expected = ["": "127.0.0.1", "0.0.0.0": "0.0.0.0/0"][named] ?? named
        #expect(try mapped("web", "deploy", "labels", "waggle.publish.8002") == .string(expected))
        #expect(
            stack.remarks.contains { "\($0)".contains("default-network-opts") } == (named == "")
        )
        try add("web", #""ports": [{"target": 80}]"#)
        #expect(stops == ["service web ports"])
    }

    @Test("an image and its volumes stay after a prune on the manager")
    func pruned() throws {
        try add("db")
        #expect(stack.services[0].pull == "app:1")
        around.images["app:1"] = [
            "Id": "sha256:1", "RepoDigests": ["app@sha256:2"],
            "Config": ["Volumes": ["/var/db/": [:]]],
        ]
        around.registries.pullable = ["app:1"]
        let first = stack.text()
        // Users' data is under this name.
        let volume: JSONValue = "shop_db-var-db-dbb18a6e.{{.Task.Slot}}"
        #expect(
            try JSONValue(parsing: first)["volumes"]?.objectValue?.last?.value["name"] == volume
        )
        var labels = try #require(try mapped("db", "deploy", "labels"))
        labels["com.docker.stack.namespace"] = "shop"
        let container: JSONValue = [
            "Image": "app:1@sha256:2",
            "Mounts": [["Type": "volume", "Source": volume, "Target": "/var/db"]],
        ]
        around.services = [
            DeployedService([
                "Spec": [
                    "Name": "shop_db", "Labels": labels,
                    "TaskTemplate": ["ContainerSpec": container],
                ]
            ])
        ]
        around.images = [:]
        #expect(stack.text() == first && stack.services[0].pull == nil && stops == [])
    }
}
