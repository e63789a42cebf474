import JSONWire
import Testing

@Suite("JSON of other programs")
struct TolerantTests {
    private func object(_ text: String) throws -> TolerantObject {
        try TolerantObject(JSONValue(parsing: text, limits: .request))
    }

    @Test("keys match in any case, and the exact one wins")
    func keys() throws {
        let object = try object(#"{"NAME":"a","name":"b","iMage":"c","Unknown":[{}]}"#)
        #expect(try object.string("name") == "b")
        #expect(try object.string("Name") == "b")
        #expect(try object.string("Image") == "c")
        #expect(try object.string("Tag") == nil)
    }

    @Test("null is an absent value, also for lists, maps and the document")
    func null() throws {
        let object = try object(#"{"A":null,"L":{"x":null,"y":"z"}}"#)
        #expect(try object.string("A") == nil)
        #expect(try object.strings("A") == [])
        #expect(try object.object("A").map { $0.members } == nil)
        #expect(try object.texts("L").map { "\($0)=\($1)" } == ["x=", "y=z"])
        #expect(try TolerantObject(.null).members.isEmpty)
    }

    @Test("the last of several members with one key counts, also in large objects")
    func duplicates() throws {
        #expect(try object(#"{"a":1,"b":2,"a":3}"#).members.map(\.value) == [3, 2])
        let many = (0..<40).map { "\"k\($0 % 20)\":\($0)" }.joined(separator: ",")
        let object = try object("{\(many)}")
        #expect(object.members.map(\.key) == (0..<20).map { "k\($0)" })
        #expect(object.members.map(\.value) == (20..<40).map { .integer($0) })
    }

    @Test("a value of the wrong type names its path")
    func wrongTypes() throws {
        let inner = try object(#"{"a":{"b":[{"c":1.0}],"d":-1,"e":[1],"f":"*"}}"#).object("a")
        let object = try #require(inner)
        #expect(
            throws: FieldError(
                path: "a.b[0].c",
                .wrong(found: "1.0", allowed: "an integer from 0 to 255")
            )
        ) { try object.objects("b")[0].integer("c", as: UInt8.self) }
        #expect(throws: FieldError.self) { try object.integer("d", as: UInt64.self) }
        #expect(throws: FieldError.self) { try object.strings("e") }
        #expect(throws: FieldError.self) { try object.bytes("f") }
        #expect(throws: FieldError.self) { try object.object("d") }
        #expect(try object.integer("d", as: Int64.self) == -1)
    }

    @Test("depth, size and number of values are bounded")
    func limits() {
        let deep = String(repeating: "[", count: 33) + String(repeating: "]", count: 33)
        #expect(throws: JSONError.self) { try object(deep) }
        #expect(throws: JSONError.self) {
            try JSONValue(
                parsing: [UInt8](repeating: 0x20, count: JSONLimits.request.bytesMax + 1),
                limits: .request
            )
        }
        let many = "[" + String(repeating: "0,", count: 200_000) + "0]"
        #expect(throws: JSONError.self) { try JSONValue(parsing: many, limits: .request) }
    }
}

@Suite("Texts in JSON: times and bytes")
struct TextTests {
    @Test(
        "a time is written with the digits that it needs, and read again",
        arguments: [
            (0, "1970-01-01T00:00:00Z"), (1, "1970-01-01T00:00:00.000000001Z"),
            (1_795_422_474_120_000_000, "2026-11-23T08:27:54.12Z"),
            (951_782_400_000_000_000, "2000-02-29T00:00:00Z"),
            (-1, "1969-12-31T23:59:59.999999999Z"),
            (4_107_542_399_000_000_000, "2100-02-28T23:59:59Z"),
        ] as [(Int64, String)]
    )
    func times(nanoseconds: Int64, text: String) {
        #expect(RFC3339.text(nanoseconds: nanoseconds) == text)
        #expect(RFC3339.nanoseconds(text) == nanoseconds)
    }

    @Test("a time with an offset is converted, and one for logs has nine decimal places")
    func offsets() {
        #expect(RFC3339.nanoseconds("1970-01-01T02:00:00.5+02:00") == 500_000_000)
        #expect(RFC3339.nanoseconds("1969-12-31t22:30:00-01:30") == 0)
        #expect(RFC3339.text(nanoseconds: 0, isFixed: true) == "1970-01-01T00:00:00.000000000Z")
    }

    @Test(
        "what is no time is refused",
        arguments: [
            "", "1970-01-01", "1970-01-01T00:00:00", "1970-13-01T00:00:00Z",
            "1970-01-01T00:00:00.Z",
            "1970-01-01T24:00:00Z", "9999-01-01T00:00:00Z", "1970-01-01T00:00:00Zx",
        ]
    )
    func noTimes(text: String) { #expect(RFC3339.nanoseconds(text) == nil) }

    @Test(
        "bytes are written in base64 and read again",
        arguments: [
            ("", ""), ("f", "Zg=="), ("fo", "Zm8="), ("foo", "Zm9v"), ("foob", "Zm9vYg=="),
            ("fooba", "Zm9vYmE="), ("foobar", "Zm9vYmFy"),
        ]
    )
    func base64(text: String, encoded: String) {
        #expect(Base64.encode(Array(text.utf8)) == encoded)
        #expect(Base64.decode(encoded) == Array(text.utf8))
        #expect(Base64.decode(String(encoded.filter { $0 != "=" })) == Array(text.utf8))
    }

    @Test("both alphabets are read, and nothing else", arguments: ["+/+/", "-_-_"])
    func alphabets(text: String) { #expect(Base64.decode(text) == [0xfb, 0xff, 0xbf]) }

    @Test("broken base64 is refused", arguments: ["A", "A===", "Zg=", "Zg==Zg==", "Z g=", "Zm9v="])
    func broken(text: String) { #expect(Base64.decode(text) == nil) }
}
