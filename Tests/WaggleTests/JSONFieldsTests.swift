@testable import waggle
import JSONWire
import Testing

@Suite("Declared fields of a document")
struct JSONFieldsTests {
    private struct Port: JSONFields, Equatable { let number: Int }
    private struct Service: JSONFields {
        let json: JSONValue
        let id: String
        let labels: [String: String]
        let ports: [Port]
        let limit: Int?
        let first: Port?
    }

    @Test("keys match in any case, and unknown fields are kept")
    func read() {
        let json: JSONValue = [
            "ID": "a", "Labels": ["K": "1", "k": "2"], "Ports": [["Number": 80]], "Limit": 0,
            "New": true,
        ]
        let service: Service = json.fields()
        #expect(
            service.id == "a" && service.labels == ["K": "1", "k": "2"] && service.json == json
        )
        #expect(service.ports == [Port(number: 80)] && service.limit == 0 && service.first == nil)
    }

    @Test(
        "a field of another type leaves the others readable",
        arguments: [JSONValue.null, 1, "x", true]
    )
    func other(value: JSONValue) {
        let service = Service(reading: ["Labels": value, "Ports": value, "Id": "a", "First": .null])
        #expect(
            service.id == "a" && service.labels == [:] && service.ports == []
                && service.first == nil
        )
        #expect(Service(reading: value).id == "")
    }
}
