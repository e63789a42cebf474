import Node
import JSONWire
import Testing
import waggle

@Suite("Specs of a swarm that are taken over")
struct ImportTests {
    private static func lists() throws -> [SwarmSpecs.Kind: JSONValue] {
        [
            .networks: try JSONValue(
                parsing: #"""
                    [{"Name":"bridge","Id":"b","Scope":"local"},
                    {"Name":"ingress","Id":"i","Scope":"swarm","Ingress":true},
                    {"Name":"front","Id":"f","Scope":"swarm","Driver":"overlay","Attachable":true,
                    "Ingress":false,"Created":"2026","Containers":null,"Labels":{"a":"b"},
                    "Options":{"com.docker.network.driver.overlay.vxlanid_list":"4097","x":"y"},
                    "IPAM":{"Driver":"default","Config":[{"Subnet":"10.5.0.0/24"}]}}]
                    """#
            ),
            .secrets: [["ID": "s1", "Spec": ["Name": "key", "Labels": [:]]]],
            .configs: [["ID": "c1", "Spec": ["Name": "conf", "Data": "YQ=="]]],
            .services: try JSONValue(
                parsing: #"""
                    [{"ID":"w","Version":{"Index":7},"Spec":{"Name":"web","TaskTemplate":{
                    "Networks":[{"Target":"f","Aliases":["www"]}],"ContainerSpec":{"Image":"a",
                    "Secrets":[{"SecretID":"s1","SecretName":"key"}],
                    "Configs":[{"ConfigID":"c1","ConfigName":"conf"}]}}}}]
                    """#
            ),
        ]
    }

    @Test("the file has what requests need, and names instead of ids")
    func saved() throws {
        let specs = try SwarmSpecs(file: SwarmSpecs(Self.lists()).json)
        #expect(specs[.networks].map { $0["Name"] } == ["front"])
        let network = try #require(specs[.networks].first)
        #expect(network["Options"] == ["x": "y"] && network["Created"] == nil)
        #expect(network["IPAM"]?["Config"] == [["Subnet": "10.5.0.0/24"]])
        #expect(specs[.configs] == [["Name": "conf", "Data": "YQ=="]])
        let task = specs[.services].first?["TaskTemplate"]
        #expect(task?["Networks"] == [["Target": "front", "Aliases": ["www"]]])
    }

    @Test("a service gets the new ids of its secrets and configs")
    func ids() throws {
        let specs = try SwarmSpecs(Self.lists())
        let spec = try #require(specs[.services].first)
        let service = SwarmSpecs.service(spec, [.secrets: ["key": "s9"], .configs: ["conf": "c9"]])
        let container = service["TaskTemplate"]?["ContainerSpec"]
        #expect(container?["Secrets"] == [["SecretID": "s9", "SecretName": "key"]])
        #expect(container?["Configs"] == [["ConfigID": "c9", "ConfigName": "conf"]])
        #expect(container?["Image"] == "a")
    }

    @Test(
        "another file is refused with the reason",
        arguments: [
            ("[]", "no version"), (#"{"version":2}"#, "version 2"),
            (#"{"version":1}"#, "networks is not a list"),
            (
                #"{"version":1,"networks":[{}],"secrets":[],"configs":[],"services":[]}"#,
                "one of networks has no name"
            ),
        ]
    )
    func other(text: String, reason: String) throws {
        let value = try JSONValue(parsing: text)
        let fault = #expect(throws: SwarmSpecs.Fault.self) { _ = try SwarmSpecs(file: value) }
        #expect(fault.map { "\($0)".contains(reason) } == true)
    }
}

@Suite("Where the tasks of Docker's swarm were")
struct ImportHistoryTests {
    /// Each task as `ID SLOT NODE STATE SECONDS`; those that are `ready` have a container too.
    private func history(
        _ tasks: [String],
        mode: String = "Replicated",
        replicas: Int = 9
    ) -> [String] {
        let spec: JSONValue = [
            "Name": "db", "Mode": .object([JSONMember(mode, ["Replicas": .integer(replicas)])]),
            "TaskTemplate": ["ContainerSpec": ["Mounts": [["Source": "data", "Type": "volume"]]]],
        ]
        let shown = tasks.map { line -> JSONValue in
            let words = line.split(separator: " ").map { JSONValue.string(String($0)) }
            return [
                "ID": words[0], "ServiceID": "s", "Slot": words[1], "NodeID": words[2],
                "DesiredState": words[3] == "running" ? "running" : "shutdown",
                "Status": ["State": words[3], "ContainerStatus": ["ContainerID": "c"]],
                "CreatedAt": .string("2026-01-01T00:00:\(words[4].stringValue ?? "")Z"),
            ]
        }
        let saved = SavedSwarm(
            [.services: [["ID": "s", "Spec": spec]]],
            swarm: [:],
            info: [:],
            nodes: [],
            tasks: .array(shown)
        )
        return (saved.json["history"]?["db"]?["Tasks"]?.arrayValue ?? []).map { task in
            ["NodeID", "State"].compactMap { task[$0]?.stringValue }.joined(separator: " ")
        }
    }

    @Test("it is the node on which a slot runs, or last ran")
    func places() {
        #expect(history(["a 1 n1 running 01", "b 1 n2 ready 02"]) == ["n1"])
        #expect(
            history(["a 1 n1 failed 01.15", "b 1 n2 shutdown 01.1", "c 1 n3 ready 02"]) == ["n1"]
        )
        #expect(
            history(["a 1 n1 shutdown 01", "b 1 n2 complete 01.5", "c 2 n3 rejected 01"]) == [
                "n2 complete"
            ]
        )
        #expect(
            history(["a 0 n1 running 01", "b 0 n2 failed 01"], mode: "Global") == ["n2 failed"]
        )
    }

    @Test("after a scale-down, a dead slot does not take the place of a live one")
    func scaledDown() {
        #expect(history(["a 1 n1 shutdown 01", "b 3 n3 running 01"], replicas: 1) == ["n3"])
    }

    @Test("the stored record of a move opens")
    func record() throws {
        let folder =
            "/" + #filePath.split(separator: "/").dropLast(3).joined(separator: "/")
            + "/fixtures/state/18"
        let progress = try #require(try MoveRecord(in: folder)).progress
        #expect(progress.phase == .switching && progress.facts["data db"] == "node2")
    }
}
