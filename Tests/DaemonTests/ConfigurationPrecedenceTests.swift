import Base
import Configuration
import HTTPAPI
import Names
import Foundation
import Harness
import Testing

@Suite("Configuration: flags, environment, file, defaults")
struct ConfigurationPrecedenceTests {
    @Test("flags override the environment, which overrides the file, which overrides defaults")
    func order() throws {
        let file = #"{"log": {"level": "error"}}"#
        let environment = ["WAGGLE_LOG_LEVEL": "warning"]
        #expect(try load().log.level == .info)
        #expect(try load(file).log.level == .error)
        #expect(try load(file, environment: environment).log.level == .warning)
        let all = try load(file, environment: environment) { $0.logLevel = "debug" }
        #expect(all.log.level == .debug)
    }

    @Test("an invalid value is an error even if it is overridden")
    func hidden() throws {
        let file = #"{"log": {"level": "loud"}}"#
        let byVariable = message { () throws(ConfigurationError) in
            try load(file, environment: ["WAGGLE_LOG_LEVEL": "warning"])
        }
        #expect(byVariable.hasPrefix("configuration /etc/waggle/waggle.json: log.level: found"))
        let byFlag = message { () throws(ConfigurationError) in
            try load(environment: ["WAGGLE_LOG_LEVEL": "loud"]) { $0.logLevel = "info" }
        }
        #expect(byFlag.hasPrefix("configuration WAGGLE_LOG_LEVEL: log.level: found"))
    }

    @Test("every flag sets its key")
    func flags() throws {
        let configuration = try load { flags in
            flags.name = "n7"
            flags.stateDirectory = "/srv/w"
            flags.socket = "/srv/w.sock"
            flags.upstreams = ["10.0.0.1", "10.0.0.2:54"]
            flags.gossipBind = "10.0.0.9:7000"
            flags.gossipJoin = ["10.0.0.8"]
            flags.logLevel = "warning"
        }
        #expect(configuration.log.level == .warning)
        #expect(configuration.nodeName == "n7")
        #expect(configuration.stateDirectory == "/srv/w")
        #expect(configuration.api.socket == "/srv/w.sock")
        #expect(configuration.dns.upstreams?.map(\.address.port) == [53, 54])
        #expect(configuration.gossip?.bind.description == "10.0.0.9:7000")
        #expect(configuration.gossip?.join.map(\.description) == ["10.0.0.8:7946"])
    }

    @Test("with the systemd unit's variables, port 7946 stays free until gossip is configured")
    func unit() throws {
        let path = Repository.root.appending(path: "docs/reference/waggle.service").path
        var variables: [String: String] = [:]
        for line in Folder.text(path).split(separator: "\n") where line.hasPrefix("Environment=") {
            let parts = line.split(separator: "=").map { String($0) }
            variables[parts[1]] = parts[2]
        }
        func bind(_ file: String) throws -> String? {
            try load(file, environment: variables).gossip?.bind.description
        }
        #expect(try bind("{}") == "127.0.0.1:0")
        #expect(try bind(#"{"gossip": {"join": ["10.9.0.2"]}}"#) == "0.0.0.0:7946")
        #expect(try bind(#"{"gossip": null}"#) == nil)
    }

