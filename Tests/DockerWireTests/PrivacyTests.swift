import Base
import DockerWire
import JSONWire
import ModelSwarm
import Testing

@testable import SwarmCore

@Suite("What stays private by default")
struct PrivacyTests {
    private static let marker = "sesame4711"

    /// The document once for each of its texts, with the marker added to that one.
    private static func planted(
        in value: JSONValue,
        at path: String = ""
    ) -> [(path: String, document: JSONValue)] {
        switch value {
        case .string(let text): [(path, .string(text + marker))]
        case .array(let elements):
            elements.indices.flatMap { place in
                planted(in: elements[place], at: path).map { path, part in
                    (path, .array(elements[..<place] + [part] + elements[(place + 1)...]))
                }
            }
        case .object(let members):
            members.flatMap { member in
                planted(in: member.value, at: "\(path).\(member.key)").map { path, part in
                    var whole = value
                    whole[member.key] = part
                    return (path, whole)
                }
            }
        default: []
        }
    }

    @Test(
        "no text of a spec but names, images and mount paths reaches a plan, an event, the page or the log"
    )
    func texts() throws {
        var full = try Recordings.document("service-full")
        full["TaskTemplate"]?["Placement"]?["Constraints"] = ["node.labels.zone!=west"]
        full["Mode"] = ["Replicated": ["Replicas": 1]]
        full["UpdateConfig"]?["Monitor"] = 1
        full["UpdateConfig"]?["FailureAction"] = "continue"
        full["Labels"] = ["svc": "1", "db.Name": "x"]
        full["TaskTemplate"]?["ContainerSpec"]?["Mounts"] = [
            [
                "Type": "volume", "Source": "v", "Target": "/v",
                "VolumeOptions": [
                    "Labels": ["Target": "x"],
                    "DriverConfig": ["Name": "local", "Options": ["o": "password=x"]],
                ],
            ]
        ]

        var (tried, shown) = (0, Set<String>())
        for (path, document) in Self.planted(in: full) where path != ".Name" {
            var swarm = try testSwarm(nodes: ["a"])
            try swarm.deploy(full)
            let before = swarm.state
            try swarm.deploy(document)
            guard let spec = swarm.state.service(named: "full")?.spec,
                spec != before.service(named: "full")?.spec
            else { continue }
            tried += 1
            let plan = PlanReport(before: before, after: swarm.state, at: .zero).json(refused: [])
            try swarm.run(seconds: 1)
            // An engine quotes what it was given, except labels and placement.
            let field = path.split(separator: ".").reduce(Optional(document)) {
                ($0?.arrayValue?.first ?? $0)?[String($1)]
            }
            let text = (field?.arrayValue ?? [field ?? .null]).compactMap(\.stringValue).first {
                $0.contains(Self.marker)
            }
            if let task = swarm.live("full").first(where: { $0.template.value.spec == spec.task }),
                let node = task.node,
                !path.contains("Labels"), !path.contains("Placement")
            {
                _ = try swarm.propose([
                    .report(
                        task.id,
                        node,
                        TaskStatus(state: .failed, error: "cannot use \(text ?? "")")
                    )
                ])
            }
            let changes = swarm.changes(after: before.applied)
            let events = changes.compactMap { PageEvent($0, in: swarm.state, at: .zero) }
            let overview = SwarmOverview(swarm.state, swarm.node)
            let outputs = [
                "\(plan)", "\(overview.json(events: events))",
                "\(overview.details(ofService: "full", events: events, at: .zero))",
                "\(changes.compactMap { $0.logLine(in: swarm.state) })",
            ]
            if outputs.contains(where: { $0.contains(Self.marker) }) {
                shown.insert(String(path.split(separator: ".").last ?? ""))
            }
        }
        #expect(
            tried > 20 && shown.contains("Image")
                && shown.isSubset(of: ["Image", "Name", "Source", "Target"]),
            "\(tried) \(shown)"
        )
    }

    @Test(
        "a new overlay is encrypted unless it or the manager says no, and then has no such option",
        arguments: [
            (true, nil, "true"), (true, "", ""), (true, "false", nil), (true, "No", nil),
            (true, "0", nil),
            (false, nil, nil), (false, "true", "true"),
        ] as [(Bool, String?, String?)]
    )
    func option(isDefault: Bool, given: String?, stored: String?) throws {
        var swarm = try testSwarm()
        swarm.node.encryption.isDefault = isDefault
        var body: JSONValue = ["Name": "vault", "Driver": "overlay"]
        body["Options"] = given.map { ["encrypted": .string($0)] }
        #expect(try swarm.send("POST", "/networks/create", body).json?["Warning"] == "")
        #expect(swarm.state.network(named: "vault")?.spec.driver?.options["encrypted"] == stored)
    }

    @Test(
        "only a connected node that says that it cannot encrypt refuses the first encrypted network"
    )
    func first() throws {
        var swarm = try testSwarm()
        swarm.node.encryption.isDefault = true
        func create(_ name: JSONValue, _ swarm: inout ModelSwarm) throws -> String {
            try swarm.send("POST", "/networks/create", ["Name": name, "Driver": "overlay"]).json?[
                "message"
            ]?.stringValue ?? ""
        }
        try swarm.describe("node-b") { $0.wireGuardProblem = "install wireguard-tools" }
        let refusal = try create("a", &swarm)
        #expect(
            ["node-b", "wireguard-tools", "encrypted=false"].allSatisfy(refusal.contains),
            "\(refusal)"
        )
        try swarm.describe("node-b") { $0.wireGuardProblem = nil }
        #expect(try create("a", &swarm) == "")
        try swarm.describe("node-b") { $0.wireGuardProblem = "install wireguard-tools" }
        #expect(try create("b", &swarm) == "" && swarm.state.problems.map(\.kind) == [.encryption])
    }

    private func project(
        _ image: String,
        in swarm: borrowing ModelSwarm,
        _ labels: [String: String] = [:]
    ) throws -> JSONValue {
        var body = serviceBody("shop_web", image: image)
        body["Labels"] = [
            "com.docker.stack.namespace": "shop",
            "waggle.project.node": .string("\(try swarm.id("node-a"))"),
        ]
        for (key, value) in labels { body["Labels"]?[key] = .string(value) }
        return body
    }

    @Test("a deploy drops a stored login without replacing a task, and no rollback brings it back")
    func logout() throws {
        var swarm = try testSwarm()
        let login = Base64.encode(Array(#"{"password":"1"}"#.utf8))
        _ = try swarm.send(
            "POST",
            "/services/create",
            project("a.test/web:1", in: swarm),
            auth: login
        )
        try swarm.run(seconds: 90)
        try swarm.deploy(project("a.test/web:2", in: swarm))
        try swarm.run(seconds: 90)
        let tasks = swarm.live("shop_web").map(\.id)
        #expect(swarm.state.service(named: "shop_web")?.spec.task.container?.registryAuth == login)
        try swarm.deploy(project("a.test/web:2", in: swarm, [ServiceLabel.dropsLogin: "true"]))
        try swarm.run(seconds: 30)
        let spec = try #require(swarm.state.service(named: "shop_web")).spec
        #expect(
            spec.task.container?.registryAuth == nil
                && spec.annotations.labels[ServiceLabel.dropsLogin] == nil
        )
        #expect(swarm.live("shop_web").map(\.id) == tasks)
        try swarm.deploy(project("a.test/web:2", in: swarm), query: "&rollback=previous")
        let container = swarm.state.service(named: "shop_web")?.spec.task.container
        #expect(container?.image == "a.test/web:1" && container?.registryAuth == nil)
    }

    @Test(
        "a private image is kept like a local build, and refused for a node of another architecture",
        arguments: [
            ("login", "arm64", true, true), ("login", "amd64", true, false),
            ("unknown", "arm64", true, false), ("open", "arm64", false, false),
        ]
    )
    func privateImage(access: String, architecture: String, isKept: Bool, isRefused: Bool) throws {
        var swarm = try testSwarm()
        try swarm.describe("node-b") { $0.platform?.architecture = architecture }
        var image = ManagerImage(.registry)
        image.pulledBuilds = [try testBuild("a")]
        swarm.node.image = image
        let before = swarm.state
        try swarm.deploy(
            project(
                "a.test/web:1@sha256:" + String(repeating: "b", count: 64),
                in: swarm,
                [ServiceLabel.projectAccess: access]
            )
        )
        let check = DeployCheck(
            before: before,
            after: swarm.state,
            on: try swarm.id("node-a"),
            takesOver: false,
            acceptsDifference: false,
            at: .zero
        )
        #expect(
            check.findings([:]).refusals.contains { $0.contains("--with-registry-auth") }
                == isRefused
        )
        #expect(ImageDemand(swarm.state).builds.isEmpty != isKept)
    }
}
