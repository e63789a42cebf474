import DockerWire
import Foundation
import InProcess
import JSONWire
import ModelSwarm
import SimulatedEngine
import SwarmCore
import Testing

/// Checks `fixtures/docker/fields.txt`, which says what becomes of each field of a spec.
@Suite("No field of a service or a network is dropped silently")
struct FieldTests {
    private struct Row {
        /// Each as `PARENT.MEMBER`.
        let fields: [String]
        let outcome: String
        let text: String
        let sample: String
        let isOfNetwork: Bool
    }

    private static let root = URL(filePath: #filePath).appending(path: "../../..").standardized

    private func rows(_ outcome: String? = nil) throws -> [Row] {
        let file = Self.root.appending(path: "fixtures/docker/fields.txt")
        var isOfNetwork = false
        var rows: [Row] = []
        for line in try String(contentsOf: file, encoding: .utf8).split(separator: "\n") {
            if line == "# Networks" { isOfNetwork = true }
            if line.hasPrefix("#") { continue }
            let cells = line.components(separatedBy: " | ") + [""]
            rows.append(
                Row(
                    fields: cells[0].components(separatedBy: " "),
                    outcome: cells[1],
                    text: cells[2],
                    sample: cells[3],
                    isOfNetwork: isOfNetwork
                )
            )
        }
        return rows.filter { outcome == nil || $0.outcome == outcome }
    }

    /// Creates a service or a network with the row's sample, in a new swarm.
    private func create(_ row: Row) throws -> (reply: DockerReply, state: ClusterState) {
        var swarm = try ModelSwarm(nodes: ["one"], start: Timestamp(nanoseconds: 1 << 60))
        func post(_ path: String, _ body: JSONValue) throws -> DockerReply {
            let request = try DockerRequest(
                method: "POST",
                path: [path, "create"],
                contentType: "application/json",
                body: body.bytes
            )
            return try swarm.reply(to: request)
        }
        try swarm.run(seconds: 1)
        let config = try post("configs", ["Name": "c", "Data": "YQ=="]).json?["ID"]?.stringValue
        let sample = row.sample.replacing("CONFIG", with: config ?? "")
        var body = try JSONValue(parsing: "{\(sample)}")
        body["Name"] = "a"
        if row.isOfNetwork {
            body["Driver"] = body["Driver"] ?? "overlay"
        } else {
            _ = try post("networks", ["Name": "back", "Driver": "overlay"])
            var task = body["T"] ?? [:]
            task["ContainerSpec"] = body["C"] ?? [:]
            task["ContainerSpec"]?["Image"] = body["C"]?["Image"] ?? "box:1"
            (body["T"], body["C"], body["TaskTemplate"]) = (nil, nil, task)
        }
        let reply = try post(row.isOfNetwork ? "networks" : "services", body)
        return (reply, swarm.state)
    }

    @Test("every field is listed", arguments: [false, true])
    func complete(isOfNetwork: Bool) throws {
        let objects = isOfNetwork ? SpecWarnings.networkMembers : SpecWarnings.serviceMembers
        let fields = objects.flatMap { parent, members in
            members.components(separatedBy: " ")
                .filter {
                    objects[$0] == nil || ($0 == "Mode" && parent != "")
                        || parent == "CredentialSpec"
                }
                .map { "\(parent).\($0)" }
        }
        let listed = try rows().filter { $0.isOfNetwork == isOfNetwork }.flatMap(\.fields)
        #expect(Set(fields).symmetricDifference(listed) == [])
        #expect(try Set(rows().map(\.outcome)) == ["engine", "test", "refused", "warned"])
    }

    @Test("fields of the container reach the engine, and without them it gets something else")
    func engine() async throws {
        try await withAgent({ $0.images.insert("box:2") }) { _, engine, managers in
            func request(for row: Row, slot: UInt64) async throws -> String {
                let (reply, state) = try create(row)
                #expect(reply.status == 201 && reply.json?["Warnings"] == .null, "\(reply)")
                var task = SwarmTask.web(slot)
                var template = task.template.value
                template.spec = try #require(state.allServices.first).spec.task
                task.template = Shared(template)
                managers.add([task])
                let name = "web.\(slot).\(task.id)"
                try await engine.wait { $0.find(name) != nil }
                return engine.with { $0.find(name)?.body.description ?? "" }
            }
            let empty = Row(fields: [], outcome: "", text: "", sample: "", isOfNetwork: false)
            let plain = try await request(for: empty, slot: 1)
            for (index, row) in try rows("engine").enumerated() {
                let body = try await request(for: row, slot: UInt64(index) + 2)
                #expect(body.contains(row.text) && !plain.contains(row.text), "\(row) \(body)")
            }
        }
    }

    @Test("the tests that observe the other effects exist")
    func observed() throws {
        let tests = Self.root.appending(path: "Tests")
        let files = try FileManager.default.subpathsOfDirectory(atPath: tests.path)
        for row in try rows("test") {
            let names = row.text.components(separatedBy: "/")
            let sources = try files.filter { $0.hasSuffix("/\(names[0]).swift") }.map {
                try String(contentsOf: tests.appending(path: $0), encoding: .utf8)
            }
            #expect(sources.contains { $0.contains("func \(names[1])(") }, "\(row)")
        }
    }

    @Test("a refusal names the option")
    func refused() throws {
        for row in try rows("refused") {
            let reply = try create(row).reply
            let message = reply.json?["message"]?.stringValue ?? ""
            #expect(reply.status >= 400 && message.contains(row.text), "\(row) \(reply)")
        }
    }

    @Test("a field without an effect is accepted with a warning")
    func warned() throws {
        for row in try rows("warned") {
            let reply = try create(row).reply
            let warning = reply.json?[row.isOfNetwork ? "Warning" : "Warnings"]?.description ?? ""
            #expect(reply.status == 201 && warning.contains(row.text), "\(row) \(reply)")
        }
    }

    @Test("a field that a later API adds is reported")
    func unknown() throws {
        let sample = #""C":{"Mounts":[{"Type":"volume","Target":"/a","ImageOptions":{"A":1}}]}"#
        let row = Row(fields: [], outcome: "", text: "", sample: sample, isOfNetwork: false)
        let warnings = try create(row).reply.json?["Warnings"]
        #expect(warnings == ["Mounts.ImageOptions is not known and was ignored"])
    }
}
