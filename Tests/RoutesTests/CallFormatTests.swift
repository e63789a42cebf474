@testable import Transfers
import Foundation
import Node
import OpenSSL
import SwarmCore
import Testing

@testable import Routes

@Suite("Calls between nodes, as earlier versions make them")
struct CallFormatTests {
    private let types: [Substring: any Codable.Type] = [
        "move-request": MoveEnd.Request.self, "move-reply": MoveEnd.Reply.self,
        "volume-survey": VolumeSurveyor.Survey.self, "volume-sighting": VolumeSighting.self,
        "image-order": ImageCall.Order.self, "image-stock": ImageCourier.Stock.self,
        "task-head": TaskCall.Head.self, "question": LocalResolvers.Question.self,
        "explained": LocalResolvers.Explained.self, "doctor-ready": NodeExaminer.Ready.self,
        "doctor-order": NodeExaminer.Order.self, "examination": Examination.self,
        "inspection": DataInspection.self, "inspection-answer": DataInspection.Answer.self,
        "reset": VolumeReset.Question.self, "reset-answer": VolumeReset.Answer.self,
        "sweep-copy": VolumeSweep.Copy.self, "project-request": ProjectRequest.self,
    ]

    private func sorted(_ json: [UInt8]) throws -> String {
        let object = try JSONSerialization.jsonObject(with: Data(json))
        let data = try JSONSerialization.data(withJSONObject: object, options: .sortedKeys)
        return String(decoding: data, as: UTF8.self)
    }

    @Test("each message is read, and written again without a change")
    func messages() throws {
        let file = URL(filePath: #filePath).deletingLastPathComponent()
            .appending(path: "../../fixtures/cluster/calls.txt")
        let lines = try String(contentsOf: file, encoding: .utf8).split(separator: "\n")
            .map { $0.split(separator: " ", maxSplits: 1) }
        #expect(Set(lines.map { $0[0] }) == Set(types.keys))
        for line in lines {
            let (type, bytes) = (try #require(types[line[0]]), Array(line[1].utf8))
            let written = try type.init(callBytes: bytes).callBytes
            #expect(try sorted(written) == sorted(bytes))
        }
    }

    @Test("the stored deletions of volumes are read")
    func deletions() {
        let folder = URL(filePath: #filePath).deletingLastPathComponent()
            .appending(path: "../../fixtures/state/21")
        let home = VolumeReset.Deletion("shop_data", VolumeMark(data: 7, generation: 2))
        #expect(DeletedVolumes(in: folder.path).all == [home])
    }

    @Test("a volume has the checksum that the other end of a move computes")
    func checksum() async throws {
        let files = FileManager.default
        let path = files.temporaryDirectory.appending(path: "volume-\(UUID())").path
        try files.createDirectory(atPath: path, withIntermediateDirectories: false)
        defer { try? files.removeItem(atPath: path) }
        try Data("row".utf8).write(to: URL(filePath: path + "/a"))
        try files.createSymbolicLink(atPath: path + "/b", withDestinationPath: "a")
        for name in ["", "/a"] {
            try files.setAttributes([.posixPermissions: 0o700], ofItemAtPath: path + name)
        }
        let time = timespec(tv_sec: 5, tv_nsec: 6)
        for name in ["", "/a", "/b"] {
            unsafe utimensat(AT_FDCWD, path + name, [time, time], AT_SYMLINK_NOFOLLOW)
        }
        let owner = "\(geteuid()) \(getegid()) 0 5 6"
        let parts = [
            "\u{0}16832 \(owner) 0", "/b\u{0}41471 \(owner) 0", "a", "/a\u{0}33216 \(owner) 3", "0",
            "row",
        ]
        func hash(_ bytes: [UInt8]) -> [UInt8] { SHA256.hash(bytes.span) }
        let expected = parts.reduce([UInt8]()) { hash($0 + hash(Array($1.utf8))) }
        #expect(try await LocalVolume.digest(of: path) == expected)
        let order = try MoveEnd.Order(
            callBytes: Array(
                #"{"bindSources":[],"checksum":"gmac","claims":[],"generation":1,"id":7,"isStopped":true,"replaces":false,"tasks":[]}"#
                    .utf8
            )
        )
        var cipher = AESGCM(key: Array(hash(Array("7".utf8)).prefix(16)))
        let tag = parts.reduce([UInt8](repeating: 0, count: 16)) { last, part in
            let (nonce, bytes, nothing) = (Array(last.prefix(12)), Array(part.utf8), [UInt8]())
            var next: [UInt8] = []
            cipher.seal(nothing.span, nonce: nonce.span, additional: bytes.span, onto: &next)
            return next
        }
        #expect(try await LocalVolume.digest(of: path, for: order) == tag && Set(tag).count > 8)
    }
}
