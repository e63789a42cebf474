import Base
import HTTPAPI
import JSONWire
import Names
import Testing

@Suite("Request bodies")
struct RequestTests {
    private func failure(_ body: () throws -> Void) -> String {
        do { try body() } catch { return "\(error)" }
        return "accepted"
    }

    @Test("a sandbox is decoded and encoded again")
    func sandbox() throws {
        let text =
            #"{"name":"probe","listen":"127.0.0.1:5300","network":["a","b.c"],"#
            + #""upstream":["192.0.2.53",{"address":"10.1.1.1:5353","from":"sandbox"}],"#
            + #""allow":["10.0.0.0/8"],"internal":true,"resolvConf":"/etc/r","hosts":"/h","#
            + #""hostnameFile":"/n","root":"/c","hostname":"web.a","#
            + #""address":["10.0.0.1","fd00::1"]}"#
        let request = try SandboxRequest(JSONValue(parsing: text))
        #expect(request.place == .listen(try #require(SocketEndpoint("127.0.0.1:5300"))))
        #expect(request.networks == ["a", "b.c"])
        #expect(request.upstreams.map { $0.fromSandbox } == [false, true])
        #expect(request.upstreams.map { $0.address.port } == [53, 5353])
        #expect(request.json.description == text)
        let minimal = try SandboxRequest(["name": "x", "pid": 7, "networks": "one"])
        #expect(minimal.networks == ["one"])
        #expect(minimal.place == .pid(7))
    }

    @Test(
        "an invalid sandbox is refused with the reason",
        arguments: [
            (#"{}"#, "name: missing; expected \(NameRule.nameWanted)"),
            (
                #"{"name":"a/b","pid":1,"network":"n"}"#,
                #"name: found "a/b"; expected \#(NameRule.nameWanted)"#
            ),
            (
                #"{"name":"a","network":"n"}"#,
                "netns: missing; expected exactly one of netns, pid and listen"
            ),
            (
                #"{"name":"a","pid":1,"netns":"/x","network":"n"}"#,
                "pid: cannot be combined with netns"
            ),
            (
                #"{"name":"a","pid":1}"#,
                "network: missing; expected a list of one network or more"
            ),
            (
                #"{"name":"a","pid":1,"network":["n","n"]}"#,
                #"network[1]: found "n" again; expected no duplicates"#
            ),
            (
                #"{"name":"a","pid":1,"network":"n","networks":"m"}"#,
                "networks: cannot be combined with network"
            ),
            (
                #"{"name":"a","pid":1,"network":"n","hostnameFile":"/h"}"#,
                "hostname: missing; expected \(NameRule.nameWanted)"
            ),
            (
                #"{"name":"a","pid":1,"network":"n","address":"10.0.0"}"#,
                #"address[0]: found "10.0.0"; expected an IP address"#
            ),
            (
                #"{"name":"a","netns":"x","network":"n"}"#,
                #"netns: found "x"; expected an absolute path of at most 4095 bytes"#
            ),
            (
                #"{"name":"a","pid":0,"network":"n"}"#,
                "pid: found 0; expected an integer from 1 to 4194304"
            ),
            (
                #"{"name":"a","listen":"localhost:53","network":"n"}"#,
                #"listen: found "localhost:53"; expected ADDRESS:PORT or [ADDRESS6]:PORT"#
            ),
            (
                #"{"name":"a","pid":1,"network":"n","upstream":"dns"}"#,
                #"upstream: found "dns"; expected an address, ADDRESS:PORT or [ADDRESS6]:PORT"#
            ),
            (
                #"{"name":"a","pid":1,"network":"n","upstream":[{"address":"1.1.1.1","from":"x"}]}"#,
                #"upstream[0].from: found "x"; expected one of daemon, sandbox"#
            ),
            (
                #"{"name":"a","pid":1,"network":"n","allow":["10.0.0.1/8"]}"#,
                #"allow[0]: found "10.0.0.1/8"; expected an address or a subnet with zero host bits"#
            ),
            (
                #"{"name":"a","listen":"[::1]:53","network":"n","redirect":true}"#,
                "redirect: cannot be combined with listen"
            ),
            (
                #"{"name":"a","pid":1,"network":"n","internal":"yes"}"#,
                #"internal: found "yes"; expected true or false"#
            ),
            ("[]", "the document: found a list; expected an object"),
        ]
    )
    func sandboxRefused(text: String, message: String) throws {
        let json = try JSONValue(parsing: text)
        #expect(failure { _ = try SandboxRequest(json) } == message)
    }

    @Test("an unknown key is refused with the list of allowed keys")
    func unknownKey() throws {
        let message = failure {
            _ = try SandboxRequest(["name": "a", "pid": 1, "network": "n", "netwrk": "x"])
        }
        #expect(
            message == "netwrk: unknown key; expected one of name, netns, pid, listen, networks, "
                + "network, upstreams, upstream, allow, internal, redirect, resolvConf, "
                + "hosts, hostnameFile, root, hostname, addresses, address"
        )
    }

