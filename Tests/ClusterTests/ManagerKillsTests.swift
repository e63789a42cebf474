import Foundation
import Harness
import Testing

/// Whole daemons as managers, without container engines, as in `make managers-soak`.
@Suite("Managers that are killed", Requirement.namespaces, .timeLimit(.minutes(6)))
struct ManagerKillsTests {
    @Test("managers that are killed, or whose disks fail, lose no change and make none twice")
    func kills() async throws {
        let folder = try Folder()
        defer { folder.remove() }
        let program = Repository.root.appending(path: "fixtures/docker/soak.py").path
        let soak = try await run(
            [Tool.python, program, Executable.path, "12"],
            environment: ["TMPDIR": folder.path],
            seconds: 300
        )
        // Other failures are those of a machine that is too slow.
        promise(soak.status != 3, soak.output)
        #expect(soak.status == 0, "\(soak)")
        figure(soak.lines.last ?? "")
    }
}
