import Base
import Configuration
import Foundation
import Testing

@testable import Daemon

/// Zone files in the configuration, and the configuration check.
@Suite("Configuration: zone files")
struct ZoneFileTests {
    private static let bind = """
        $TTL 604800
        @    IN SOA ns1.x.example. root.x.example. ( 2 604800 86400 2419200 604800 )
        www  IN A   10.0.0.4
        """

    @Test("a reload skips a file unless it or one that it includes has changed, by however little")
    func unchanged() throws {
        let folder = FileManager.default.temporaryDirectory
            .appending(path: "waggle-zones-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        try Data("$INCLUDE part\n".utf8).write(to: folder.appending(path: "main"))
        var files = ZoneFiles()
        for (host, hasChanged) in [(1, true), (1, false), (2, true), (2, false)] {
            try Data("a.example. 60 A 10.0.0.\(host)\n".utf8).write(
                to: folder.appending(path: "part")
            )
            files = try ZoneFiles([.init(path: folder.path + "/main")], after: files)
            #expect(files.hasChanged == hasChanged)
        }
    }

    /// Checks a configuration in a directory with these files; returns the error, or nil if there
    /// is none.
    private func fault(_ configuration: String, _ files: [String: String] = [:]) throws -> String? {
        let folder = FileManager.default.temporaryDirectory
            .appending(path: "waggle-zones-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        for (name, text) in files {
            try Data(text.utf8).write(to: folder.appending(path: name))
        }
        let loaded = try Configuration.load(
            file: folder.path + "/waggle.json",
            flags: .init(),
            surroundings: .init(environment: [:], isRoot: true, hostName: "h"),
            readFile: { _ in Array(configuration.utf8) }
        )
        do {
            let warnings = try loaded.check()
            return warnings.isEmpty
                ? nil : warnings.joined(separator: "\n").replacing(folder.path + "/", with: "")
        } catch {
            return "\(error)".replacing(folder.path + "/", with: "")
        }
    }

    @Test("a zone file can be configured with its zone")
    func named() throws {
        let named = #"{"dns": {"zoneFiles": [{"zone": "x.example", "file": "db.x.example"}]}}"#
        #expect(try fault(named, ["db.x.example": Self.bind]) == nil)
        let plain = #"{"dns": {"zoneFiles": ["db.x.example"]}}"#
        let refused = try #require(try fault(plain, ["db.x.example": Self.bind]))
        #expect(refused.hasPrefix("dns.zoneFiles: db.x.example:2: @ is relative"))
        #expect(refused.contains(#"{"zone": "x.example", "file": PATH}"#))
        // The output of a failed export.
        let empty = try #require(try fault(named, ["db.x.example": "; nothing\n"]))
        #expect(empty.contains("db.x.example:1: no record of the zone x.example is here"))
        #expect(try fault(plain, ["db.x.example": ""])?.contains("is empty") == true)
        #expect(try fault(plain, ["db.x.example": "; nothing\n"]) == nil)
    }

    @Test("a name that ends in its origin without a final dot causes a warning, and stays relative")
    func dots() throws {
        let named = #"{"dns": {"zoneFiles": {"zone": "x.example", "file": "db"}}}"#
        let text = """
            mail.x.example A 10.0.0.1
            @ MX 10 mail.x.example
            @ TXT mail.x.example
            a CNAME mail.x.example.
            """
        let warnings = try fault(named, ["db": text])?.split(separator: "\n") ?? []
        let wanted =
            "dns.zoneFiles: db:1: mail.x.example has no last dot and so means "
            + "mail.x.example.x.example; write mail.x.example."
        #expect(warnings.first.map { String($0) } == wanted)
        #expect(warnings.count == 2 && warnings[1].hasPrefix("dns.zoneFiles: db:2: "))
    }

    @Test("a check finds the first error in files and endpoints")
    func check() throws {
        #expect(try fault("{}") == nil)
        #expect(try fault(#"{"dns": {"zoneFiles": ["none"]}}"#)?.contains("none") == true)
        let endpoints = """
            { "endpoints": [{ "network": "n", "name": "a", "ip": "10.0.0.1", "sandbox": "nobody" }] }
            """
        #expect(try fault(endpoints)?.contains("there is no sandbox nobody") == true)
        let including = ["a": "$INCLUDE b x.example.", "b": "www A 10.0.0.4", "c": "$INCLUDE d"]
        #expect(try fault(#"{"dns": {"zoneFiles": "a"}}"#, including) == nil)
        #expect(
            try fault(#"{"dns": {"zoneFiles": "c"}}"#, including)?
                .hasPrefix("dns.zoneFiles: c:1: d cannot be included") == true
        )
    }

    @Test(
        "an element must be a path, or a zone with its file",
        arguments: [
            (#"[5]"#, "dns.zoneFiles[0]: found 5; expected the path of a file, or {"),
            (#"[{"zone": "x"}]"#, "dns.zoneFiles[0].file: missing"),
            (#"[{"file": "x"}]"#, "dns.zoneFiles[0].zone: missing"),
            (
                #"[{"zone": ".", "file": "x"}]"#,
                #"dns.zoneFiles[0].zone: found "."; expected the"#
            ),
            (#"["x", {"zone": "x", "file": "x", "ttl": 5}]"#, "dns.zoneFiles[1].ttl: unknown key"),
            (#"["x", "x"]"#, #"dns.zoneFiles[1]: found "x" again"#),
        ]
    )
    func refused(list: String, message: String) {
        #expect {
            try fault(#"{"dns": {"zoneFiles": \#(list)}}"#)
        } throws: { "\($0)".contains(message) }
    }
}
