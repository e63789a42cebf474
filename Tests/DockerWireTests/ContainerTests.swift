import Base
import DockerWire
import FoundationEssentials
import JSONWire
import Node
import Overlay
import SwarmCore
import Testing

@Suite("Requests and records of containers")
struct ContainerTests {
    @Test("the default network is the bridge, beside those of the swarm")
    func networks() throws {
        let request = StandaloneRequest([
            "HostConfig": ["NetworkMode": "default"],
            "NetworkingConfig": ["EndpointsConfig": ["default": [:], "shop": [:]]],
        ])
        #expect(request?.networks.map(\.key) == ["bridge", "shop"])
    }

    @Test(arguments: ["", "default", "bridge", "host", "none", "container:a"])
    func engineAlone(mode: String) {
        #expect(StandaloneRequest(["HostConfig": ["NetworkMode": .string(mode)]]) == nil)
    }

    @Test(
        "what a swarm's network cannot do is refused by its flag",
        arguments: [
            ("--link", #"{"Links":["a:b"]}"#),
            ("--mac-address", #"{"MacAddress":"02:00:00:00:00:01"}"#),
            ("--ip6", #"{"IPAMConfig":{"IPv6Address":"fd00::1"}}"#),
            ("--network driver-opt", #"{"DriverOpts":{"a":"b"}}"#),
        ]
    )
    func refusals(flag: String, settings: String) throws {
        let network = JSONMember("shop", try JSONValue(parsing: settings))
        let fault = #expect(throws: DockerFault.self) {
            try StandaloneContainer.Connection(network, task: .none)
        }
        #expect(fault?.message.hasPrefix("\(flag) does not work") == true)
    }

    @Test(arguments: [
        ("80/tcp", "", "x"), ("80/ftp", "", "1"), ("80/tcp", "", "9-1"), ("80", "fd00::1", ""),
    ])
    func wrongPorts(port: String, address: String, published: String) {
        let binding: JSONValue = ["HostIp": .string(address), "HostPort": .string(published)]
        #expect(throws: DockerFault.self) {
            try PortBinding.all(in: ["PortBindings": [port: [binding]]], exposed: [])
        }
    }

    /// No release has a use for that key.
    private static func withoutPause(_ bytes: [UInt8]) -> [UInt8] {
        Array(
            String(decoding: bytes, as: UTF8.self).replacing(/\s*"pause": ?[^,]*,/, with: "").utf8
        )
    }

    @Test("containers.json of the first format is read whole, and a damaged one not at all")
    func stored() throws {
        let root = #filePath.split(separator: "/").dropLast(3).joined(separator: "/")
        let url = URL(filePath: "/\(root)/fixtures/state/10/containers.json")
        let bytes = Array(try Data(contentsOf: url))
        let all = try #require(StandaloneContainer.all(storedBytes: bytes))
        #expect(
            all.first?.setup.published[NodePort(.udp, 5353, at: IPv4Address(127, 0, 0, 1))] == 53
        )
        #expect(StandaloneContainer.storedBytes(of: all) == Self.withoutPause(bytes))
        #expect(StandaloneContainer.all(storedBytes: bytes.dropLast(9)) == nil)
    }

    @Test("containers.json with a container that has the gate is read whole")
    func storedWithGate() throws {
        let root = #filePath.split(separator: "/").dropLast(3).joined(separator: "/")
        let bytes = Array(
            try Data(contentsOf: URL(filePath: "/\(root)/fixtures/state/12/containers.json"))
        )
        let all = try #require(StandaloneContainer.all(storedBytes: bytes))
        #expect(all.map(\.task.hasGate) == [true])
        #expect(
            all.first?.setup.interfaceSettings == [
                KernelSetting("ipv4/conf/eth0/log_martians", "1")
            ]
        )
        #expect(StandaloneContainer.storedBytes(of: all) == Self.withoutPause(bytes))
    }

    @Test("a mount of the socket is replaced, and shown as the user wrote it")
    func socket() throws {
        let host: JSONValue = [
            "Binds": ["/var/run/docker.sock:/a:ro", "/srv:/b"],
            "Mounts": [["Type": "bind", "Source": "/run/docker.sock", "Target": "/c"]],
        ]
        let body = try #require(
            SocketMounts.rewrite(["HostConfig": host]) { $0.hasSuffix(".sock") ? "/w.sock" : nil }
        )
        #expect(SocketMounts.sources(in: body) == ["/w.sock", "/srv", "/w.sock"])
        let inspected: JSONValue = ["HostConfig": body["HostConfig"] ?? .null, "Config": body]
        let shown = LocalContainers().describe(inspected: inspected)
        #expect(shown["HostConfig"] == host && shown["Config"]?["Labels"] == [:])
    }
}
