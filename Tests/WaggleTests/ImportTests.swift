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