    @Test("every scalar and list has a variable")
    func variables() throws {
        let configuration = try load(
            environment: [
                "WAGGLE_NODE_NAME": "n1",
                "WAGGLE_STATE_DIRECTORY": "/srv/w",
                "WAGGLE_API_SOCKET": "/srv/w.sock",
                "WAGGLE_API_GROUP": "ops",
                "WAGGLE_DNS_UPSTREAMS": "192.0.2.53, [2001:db8::53]:5353",
                "WAGGLE_DNS_PROFILE": "docker",
                "WAGGLE_DNS_TTL_TASK": "1",
                "WAGGLE_DNS_TTL_VIP": "2",
                "WAGGLE_DNS_TTL_NEGATIVE": "3",
                "WAGGLE_DNS_ZONE_FILES": "/a.zone,/b.zone",
                "WAGGLE_DNS_FORWARD_LIMIT": "4",
                "WAGGLE_DNS_CACHE_ENTRIES": "5",
                "WAGGLE_DNS_THREADS": "6",
                "WAGGLE_GOSSIP_BIND": "10.0.0.1:1",
                "WAGGLE_GOSSIP_ADVERTISE": "10.0.0.1:2",
                "WAGGLE_GOSSIP_JOIN": "10.0.0.2,10.0.0.3:3",
                "WAGGLE_GOSSIP_PROFILE": "local",
                "WAGGLE_GOSSIP_DELEGATE": "serf",
                "WAGGLE_GOSSIP_INSECURE": "true", "WAGGLE_OVERLAY_ENCRYPTED": "false",
                "WAGGLE_GOSSIP_KEYS": "AAAAAAAAAAAAAAAAAAAAAA==",
                "WAGGLE_CLUSTER_LISTEN": "10.0.0.1:4",
                "WAGGLE_CLUSTER_ADVERTISE": "10.0.0.1:5",
                "WAGGLE_METRICS_LISTEN": "",
                "WAGGLE_LOG_LEVEL": "trace",
                "WAGGLE_LOG_FORMAT": "json",
                "WAGGLE_OVERLAY_BALANCE": "true",
                "WAGGLE_OVERLAY_PUBLISH": "10.9.0.0/16, 192.0.2.1",
            ]
        )
        #expect(configuration.overlay.balances)
        #expect(configuration.overlay.publish.map(\.prefixBits) == [16, 32])
        #expect(configuration.nodeName == "n1")
        #expect(configuration.stateDirectory == "/srv/w")
        #expect(configuration.api.socket == "/srv/w.sock" && configuration.api.group == "ops")
        #expect(configuration.dns.upstreams?.map(\.address.port) == [53, 5353])
        #expect(configuration.dns.profile == .docker)
        #expect(configuration.dns.ttl == .init(task: 1, vip: 2, negative: 3))
        #expect(configuration.dns.zoneFiles.map(\.path) == ["/a.zone", "/b.zone"])
        #expect(configuration.dns.forwardLimit == 4)
        #expect(configuration.dns.cacheEntries == 5)
        #expect(configuration.dns.threads == 6)
        #expect(configuration.gossip?.bind.port == 1)
        #expect(configuration.gossip?.advertise?.port == 2)
        #expect(configuration.gossip?.join.map(\.port) == [7946, 3])
        #expect(configuration.gossip?.profile == .local && configuration.gossip?.delegate == .serf)
        #expect(configuration.gossip?.keys.count == 1)
        #expect(configuration.cluster?.listen.port == 4)
        #expect(configuration.cluster?.advertise?.port == 5)
        #expect(configuration.metrics.listen == nil)
        #expect(configuration.log == .init(level: .trace, format: .json))
    }

    @Test("an empty list is a value")
    func emptyList() throws {
        let file = #"{"dns": {"upstreams": ["10.0.0.1"]}}"#
        #expect(try load(file, environment: ["WAGGLE_DNS_UPSTREAMS": ""]).dns.upstreams == [])
    }

    @Test("a variable or flag can enable a section that the file disabled")
    func switchedOn() throws {
        let configuration = try load(
            #"{"gossip": null}"#,
            environment: ["WAGGLE_CLUSTER_LISTEN": "10.0.0.1:2377"]
        ) { $0.gossipJoin = ["10.0.0.2"] }
        #expect(configuration.gossip?.join.count == 1)
        #expect(configuration.cluster != nil)
    }

