import DockerWire
import JSONWire
import ModelSwarm
import Testing

@Suite("Requests for an engine with an older API")
struct OlderEngineTests {
    private static func translate(
        _ path: String,
        _ body: JSONValue = .null,
        query: [(name: String, value: String)] = [],
        client: String = "v1.51",
        engine: UInt32 = 41
    ) throws -> OlderEngineRequest? {
        let request = try DockerRequest(
            method: "POST",
            path: [client] + path.split(separator: "/").map { String($0) },
            query: query,
            body: body.bytes
        )
        return try OlderEngineRequest(request, engine: DockerVersion(major: 1, minor: engine))
    }

    private static let twoNetworks: JSONValue = [
        "HostConfig": ["NetworkMode": "front"],
        "NetworkingConfig": [
            "EndpointsConfig": [
                "back": ["Aliases": ["db"]], "front": ["MacAddress": "02:00:00:00:00:01"],
            ]
        ],
    ]

    @Test("a container is created on its first network and connected to the others")
    func networks() throws {
        let older = try #require(try Self.translate("containers/create", Self.twoNetworks))
        let body = try JSONValue(parsing: older.request.body)
        #expect(body["NetworkingConfig"]?["EndpointsConfig"]?.objectValue?.map(\.key) == ["front"])
        #expect(body["MacAddress"] == "02:00:00:00:00:01")
        #expect(older.connections == [JSONMember("back", ["Aliases": ["db"]])])
    }

    @Test("nothing changes if the engine is as new as the client")
    func unchanged() throws {
        #expect(try Self.translate("containers/create", Self.twoNetworks, engine: 44) == nil)
        #expect(try Self.translate("containers/create", Self.twoNetworks, client: "v1.41") == nil)
        #expect(try Self.translate("volumes/prune", client: "v1.41") == nil)
    }

    @Test(
        "a prune removes named volumes only with --all",
        arguments: [
            ("", #"{"label":{"com.docker.volume.anonymous":true}}"#),
            (#"{"all":{"true":true},"label!":{"keep":true}}"#, #"{"label!":{"keep":true}}"#),
        ]
    )
    func volumes(filters: String, sent: String) throws {
        let older = try Self.translate("volumes/prune", query: [("filters", filters)])
        #expect(older?.request.query.map(\.value) == [sent])
    }

    @Test("an option that the engine would ignore is refused, with both versions")
    func refusal() throws {
        let body: JSONValue = ["HostConfig": ["Mounts": [["VolumeOptions": ["Subpath": "a"]]]]]
        let fault = #expect(throws: DockerFault.self) {
            try Self.translate("containers/create", body)
        }
        #expect(fault?.message.hasPrefix("volume-subpath requires API version 1.45, but") == true)
        #expect(try Self.translate("containers/create", body, engine: 45) == nil)
    }
}
