import DockerWire
import JSONWire
import ModelSwarm
import Node
import SwarmCore
import Testing

@Suite("Orders to join, change and leave a swarm")
struct OrderTests {
    private static func answer(
        _ method: String,
        _ target: String,
        _ body: String = "",
        _ change: (inout DockerNode) -> Void = { _ in }
    ) throws -> DockerAnswer {
        let swarm = try testSwarm()
        var node = swarm.node
        change(&node)
        return DockerAPI.answer(
            try DockerRequest(method, target, Array(body.utf8)),
            state: swarm.state,
            node: node,
            seed: DockerSeed(id: "a", time: .zero)
        )
    }

    private static func message(_ answer: DockerAnswer) -> String {
        guard case .reply(let reply) = answer else { return "\(answer)" }
        return "\(reply.status) " + (reply.json?["message"]?.stringValue ?? "")
    }

    @Test("init is decoded over the defaults")
    func start() throws {
        let body = #"""
            {"ListenAddr":"0.0.0.0:2377","AdvertiseAddr":"eth0","DataPathPort":0,
            "Spec":{"Labels":null,"Orchestration":{"TaskHistoryRetentionLimit":4},
            "Raft":{"ElectionTick":0,"HeartbeatTick":0},"Dispatcher":{"HeartbeatPeriod":6000000000},
            "CAConfig":{},"TaskDefaults":{},"EncryptionConfig":{"AutoLockManagers":false}},
            "Availability":"drain","DefaultAddrPool":["10.99.0.0/16"],"SubnetSize":26}
            """#
        let answer = try Self.answer("POST", "/swarm/init", body) { $0.membership = .inactive }
        guard case .order(.start(let new)) = answer else {
            Issue.record("\(answer)")
            return
        }
        #expect(new.listenAddress == "0.0.0.0:2377" && new.advertiseAddress == "eth0")
        #expect(new.spec.taskHistoryMax == 4 && new.spec.heartbeatPeriod == .seconds(6))
        #expect(new.spec.raft == ClusterSpec.RaftConfig())
        #expect(new.addressPools.map { "\($0)" } == ["10.99.0.0/16"] && new.subnetBits == 26)
        #expect(new.availability == .drain && new.vxlanPort == 4789)
    }

    @Test("orders that cannot be carried out are refused with Docker's words")
    func refusals() throws {
        let inactive = { (node: inout DockerNode) in node.membership = .inactive }
        let listen = #"{"ListenAddr":"0.0.0.0:2377""#
        #expect(
            Self.message(try Self.answer("POST", "/swarm/init", listen + "}"))
                .hasPrefix("503 This node is already part of a swarm.")
        )
        #expect(
            Self.message(
                try Self.answer("POST", "/swarm/init", listen + #","DataPathPort":99}"#, inactive)
            ) == "500 Datapath port number is not in valid range (1024-49151) : 99"
        )
        #expect(
            Self.message(try Self.answer("POST", "/swarm/join", listen + "}", inactive))
                .hasPrefix("400 ")
        )
        #expect(
            Self.message(try Self.answer("POST", "/swarm/leave", "", inactive))
                == "503 This node is not part of a swarm"
        )
        #expect(
            Self.message(try Self.answer("POST", "/swarm/leave"))
                .contains("Removing the last manager erases all current state of the swarm.")
        )
        #expect(
            Self.message(try Self.answer("POST", "/swarm/unlock", #"{"UnlockKey":"x"}"#))
                == "400 invalid key string"
        )
        #expect(
            Self.message(try Self.answer("POST", "/swarm/update?version=7", #"{"Name":"x"}"#))
                == "400 swarm spec must be named \"default\""
        )
        let key = "SWMKEY-1-" + String(repeating: "A", count: 43)
        #expect(
            Self.message(try Self.answer("POST", "/swarm/unlock", #"{"UnlockKey":"\#(key)"}"#))
                == "409 swarm is not locked"
        )
    }

    @Test("leaving by force, unlocking and new tokens reach the daemon")
    func orders() throws {
        guard case .order(.leave(true)) = try Self.answer("POST", "/swarm/leave?force=1") else {
            Issue.record("no order to leave")
            return
        }
        let key = "SWMKEY-1-" + String(repeating: "A", count: 43)
        let unlock = try Self.answer("POST", "/swarm/unlock", #"{"UnlockKey":"\#(key)"}"#) {
            $0.membership = .locked
        }
        guard case .order(.unlock(let bytes)) = unlock else {
            Issue.record("\(unlock)")
            return
        }
        #expect(bytes == [UInt8](repeating: 0, count: 32))
        let update = try Self.answer(
            "POST",
            "/swarm/update?version=7&rotateWorkerToken=true&rotateManagerToken=false",
            "{}"
        )
        guard case .order(.update(let order)) = update else {
            Issue.record("\(update)")
            return
        }
        #expect(order.replacesWorkerToken && !order.replacesManagerToken)
        #expect(order.version == Version(7))
    }

    @Test("a new root certificate is an order, and its key stays out of the spec")
    func root() throws {
        func order(_ authority: String) throws -> UpdateSwarm? {
            let body = #"{"Name":"default","CAConfig":{\#(authority)}}"#
            let answer = try Self.answer("POST", "/swarm/update?version=7", body)
            guard case .order(.update(let order)) = answer else { return nil }
            return order
        }
        let made = try #require(try order(#""ForceRotate":1,"NodeCertExpiry":7200000000000"#))
        #expect(made.newRoot?.certificate == [] && made.newRoot?.key == [])
        #expect(made.spec.forceRotate == 1 && made.spec.certificateLifetime == .seconds(7200))
        let given = try #require(try order(#""SigningCACert":"a","SigningCAKey":"b""#))
        #expect(given.newRoot?.certificate == [97] && given.newRoot?.key == [98])
        #expect(given.spec.signingCertificate == [] && given.spec.signingKey == [])
        #expect(try order("") == nil)
    }

    @Test("logs are asked for by service or task, and framed as Docker does")
    func logs() throws {
        var swarm = try testSwarm()
        _ = try swarm.send("POST", "/services/create", serviceBody("a"))
        let answer = DockerAPI.answer(
            try DockerRequest(
                "GET",
                "/services/a/logs?details=1&stdout=1&timestamps=1&tail=5&follow=1&since=12.5"
            ),
            state: swarm.state,
            node: swarm.node,
            seed: DockerSeed(id: "a", time: .zero)
        )
        guard case .logs(let request) = answer else {
            Issue.record("\(answer)")
            return
        }
        #expect(request.follows && request.hasOutput && !request.hasErrors && request.tail == 5)
        #expect(request.since == Timestamp(nanoseconds: 12_500_000_000))
        let origin = LogLine.Origin(
            node: try #require(NodeID("i1xiopqqg1tgfgs0b9iv8atz9")),
            service: try #require(ServiceID("ntcyithnvzi4fka9q1buqy1x0")),
            task: try #require(TaskID("xhw4cs6geky9vny12d7evtx28"))
        )
        let time = try #require(RFC3339.nanoseconds("2026-11-23T08:25:35.972182235Z"))
        let line = LogLine(
            .output,
            Array("out 4\n".utf8),
            time: Timestamp(nanoseconds: time),
            origin: origin
        )
        // As dockerd sent it.
        let recorded =
            "AQAAAAAAAMEyMDI2LTExLTIzVDA4OjI1OjM1Ljk3MjE4MjIzNVogY29tLmRvY2tlci5zd2FybS5ub2RlLmlk"
            + "PWkxeGlvcHFxZzF0Z2ZnczBiOWl2OGF0ejksY29tLmRvY2tlci5zd2FybS5zZXJ2aWNlLmlkPW50Y3lpdGhu"
            + "dnppNGZrYTlxMWJ1cXkxeDAsY29tLmRvY2tlci5zd2FybS50YXNrLmlkPXhodzRjczZnZWt5OXZueTEyZDdl"
            + "dnR4Mjggb3V0IDQK"
        #expect(Base64.encode(line.bytes(for: request)) == recorded)
        #expect(
            try swarm.send("GET", "/services/a/logs").json?["message"]
                == "Bad parameters: you must choose at least one stream"
        )
        #expect(
            try swarm.send("GET", "/services/a/logs?stdout=1&tail=abc").json?["message"]
                == "tail value must be a positive integer or \"all\""
        )
    }
}

extension LogLine {
    fileprivate func bytes(for request: LogRequest) -> [UInt8] {
        var bytes: [UInt8] = []
        write(for: request, to: &bytes)
        return bytes
    }
}