    @Test("variables of CLI commands are ignored by the daemon, except the one for the socket")
    func commandVariables() throws {
        let environment = ["WAGGLE_SOCKET": "/a.sock", "WAGGLE_BIN": "/usr/bin/waggle"]
        #expect(try load(environment: environment).api.socket == "/a.sock")
        #expect(
            try load(environment: environment) { $0.socket = "/b.sock" }.api.socket == "/b.sock"
        )
        let two = environment.merging(["WAGGLE_API_SOCKET": "/b.sock"]) { old, _ in old }
        let found = message { () throws(ConfigurationError) in try load(environment: two) }
        #expect(
            found
                == "configuration WAGGLE_API_SOCKET: differs from WAGGLE_SOCKET; set only one of them"
        )
    }

    @Test("an unknown WAGGLE_ variable causes a warning")
    func foreignVariable() throws {
        let configuration = try load(environment: [
            "WAGGLE_PORT": "tcp://10.0.0.1:80", "WAGGLER": "",
        ])
        #expect(configuration.warnings == ["unknown environment variable WAGGLE_PORT is ignored"])
    }

    @Test(
        "an error names the variable with the wrong value",
        arguments: [
            (
                "WAGGLE_DNS_THREADS", "many",
                #"dns.threads: found "many"; expected an integer from 1 to 64"#
            ),
            (
                "WAGGLE_DNS_THREADS", "",
                #"dns.threads: found ""; expected an integer from 1 to 64"#
            ),
            (
                "WAGGLE_DNS_UPSTREAMS", "10.0.0.1,,10.0.0.2",
                #"dns.upstreams[1]: found ""; expected an address, ADDRESS:PORT or [ADDRESS6]:PORT"#
            ),
            (
                "WAGGLE_NODE_NAME", "",
                #"node.name: found ""; expected 1 to 253 letters, digits, '-', '_', with dots between labels of at most 63"#
            ),
            (
                "WAGGLE_SOCKET", "w.sock",
                #"api.socket: found "w.sock"; expected an absolute path of at most 107 bytes"#
            ),
            (
                "WAGGLE_DNS_TREADS", "1",
                "unknown variable; expected one of WAGGLE_DNS_UPSTREAMS, WAGGLE_DNS_PROFILE, WAGGLE_DNS_TTL_TASK, WAGGLE_DNS_TTL_VIP, WAGGLE_DNS_TTL_NEGATIVE, WAGGLE_DNS_ZONE_FILES, WAGGLE_DNS_FORWARD_LIMIT, WAGGLE_DNS_CACHE_ENTRIES, WAGGLE_DNS_THREADS, WAGGLE_DNS_EXTERNAL_ZONE, WAGGLE_DNS_EXTERNAL_LISTEN, WAGGLE_DNS_EXTERNAL_RATE_LIMIT"
            ),
            (
                "WAGGLE_GOSSIP", "null",
                "unknown variable; expected one of WAGGLE_GOSSIP_BIND, WAGGLE_GOSSIP_ADVERTISE, WAGGLE_GOSSIP_JOIN, WAGGLE_GOSSIP_LOOPBACK_PORT, WAGGLE_GOSSIP_PROFILE, WAGGLE_GOSSIP_DELEGATE, WAGGLE_GOSSIP_KEYS, WAGGLE_GOSSIP_INSECURE"
            ),
            ("WAGGLE_SANDBOXES", "[]", "unknown variable; no variable is allowed here"),
        ]
    )
    func variableError(name: String, value: String, rest: String) {
        let found = message { () throws(ConfigurationError) in
            try load("{}", environment: [name: value])
        }
        #expect(found == "configuration \(name): \(rest)")
    }

    @Test("an error names the flag with the wrong value")
    func flagError() {
        let found = message { () throws(ConfigurationError) in
            try load(#"{"log": {"level": "info"}}"#) { $0.logLevel = "loud" }
        }
        #expect(
            found == """
                configuration --log-level: log.level: found "loud"; \
                expected one of trace, debug, info, warning, error
                """
        )
    }

    @Test("a variable does not hide an error in the section that has its key")
    func hiddenMistake() {
        let found = message { () throws(ConfigurationError) in
            try load(#"{"dns": 5}"#, environment: ["WAGGLE_DNS_THREADS": "2"])
        }
        #expect(
            found == "configuration /etc/waggle/waggle.json: dns: found 5; expected an object"
        )
    }
}
