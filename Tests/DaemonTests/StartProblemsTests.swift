import Daemon
import Foundation
import Testing

@Suite("Problems from gossip's start")
struct StartProblemsTests {
    @Test("an incarnation number is stored once that is possible, and no half-written file stays")
    func incarnation() throws {
        let disk = FileManager.default
        let folder = disk.temporaryDirectory.appending(path: UUID().uuidString).path
        try disk.createDirectory(
            atPath: folder + "/gossip.incarnation",
            withIntermediateDirectories: true
        )
        defer { try? disk.removeItem(atPath: folder) }
        var (problems, files) = (StartProblems(), GossipFiles(directory: folder))
        problems.incarnation = (70, "no space")
        problems.review(files)
        #expect(problems.complaints.count == 1)
        #expect(try disk.contentsOfDirectory(atPath: folder) == ["gossip.incarnation"])
        try disk.removeItem(atPath: folder + "/gossip.incarnation")
        problems.review(files)
        #expect(problems.complaints == [])
        #expect(try files.nextIncarnation(secondsSince2020: 1) == 71)
    }
}