    @Test("an endpoint is decoded and encoded again")
    func endpoint() throws {
        let text =
            #"{"network":"mynet","name":"web.1","ip":"10.0.1.5","ip6":"fd00::5","service":"web","#
            + #""serviceId":"s1","vip":"10.0.1.8","containerId":"0123456789ab","id":"e1","#
            + #""alias":["www"],"taskAlias":["first"],"port":["tcp:http:8080"],"ttl":60}"#
        let request = try EndpointRequest(JSONValue(parsing: text))
        #expect(request.tie == .ttl(60))
        #expect(request.ports.first?.port == 8080)
        #expect(request.json.description == text)
        let six = try EndpointRequest(["network": "n", "name": "a", "ip6": "fd00::1"])
        #expect(six.ip == nil)
        #expect(six.tie == .none)
    }

    @Test(
        "an invalid endpoint is refused with the reason",
        arguments: [
            (#""ip":"10.0.1.256""#, #"ip: found "10.0.1.256"; expected an IPv4 address"#),
            (#""ip":"0.0.0.0""#, #"ip: found "0.0.0.0"; expected an IPv4 address"#),
            (#""ip":"fd00::1""#, #"ip: found "fd00::1"; expected an IPv4 address"#),
            (#""ip6":"10.0.0.1""#, #"ip6: found "10.0.0.1"; expected an IPv6 address"#),
            (#""name2":1,"ip":"10.0.0.1""#, nil),
            (#""id":"x""#, "ip: missing; expected an IPv4 address"),
            (
                #""ip":"10.0.0.1","vip":"10.0.0.2""#,
                "service: missing; expected a service's name together with vip"
            ),
            (
                #""ip":"10.0.0.1","port":"tcp:http:80""#,
                "service: missing; expected a service's name together with port"
            ),
            (
                #""ip":"10.0.0.1","service":"s","port":["http:80"]"#,
                #"port[0]: found "http:80"; expected PROTO:NAME:PORT such as tcp:http:8080, "#
                    + "with tcp, udp or sctp"
            ),
            (
                #""ip":"10.0.0.1","alias":["a..b"]"#,
                #"alias[0]: found "a..b"; expected \#(NameRule.nameWanted)"#
            ),
            (
                #""ip":"10.0.0.1","containerId":"xyz""#,
                #"containerId: found "xyz"; expected 12 to 64 hexadecimal digits"#
            ),
            (
                #""ip":"10.0.0.1","id":"a/b""#,
                #"id: found "a/b"; expected 1 to 128 letters, digits, '-', '_', '.'"#
            ),
            (
                #""ip":"10.0.0.1","ttl":5,"sandbox":"s""#,
                "ttl: cannot be combined with sandbox"
            ),
            (
                #""ip":"10.0.0.1","ttl":0"#,
                "ttl: found 0; expected 1 to 31536000 whole seconds, such as 30 or 2m"
            ),
        ]
    )
    func endpointRefused(fields: String, message: String?) throws {
        let json = try JSONValue(parsing: "{\"network\":\"n\",\"name\":\"a\",\(fields)}")
        let found = failure { _ = try EndpointRequest(json) }
        if let message {
            #expect(found == message)
        } else {
            #expect(found.contains("unknown key; expected one of network, name, ip,"))
        }
    }

    @Test("a name can have up to 253 characters, and labels up to 63")
    func names() {
        let label = String(repeating: "x", count: 63)
        let longest = [label, label, label, String(label.dropFirst(2))].joined(separator: ".")
        #expect(longest.count == 253)
        #expect(NameRule.isName(longest))
        #expect(!NameRule.isName(longest + "x"))
        for bad in ["", ".", "a.", ".a", "a b", "ä", "a\u{0}", label + "x", "a/b", "*"] {
            #expect(!NameRule.isName(bad), "\(bad)")
        }
        #expect(NameRule.isName("_http._tcp.Web-1"))
    }

    @Test("a link-local upstream needs an interface")
    func linkLocal() throws {
        for text in ["fe80::1%eth0", "[fe80::1%eth0]:5353"] {
            let spec = try UpstreamChoice(.string(text), path: "")
            #expect(spec.scope?.description == "eth0")
            #expect(spec.json == .string(text))
        }
        #expect(throws: FieldError.self) { try UpstreamChoice("10.0.0.1%eth0", path: "upstream") }
    }

    @Test("a network is decoded with its subnets")
    func network() throws {
        let request = try NetworkAttach(["name": "n", "subnet": ["10.0.1.0/24", "fd00::/64"]])
        #expect(request.subnets.map { $0.description } == ["10.0.1.0/24", "fd00::/64"])
        #expect(try NetworkAttach(request.json) == request)
        #expect(
            failure { _ = try NetworkAttach(["name": "n", "subnets": "10.0.1.1"]) }
                == #"subnets[0]: found "10.0.1.1"; expected a subnet such as 10.0.1.0/24 with "#
                + "zero host bits"
        )
    }
}

@Suite("Routes")
struct RouteTests {
    private func route(
        _ method: String,
        _ target: String,
        _ body: String = ""
    ) throws -> WaggleRoute {
        let request = try #require(
            APIRequest(method: method, target: target, body: Array(body.utf8))
        )
        return try WaggleRoute(request)
    }

    @Test("every route is recognized")
    func routes() throws {
        #expect(try route("GET", "/waggle/v1/status?watch=7") == .status(watch: 7))
        #expect(try route("GET", "/waggle/v1/sandboxes") == .sandboxes(watch: nil))
        #expect(
            try route("GET", "/waggle/v1/endpoints?network=a%2db&watch=0")
                == .endpoints(network: "a-b", watch: 0)
        )
        #expect(try route("GET", "/waggle/v1/networks") == .networks(watch: nil))
        #expect(
            try route("GET", "/waggle/v1/networks/n?watch=3") == .network(name: "n", watch: 3)
        )
        #expect(try route("POST", "/waggle/v1/flush") == .flush(name: nil))
        #expect(
            try route("POST", "/waggle/v1/flush", #"{"name":"Home.LAN."}"#)
                == .flush(name: try DomainName("home.lan"))
        )
        #expect(try route("GET", "/waggle/v1/records") == .records(network: nil, watch: nil))
        #expect(
            try route("GET", "/waggle/v1/explain?name=web&sandbox=s")
                == .explain(name: "web", type: "A", sandbox: "s")
        )
        #expect(
            try route("DELETE", "http://d/waggle/v1/sandboxes/x") == .removeSandbox(name: "x")
        )
        #expect(try route("DELETE", "/waggle/v1/endpoints/e1") == .removeEndpoint(id: "e1"))
        #expect(try route("POST", "/waggle/v1/endpoints/e1/drain") == .drainEndpoint(id: "e1"))
        #expect(try route("POST", "/waggle/v1/endpoints/e1/renew") == .renewEndpoint(id: "e1"))
        #expect(try route("DELETE", "/waggle/v1/networks/n") == .detachNetwork(name: "n"))
        #expect(
            try route("POST", "/waggle/v1/networks", #"{"name":"n"}"#)
                == .attachNetwork(NetworkAttach(name: "n"))
        )
        let one = try EndpointRequest(["network": "n", "name": "a", "ip": "10.0.0.1"])
        let text = one.json.description
        #expect(
            try route("POST", "/waggle/v1/endpoints", text) == .addEndpoints([one], isList: false)
        )
        #expect(
            try route("POST", "/waggle/v1/endpoints", "[\(text)]")
                == .addEndpoints([one], isList: true)
        )
    }

    @Test(
        "an unknown route or method is refused",
        arguments: [
            ("GET", "/", "", 404, "no route /; see docs/reference/api.md"),
            (
                "GET", "/waggle/v2/status", "", 404,
                "no route /waggle/v2/status; see docs/reference/api.md"
            ),
            (
                "GET", "/waggle/v1/nodes", "", 404,
                "no route /waggle/v1/nodes; see docs/reference/api.md"
            ),
            (
                "PUT", "/waggle/v1/sandboxes", "", 405,
                "method PUT is not allowed; use GET, HEAD, POST"
            ),
            ("POST", "/waggle/v1/status", "", 405, "method POST is not allowed; use GET, HEAD"),
            ("GET", "/waggle/v1/sandboxes/x", "", 405, "method GET is not allowed; use DELETE"),
            (
                "GET", "/waggle/v1/endpoints/x/drain", "", 405,
                "method GET is not allowed; use POST"
            ),
            (
                "GET", "/waggle/v1/status?x=1", "", 400,
                "query: unknown parameter x; expected one of watch"
            ),
            (
                "GET", "/waggle/v1/status?watch=-1", "", 400,
                "query: watch is \"-1\"; expected an integer of 0 or more"
            ),
            (
                "GET", "/waggle/v1/explain?name=a", "", 400,
                "query: sandbox is missing; add sandbox=VALUE"
            ),
            (
                "GET", "/waggle/v1/explain?name=a&name=b", "", 400,
                "query: name is given more than once"
            ),
            (
                "POST", "/waggle/v1/networks", "{", 400,
                "the body is not valid JSON: line 1, column 2: the document ends too early"
            ),
            (
                "POST", "/waggle/v1/endpoints",
                #"[{"network":"n","name":"a","ip":"10.0.0.1"},{"network":"n"}]"#, 400,
                "[1].name: missing; expected \(NameRule.nameWanted)"
            ),
        ]
    )
    func refused(
        method: String,
        target: String,
        body: String,
        status: Int,
        message: String
    ) throws {
        do {
            _ = try route(method, target, body)
            Issue.record("accepted")
        } catch let error as RouteError {
            #expect(error.response.status == status)
            #expect(
                error.response.body == JSONValue.object([.init("message", .string(message))])
                    .bytes + [10]
            )
        }
    }

    @Test("targets are decoded and encoded", arguments: ["/a%2Fb/%C3%A4?x=%20%2B&y=", "/", "/a"])
    func targets(target: String) {
        #expect(APIRequest(method: "GET", target: target, body: [])?.target == target)
    }

    @Test(
        "invalid percent-encoding is refused",
        arguments: ["/%", "/%2", "/%zz", "/%ff", "/a%00", "/?a=%f"]
    )
    func brokenTargets(target: String) {
        #expect(APIRequest(method: "GET", target: target, body: []) == nil)
    }
}
